"""Each everyday load does the work that its title names, and the generator counts no failure as work."""

import dataclasses
import unittest

from everyday import EVERYDAY
from generator import Load, prepare, send
from servers import Server

from harness import Client, RedisServer  # servers.py has put it on the path

REQUESTS = 20
# How often one request runs each command, also inside its script.
CALLS = {
    "get": {"get": 1}, "get-4kb": {"get": 1}, "get-100kb": {"get": 1},
    "set": {"set": 1}, "set-4kb": {"set": 1}, "set-100kb": {"set": 1},
    "mget": {"mget": 1}, "mset": {"mset": 1},
    "pipeline": {"get": 14, "set": 2},
    "multi-get": {"multi": 1, "get": 10, "exec": 1},
    "multi-set": {"multi": 1, "set": 10, "exec": 1},
    "session": {"hgetall": 1, "expire": 1},
    "counter": {"multi": 1, "incr": 1, "expire": 1, "exec": 1},
    "limiter": {"evalsha": 1, "incr": 1, "pttl": 1, "pexpire": 1},
    "lock": {"set": 1, "evalsha": 1, "get": 1, "del": 1},
    "enqueue": {"multi": 1, "sadd": 1, "lpush": 1, "exec": 1},
    "tagged": {"multi": 1, "set": 1, "sadd": 1, "exec": 1},
    "queue-script": {"evalsha": 1, "incr": 1, "hset": 1, "lpush": 1, "rpoplpush": 1, "lrem": 1},
}


class Generators(unittest.TestCase):
    def setUp(self):
        self.server = Server(self.enterContext(RedisServer()).port, [])
        self.client = self.enterContext(Client(self.server.port))

    def send(self, request, **options):
        send(self.server, Load(batch=1, connections=1, write=request.split(), **options), requests=1)

    def calls(self):
        lines = self.client.call("INFO", "commandstats").decode().split()[2:]
        found = (line.removeprefix("cmdstat_").split(",")[0].split(":calls=") for line in lines)
        return {name: int(count) / REQUESTS for name, count in found if not name.startswith("config")}

    def test_each_everyday_load_runs_its_commands(self):
        for name, (_, whole) in EVERYDAY.items():
            with self.subTest(name):
                load = dataclasses.replace(whole, connections=1, keys=REQUESTS, in_order=True)
                prepare(self.server, load)
                self.client.call("CONFIG", "RESETSTAT")
                send(self.server, load, requests=REQUESTS)
                self.assertEqual(self.calls(), CALLS[name])

    def test_prepare_replaces_the_keys_of_the_load_before(self):
        self.client.call("SET", "earlier", 1)
        prepare(self.server, Load(keys=25, value_bytes=100_000))
        self.assertEqual(sorted(self.client.call("KEYS", "*")), sorted(b"key:%d" % number for number in range(25)))

    def test_an_error_ends_the_load_also_inside_a_transaction(self):
        for request in ("NOTHING", "SET a b ; INCR a", "MULTI ; SET a b ; INCR a ; EXEC"):
            with self.subTest(request), self.assertRaises(SystemExit):
                self.send(request)

    def test_a_miss_ends_the_load_unless_it_is_expected(self):
        for request in ("GET a", "MGET a b", "HGETALL a", "WATCH b ; SET b 1 ; MULTI ; DEL b ; EXEC"):
            with self.subTest(request):
                with self.assertRaises(SystemExit):
                    self.send(request)
                self.send(request, may_miss=True)


if __name__ == "__main__":
    unittest.main()
