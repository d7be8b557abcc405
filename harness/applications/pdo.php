<?php
// PHP's PDO, with a connection for each request. run.py describes the input and the output.
$env = getenv();
ini_set('mysqlnd.net_read_timeout', '30');
$options = [PDO::ATTR_TIMEOUT => 20, PDO::MYSQL_ATTR_SSL_CA => $env['APP_CA']];
$address = "mysql:host=$env[APP_HOST];port=$env[APP_PORT];dbname=lossless_drill";
for ($id = (int) $env['APP_FIRST_ID']; ; $id++) {
    [$began, $stage, $error] = [microtime(true), 'connect', ''];
    try {
        $connection = new PDO($address, $env['APP_USER'], $env['APP_PASSWORD'], $options);
        $stage = 'unchanged';
        $connection->beginTransaction();
        $connection->exec("INSERT INTO request VALUES ($id, 0)");
        $stage = 'changed';
        $connection->exec("UPDATE request SET done = 1 WHERE id = $id");
        $stage = 'commit';
        $connection->commit();
        $stage = 'done';
    } catch (PDOException $failure) {
        $error = strtr($failure->getMessage(), "\n", ' ');
    }
    $connection = null;
    printf("%d %d %d %s %s\n", $began * 1000, microtime(true) * 1000, $id, $stage, $error);
    usleep($env['APP_PAUSE_MS'] * 1000);
}
