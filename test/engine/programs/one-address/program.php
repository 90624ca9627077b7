<?php
// Counts ten times a second in database 1. Its argument is the advised code, which surrounds the commands.
[$host, $port, $password, $database] = [getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), getenv('REDIS_PASSWORD'), 1];
const USUAL = '
    if (!isset($redis)) {
        $redis = new Redis();
        $redis->connect($host, $port);
        if ($password) $redis->auth($password);
        $redis->select($database);
    }
    try {
        // Send your commands here.
    } catch (RedisException $error) {
        error_log($error->getMessage());
    }';
$count = 0;
$code = str_replace('// Send your commands here.', '$count = $redis->incr("visits");', $argv[1] ?: USUAL);
for (;; usleep(100000)) {
    $previous = $count;
    eval($code);
    // It has continued in another database, or has read the reply to another command.
    if ($count < $previous) exit(1);
}
