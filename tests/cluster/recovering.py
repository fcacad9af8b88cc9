"""A cluster with append-only logs whose nodes restart, for tests and for bench/recovery.py."""

import contextlib
import json
import re
import shutil
import urllib.request

from caches import figures
from harness import BINARY, Client, RedisError, wait_for
from supervisor import NODES, Supervisor

SLOTS = 16384
HTTP_OFFSET = 1000


class RecoveringCluster(Supervisor):
    """One coordinator, one router, and three nodes that each have all slots. A process that exits stays down."""

    def __init__(self, *node_options, program=BINARY, lease_ms=2000, patience_seconds=120, coordinator_options=()):
        super().__init__(coordinators=1, node_options=("--appendonly", "yes", *node_options))
        self.options["c"] += coordinator_options
        self.programs = dict.fromkeys(self.ports, program)
        self.left_down = set(self.ports)
        self.times = ["--lease-ms", lease_ms, "--request-timeout-ms", 20000]
        self.patience_seconds = patience_seconds
        self.exited = set()  # the incarnations of the nodes that were stopped or killed

    def _options(self, name, host):
        options = list(super()._options(name, host))
        options[options.index("--http-port") + 1] = self.ports[name] + HTTP_OFFSET
        return options

    def client(self, name="r1"):
        return Client(self.ports[name], self.patience_seconds)

    def status(self):
        with contextlib.suppress(OSError, RedisError), self.client() as client:
            return json.loads(client.call("RING", "STATUS", "JSON"))
        return None

    def wait(self, what, condition):
        """Like wait_for(), but it fails at once when a process fails."""
        def check():
            assert not any(map(any, self.exits.values())), f"a process has failed: {self.exits}"
            return condition()
        return wait_for(what, check, self.patience_seconds, every=0.1)

    def _note_exit(self, names):
        members = self.wait("a status", self.status)["members"]
        self.exited |= {member["incarnation"] for member in members if member["name"] in names}

    def stop(self, name):
        self._note_exit([name])
        self.running[name].terminate()
        self.wait(f"{name} to exit", lambda: name not in self.running)

    def crash(self, *names):
        self._note_exit(names)
        self.kill(*names)

    def lose_disk(self, name):
        self.crash(name)
        shutil.rmtree(self.directory / name)

    def wait_for_service(self):
        def all_slots_answer():
            with contextlib.suppress(OSError, RedisError), self.client() as client:
                return client.call("DBSIZE") >= 0
            return False
        self.wait("all slots to be served", all_slots_answer)

    def wait_for_copies(self):
        """Waits until each slot is on three running nodes whose logs count."""
        def is_whole():
            status = self.status()
            if not status or (status["slots"]["served"], status["slots"]["short"]) != (SLOTS, 0):
                return False
            return len(NODES) == sum(member["slots"] == SLOTS and member.get("log") == "counts"
                                     for member in status["members"] if member["incarnation"] not in self.exited)
        self.wait("three copies", is_whole)

    def wait_for_rewrites(self):
        self.wait("the end of all rewrites", lambda: not any(figures(self, "aof_rewrite_in_progress", "persistence")))

    def metric(self, node, name, label=""):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self.ports[node] + HTTP_OFFSET}/metrics", timeout=60) as page:
            return float(re.search(rf"(?m)^chainring_node_{name}\S*{label}\S* (\S+)", page.read().decode())[1])

    def copied_bytes(self):
        """What the running nodes have sent to nodes that joined their chains, as copies or as missed records."""
        return sum(self.metric(name, "copy_sent_bytes_total") for name in NODES if name in self.running)
