"""Slow clients get each long value as it was when they read it, while another client changes it. [sent-from-storage]"""

import contextlib
import hashlib
import random
import unittest

from harness import Cluster

# Patient on a busy machine: nothing here is timed.
OPTIONS = ("--lease-ms", 5000, "--request-timeout-ms", 60000)
SIZES = (20_000, 100_000, 1_000_000, 6_000_000)
UNREAD_BYTES = 8_000_000  # more than the buffers of a socket take


def digest(value):
    return value and hashlib.sha1(value).hexdigest()


class StoredReplies(unittest.TestCase):
    def check(self, writer, readers, old, change):
        writer.call("SET", "k", old)
        count = UNREAD_BYTES // (2 * len(old)) + 1
        for reader in readers:
            reader.send((reader.encode(("GET", "k")) + reader.encode(("MGET", "{k}none", "k"))) * count)
            reader.file.peek(1)  # the first GET has run
        writer.call(*change)
        writer.call("SET", "other", bytes(len(old)))  # it would get the memory that was freed
        before, after = digest(old), digest(writer.call("GET", "k"))
        for reader in readers:
            seen = [digest(value) for _ in range(count) for value in (reader.read(), reader.read()[1])]
            earlier = max(1, seen.count(before))
            self.assertEqual(seen, [before] * earlier + [after] * (len(seen) - earlier), (len(old), change[0]))

    def check_cluster(self, router_inside):
        with Cluster(*OPTIONS, router_inside=router_inside) as cluster, contextlib.ExitStack() as stack:
            writer, *readers = (stack.enter_context(cluster.client(name, 60)) for name in (None, None, None, "n1"))
            readers[1].call("HELLO", 3)
            readers[2].call("READONLY")
            for size in SIZES:
                old = random.Random(size).randbytes(size)
                for change in (("SET", "k", old[::-1]), ("SETRANGE", "k", size - 9, "changed"),
                               ("APPEND", "k", "more"), ("DEL", "k"), ("FLUSHALL",)):
                    self.check(writer, readers, old, change)

    def test_with_a_router_inside_the_node(self):
        self.check_cluster(True)

    def test_with_a_separate_router(self):
        self.check_cluster(False)


if __name__ == "__main__":
    unittest.main()
