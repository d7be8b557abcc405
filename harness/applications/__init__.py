"""Applications without a retry loop. They run on this machine, in the network of the application host."""
