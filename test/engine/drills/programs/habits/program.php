<?php
// The same as program.mjs, with phpredis. As the router of `php -S`, it is a web server.
[$name, $habit] = PHP_SAPI === 'cli-server' ? ['shop', 'web'] : array_slice($argv, 1);
[$units, $jobs] = ["$name:{b}", "$name:{b}:jobs"];
$client = null;

function note(string $result, string $detail = '-', int $agoMs = 0): void
{
    file_put_contents('php://stdout', sprintf("%d %s %s\n", microtime(true) * 1000 - $agoMs, $result, $detail));
}

function connect(bool $named = true): Redis|RedisCluster
{
    global $name, $habit, $units;
    $timeout = $habit === 'consumer-hangs' ? 600 : 2;
    if ($nodes = getenv('REDIS_CLUSTER_NODES')) {
        $client = new RedisCluster(null, explode(',', $nodes), 1, $timeout);
        $client->client($units, 'setname', $name);
        return $client;
    }
    $port = getenv('REDIS_PORT');
    $host = '127.0.0.1';
    if ($habit !== 'fixed-address') {
        $sentinel = new RedisSentinel($host, (int) explode(':', getenv('REDIS_SENTINELS'))[1]);
        [$host, $port] = $sentinel->getMasterAddrByName(getenv('REDIS_SENTINEL_MASTER'));
    }
    $client = new Redis();
    $client->connect($host, (int) $port, 1, null, 0, $timeout);
    if ($named) {
        $client->client('setname', $name);
    }
    return $client;
}

function attempt(int $unit): bool
{
    global $client, $habit, $units, $jobs;
    try {
        $client ??= connect($habit !== 'named-once');
        $reply = match (true) {
            str_starts_with($habit, 'consumer') => $client->blPop([$jobs], $habit === 'consumer-hangs' ? 0 : 1),
            $habit === 'producer' => $client->rPush($jobs, $unit),
            default => $client->sAdd($units, $unit),
        };
        if ($reply === false) {
            throw new RuntimeException($client->getLastError() ?? 'no reply');
        }
        $reply === [] ? note('ok', '-', 1000) : note('ok', (string) ($reply[1] ?? $unit));
        return true;
    } catch (Throwable $error) {
        note('error', $error->getMessage());
        if ($habit === 'consumer-ends') {
            exit;
        }
        $client = null;
        return false;
    }
}

if ($habit === 'web') {
    http_response_code(attempt(hrtime(true)) ? 200 : 500);
    exit;
}
if ($habit === 'named-once') {
    $client = connect();
}
if ($habit === 'slow-start') {
    $client = connect();
    $client->get('settings');
    sleep(10);
}
for ($unit = 1; ; $unit++) {
    if ($habit === 'per-request') {
        // As under PHP-FPM, a crash costs one request. phpredis 5.3 can crash when a master that has just returned redirects it.
        if (pcntl_fork() === 0) {
            attempt($unit);
            exit;
        }
        pcntl_wait($status);
        usleep(250_000);
    } elseif (!(attempt($unit) && str_starts_with($habit, 'consumer'))) {
        usleep($habit === 'quiet' ? 2_500_000 : 250_000);
    }
}
