<?php
// An application that uses phpredis with Sentinels. applications.py says what it prints.
//
// phpredis only asks a Sentinel, and does not follow a failover. So this connects anew for each request, as a PHP page
// does.

function find_master(array &$ports, float $timeout): array {
    foreach ($ports as $index => $port) {
        try {
            $sentinel = version_compare(phpversion('redis'), '6', '>=')
                ? new RedisSentinel(['host' => '127.0.0.1', 'port' => $port, 'connectTimeout' => $timeout,
                                     'readTimeout' => $timeout])
                : new RedisSentinel('127.0.0.1', $port, $timeout, null, 0, $timeout);
            $master = $sentinel->getMasterAddrByName('mymaster');
        } catch (RedisException) {
            continue;
        }
        if (!$master) continue;
        unset($ports[$index]);
        array_unshift($ports, $port);  // a Sentinel that has answered is asked first
        return $master;
    }
    throw new RedisException('no Sentinel answers');
}

$ports = array_map('intval', explode(',', getenv('SENTINEL_PORTS')));
$timeout = getenv('TIMEOUT_MS') / 1000;
$last = null;
while (true) {
    try {
        [$host, $port] = find_master($ports, $timeout);
        $redis = new Redis();
        $redis->connect($host, (int) $port, $timeout, null, 0, $timeout);
        $redis->auth(getenv('PASSWORD'));
        if ($redis->incr("count:$argv[1]") === false) throw new RedisException((string) $redis->getLastError());
        $redis->close();
        $now = intdiv(hrtime(true), 1000000);
        if ($last !== null && $now - $last >= 20) echo 'pause ', $now - $last, "\n";
        $last = $now;
    } catch (RedisException $error) {
        echo "error {$error->getMessage()}\n";
    }
    usleep(10000);
}
