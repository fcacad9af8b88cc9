"""The backup of a full cache fits into that cache, although its values are not compressed in the file.

[compress-first]"""

import json
import os
import subprocess
import unittest

from caches import MB, cache, send_all, settle
from harness import BINARY


def document(number):
    return json.dumps({"id": number, "name": f"user {number * 7919 % 100003}", "roles": ["reader", "writer"],
                       "text": "some words that all have in common, again. " * 6, "n": number * number})


class FullCache(unittest.TestCase):
    def test_its_own_backup_fits_into_it(self):
        self.check_backup(lambda key, number: ("SET", key, document(number)))

    def test_its_own_backup_of_hashes_lists_and_ttls_fits_into_it(self):
        def command(key, number):
            words = document(number).split(",")[:6]
            kinds = (("HSET", key, *words), ("RPUSH", key, *words), ("SET", key, document(number), "EX", 900))
            return kinds[number % 3]
        self.check_backup(command)

    def check_backup(self, command):
        with cache(12 * MB) as cluster, cluster.client() as client:
            send_all(client, [command(f"k{number}", number) for number in range(160_000)], 200)
            settle(cluster)
            full = client.call("DBSIZE")
            self.assertLess(full, 160_000)
            backup = os.path.join(cluster.directory, "cache.rdb")
            subprocess.run([BINARY, "export", backup, "--port", str(cluster.port)], check=True, capture_output=True)
            client.call("FLUSHALL")
            subprocess.run([BINARY, "import", backup, "--port", str(cluster.port)], check=True, capture_output=True)
            settle(cluster)
            self.assertGreaterEqual(client.call("DBSIZE") / full, 0.9)


if __name__ == "__main__":
    unittest.main()
