"""What a node suffers when many TLS clients connect to it at once, and then leave and return at once.

The cluster has three copies, encrypted links and the default lease. The node has an RSA certificate and demands one of
each client. The clients prepare their first packets in advance, so that these arrive as fast as sockets can be opened.
Meanwhile a plain client writes through the router. The status is 1 if a node lost its lease or a client was not served.
"""

import argparse
import contextlib
import itertools
import pathlib
import resource
import selectors
import socket
import ssl
import sys
import tempfile
import threading
import time
import urllib.request
from multiprocessing import Pool

import servers
from tables import markdown, number

from certificates import Authority, Certificate  # servers.py has put both on the path
from harness import RedisError, wait_for
from shipped import ShippedCluster, enter_private_network

PATIENCE_SECONDS = 300
HTTP_OFFSET = 1000


class Newcomer:
    """A client that connects, and sends one PING."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self.arrived, self.leaving = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.arrived, self.leaving, server_hostname="localhost")
        self.socket = socket.socket()
        self.has_asked = False
        self.advance()

    def advance(self) -> bool:
        """Returns whether the answer has come."""
        with contextlib.suppress(ssl.SSLWantReadError):
            if not self.has_asked:
                self.tls.do_handshake()
                self.tls.write(b"PING\r\n")
                self.has_asked = True
            if (answer := self.tls.read(1000)) != b"+PONG\r\n":
                raise ConnectionError(answer)
            return True
        return False

    def on_readable(self) -> bool:
        if not (records := self.socket.recv(65536)):
            raise ConnectionError("closed")
        self.arrived.write(records)
        is_served = self.advance()
        self.socket.sendall(self.leaving.read())
        return is_served


def storm(port: int, count: int, authority: str, certificate: Certificate) -> tuple[int, float]:
    """Returns how many clients were served, and the seconds until the last one was. All then leave at once."""
    context = ssl.create_default_context(cafile=authority)
    context.load_cert_chain(certificate.cert, certificate.key)
    clients = [Newcomer(context) for _ in range(count)]
    served, began = 0, time.monotonic()
    with selectors.DefaultSelector() as selector:
        for client in clients:
            client.socket.connect(("127.0.0.1", port))
            client.socket.sendall(client.leaving.read())
            selector.register(client.socket, selectors.EVENT_READ, client)
        while selector.get_map() and time.monotonic() < began + PATIENCE_SECONDS:
            for key, _ in selector.select(1):
                with contextlib.suppress(OSError):
                    if not key.data.on_readable():
                        continue
                    served += 1
                selector.unregister(key.fileobj)
    seconds = time.monotonic() - began
    for client in clients:
        client.socket.close()
    return served, seconds


def metric(port: int, name: str) -> float:
    with urllib.request.urlopen(f"http://127.0.0.1:{port + HTTP_OFFSET}/metrics", timeout=30) as page:
        return next(float(line.split()[1]) for line in page.read().decode().splitlines() if line.startswith(name + " "))


class Witness(threading.Thread):
    """Writes through the router, and watches the node's lease and its queue of handshakes."""

    def __init__(self, cluster: ShippedCluster, port: int) -> None:
        super().__init__(daemon=True)
        self.cluster, self.port = cluster, port
        self.stopping = threading.Event()
        self.longest_write, self.least_lease, self.most_waiting, self.errors = 0.0, float("inf"), 0.0, 0

    def run(self) -> None:
        with self.cluster.client() as client, self.cluster.client("n1") as node:
            for count in itertools.count():
                began = time.monotonic()
                self.errors += isinstance(client.pipeline([("SET", "witness", began)])[0], RedisError)
                self.longest_write = max(self.longest_write, time.monotonic() - began)
                left = node.call("INFO", "chainring").partition(b"chainring_lease_left_ms:")[2].split()[0]
                self.least_lease = min(self.least_lease, int(left) / 1000)
                if count % 50 == 0:  # rarely, because this page counts all open files
                    self.most_waiting = max(self.most_waiting, metric(self.port, "chainring_tls_handshakes_waiting"))
                if self.stopping.wait(0.02):
                    return


def cpu_seconds(pid: int) -> tuple[float, float]:
    """Returns the CPU time of the event loop, and that of the other threads."""
    times = {int(task.name): int((task / "schedstat").read_text(encoding="ascii").split()[0]) / 1e9
             for task in pathlib.Path(f"/proc/{pid}/task").iterdir()}
    return times.pop(pid), sum(times.values())


def map_version(cluster: ShippedCluster) -> float:
    return metric(cluster.port, "chainring_table_version")


def play(cluster: ShippedCluster, clients: int, rounds: int, authority: Authority) -> bool:
    port = cluster.endpoints()["n1"][1]
    certificate = authority.issue("client")
    rows, is_well = [], True
    with Pool(1) as pool, cluster.client("n1") as node:  # the clients have their own process, and so their own lock
        for done in range(rounds):
            version, cpu_before = map_version(cluster), cpu_seconds(cluster.pid("n1"))
            node.call("CONFIG", "RESETSTAT")
            witness = Witness(cluster, port)
            witness.start()
            served, seconds = pool.apply(storm, (port, clients, authority.cert, certificate))
            wait_for("the clients to be gone", lambda: metric(port, "chainring_clients") < 10, every=0.5)
            witness.stopping.set()
            witness.join()
            kept = map_version(cluster) == version and witness.least_lease > 0 and not has_logged_outage(cluster)
            is_well = is_well and kept and served == clients and witness.errors == 0
            cpu = [number(1e6 * (after - before) / clients)
                   for before, after in zip(cpu_before, cpu_seconds(cluster.pid("n1")))]
            rows.append([str(done + 1), f"{served:,}", number(seconds), f"{witness.most_waiting:,.0f}", *cpu,
                         number(1000 * metric(port, "chainring_longest_turn_seconds")),
                         number(1000 * witness.longest_write), number(1000 * witness.least_lease),
                         "kept" if kept else "LOST"])
    print(markdown(["round", "clients served", "seconds", "most that waited", "CPU time of the loop per client, us",
                    "of other threads, us", "longest turn, ms", "longest write, ms", "least lease left, ms",
                    "leases"], rows))
    return is_well


def has_logged_outage(cluster: ShippedCluster) -> bool:
    logs = [pathlib.Path(cluster.directory, name, "log").read_text(encoding="utf-8") for name in cluster.endpoints()]
    return any("lost its lease" in log for log in logs)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench reconnects", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", type=servers.positive, default=10_000, help="10,000 by default")
    parser.add_argument("--rounds", type=servers.positive, default=3, help="3 by default")
    parser.add_argument("--port", type=servers.positive, help="the router's port; by default a free one")
    options = parser.parse_args()
    enter_private_network()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most < options.clients + 200:
        parser.error(f"the system allows only {most} open files; raise the limit, or lower --clients")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    print(f"Measured on {servers.describe([])}.\n", flush=True)
    with tempfile.TemporaryDirectory(prefix="chainring-bench-") as folder:
        authority = Authority(folder)
        with ShippedCluster(*authority.issue("server", rsa_bits=2048).options(authority),
                            "--tls-cluster", "yes", "--local-sockets", "no",
                            "--maxclients", options.clients + 100, port=options.port) as cluster:
            is_well = play(cluster, options.clients, options.rounds, authority)
    sys.exit(0 if is_well else 1)


if __name__ == "__main__":
    main()
