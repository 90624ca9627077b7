<?php
// Works ten times a second in database 1.
[$host, $port, $password, $database] = [getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), getenv('REDIS_PASSWORD'), 1];
$code = <<<'CODE'
// <advice /new Redis/>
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
}
// </advice>
CODE;
$work = $argv[1] === 'blocking'
    ? '$pushed ??= $redis->rPush("jobs", "first"); $redis->blPop(["jobs"], 3);'
    : '$count = $redis->incr("visits");';
$code = str_replace('// Send your commands here.', $work . ' echo "done work\n";', $code);
for ($count = 0; ; usleep(100000)) {
    $previous = $count;
    eval($code);
    // It has continued in another database, or has read the reply to another command.
    if ($count < $previous) exit(1);
}
