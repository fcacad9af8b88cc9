<?php
// phpredis' RedisCluster against nodes: whom it asks, with and without reads from replicas.

function expect(string $what, $got, $expected): void
{
    if ($got !== $expected) {
        echo "FAILED phpredis | $what: expected ", substr(json_encode($expected), 0, 300), ', got ',
            substr(json_encode($got), 0, 300), "\n";
        exit(1);
    }
}

$keys = array_map(fn ($i) => "phpredis:$i", range(0, 399));
sort($keys);
$port = explode(',', getenv('NODE_PORTS'))[0];
$modes = [
    'masters alone' => RedisCluster::FAILOVER_NONE,
    'any node' => RedisCluster::FAILOVER_DISTRIBUTE,
];
if (getenv('REPLICAS')) {
    $modes['replicas alone'] = RedisCluster::FAILOVER_DISTRIBUTE_SLAVES;
}
foreach ($modes as $name => $mode) {
    $cluster = new RedisCluster(null, ["127.0.0.1:$port"]);
    $cluster->setOption(RedisCluster::OPT_SLAVE_FAILOVER, $mode);
    expect('masters', count($cluster->_masters()), (int) getenv('HEADS'));
    foreach ($keys as $key) {
        expect("SET $key", $cluster->set($key, $key), true);
    }
    foreach ($keys as $key) {
        expect("GET $key", $cluster->get($key), $key);
    }
    $found = [];
    foreach ($cluster->_masters() as $master) {
        $cursor = null;
        while (($batch = $cluster->scan($cursor, $master, 'phpredis:*', 100)) !== false) {
            array_push($found, ...$batch);
        }
    }
    sort($found);
    expect('SCAN of all masters', $found, $keys);
    $found = $cluster->keys('phpredis:*');
    sort($found);
    expect('KEYS', $found, $keys);
    foreach ($cluster->_masters() as $master) {
        expect('FLUSHALL', $cluster->flushall($master), true);
    }
    expect('KEYS behind it', $cluster->keys('*'), []);
    echo "ok phpredis | $name\n";
}
echo "done phpredis\n";
