"""Gray failures: writes stop or crawl although mysqld runs, or something obstructs a failover."""
