"""The work for which the package's program is optimised (./dev package): commands on all types, by clients of a router
and of a node, writes on three copies, and the everyday loads. The processes note what they do, and write it down when
they end."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
from commands import COMMANDS, benchmark, words_of  # noqa: E402
from everyday import EVERYDAY, with_few_keys  # noqa: E402
from generator import prepare, send  # noqa: E402
from harness import Client, Cluster  # noqa: E402
from servers import UNSHARDED, Server  # noqa: E402

REQUESTS = 60_000
EVERYDAY_REQUESTS_PER_KEY = 4


def main():
    with (Cluster("--nodes", 3, "--copies", 3) as cluster, Cluster("--nodes", 1, "--copies", 1) as alone,
          Cluster("--nodes", 3, "--copies", 3, "--router-inside", "yes", *UNSHARDED) as inside):
        for port in (cluster.port, inside.port, alone.endpoints()["n1"][1]):
            with Client(port) as client:
                client.call("RPUSH", "hundreds", *["xxx"] * 1000)
            for name in COMMANDS:
                for pipeline in (1, 16):
                    benchmark(port, words_of(name), REQUESTS if pipeline > 1 else REQUESTS // 4, pipeline)
        for server in (Server(cluster.port, []), Server(inside.port, [])):
            for load in (with_few_keys(load) for _, load in EVERYDAY.values()):
                prepare(server, load)
                send(server, load, requests=EVERYDAY_REQUESTS_PER_KEY * load.keys)
        for one in (cluster, inside, alone):
            if one.stop() != 0:
                sys.exit("training: the processes did not end in order, so their notes are missing")


if __name__ == "__main__":
    main()
