"""Nodes and routers that run as several processes: --workers.

[workers-take-over] [workers-keep-sockets] [workers-agree] [early-failover] [old-logs-stay]
"""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import unittest
from unittest import mock

import harness
from harness import BINARY, Client, Cluster, alive, port_is_free, wait_for

KEYS = [f"key:{number}" for number in range(500)]
# Patient on a busy machine. A restarted node waits this long for its name.
TIMES = ("--lease-ms", 1500, "--request-timeout-ms", 20000)
# Far longer than any test waits for anything.
LONG_LEASE = ("--lease-ms", 290_000, "--request-timeout-ms", 300_000)


def children(parent):
    """{name: pid} of the running workers of a process."""
    found = {}
    with open(f"/proc/{parent}/task/{parent}/children", encoding="ascii") as file:
        pids = [int(pid) for pid in file.read().split()]
    for pid in pids:
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", encoding="utf-8") as file:
            title = file.read().split("\0")[0]
            if title.startswith("chainring[") and alive(pid):
                found[title[len("chainring["):-1]] = pid
    return found


def suspend(pid):
    def is_suspended():
        with open(f"/proc/{pid}/stat", encoding="ascii") as file:
            return file.read().rsplit(")", 1)[1].split()[0] == "T"
    os.kill(pid, signal.SIGSTOP)
    wait_for("the worker to be suspended", is_suspended)


def process_id(client):
    return int(client.call("INFO", "server").split(b"process_id:")[1].split()[0])


class Machines:
    """A coordinator, and nodes and a router that are started by hand. Each node has a failure host of its own."""

    def __init__(self, nodes, copies, options=TIMES):
        self.options = options  # of all processes
        self.port = harness.free_base_port()
        self.node_ports = {"n1": self.port + 22, "n2": self.port + 28}
        self.directory = tempfile.mkdtemp(prefix="chainring-test-")
        self.processes = {}
        self.start("coordinator", "c1", "--port", self.port - 78, "--initial-nodes", nodes, "--copies", copies,
                   "--repair-after-ms", 600_000)

    def path(self, *parts):
        return os.path.join(self.directory, *parts)

    def log(self, name):
        with open(self.path(f"{name}.log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def command(self, role, name, *options):
        http = () if "--http-port" in options else ("--http-port", "none")
        return [str(word) for word in (
            BINARY, role, "--name", name, "--coordinators", f"c1=127.0.0.1:{self.port - 78}", "--dir", self.path(name),
            "--logfile", self.path(f"{name}.log"), *http, *self.options, *options)]

    def start(self, role, name, *options, environment=None):
        self.processes[name] = subprocess.Popen(self.command(role, name, *options), start_new_session=True,
                                                env={**os.environ, **(environment or {})})

    def start_node(self, name, workers, *options, environment=None):
        self.start("node", name, "--port", self.node_ports[name], "--workers", workers, "--failure-host",
                   f"host-{name}", *options, environment=environment)

    def stop(self, name):
        self.processes[name].terminate()
        return self.processes[name].wait(60)

    def workers(self, name):
        return children(self.processes[name].pid)

    def run(self, *words, typed=None):
        return subprocess.run([BINARY, *words, "--host", "127.0.0.1", "--port", str(self.port - 78)],
                              input=typed, capture_output=True, text=True, timeout=60, check=False)

    def status(self):
        run = self.run("status", "--json")
        return json.loads(run.stdout) if run.returncode == 0 else None

    def settle(self, *names):
        """Waits until exactly these members have slots, and nothing moves. Returns the status."""
        def settled():
            status = self.status()
            if not status or status["reshard"]["state"] != "idle" or status["slots"]["served"] != 16384:
                return None
            holders = [(member["name"], member["state"]) for member in status["members"] if member["slots"] > 0]
            return status if sorted(holders) == [(name, "up") for name in sorted(names)] else None
        return wait_for(f"the ring of {names}", settled, 60, 0.1)

    def client(self):
        wait_for("the router", lambda: (self.status() or {}).get("routers"), every=0.1)
        return Client(self.port, timeout=60)

    def write(self):
        with self.client() as client:
            assert client.pipeline([("SET", key, key) for key in KEYS]) == ["OK"] * len(KEYS)

    def read(self):
        with self.client() as client:
            return [value and value.decode() for value in client.pipeline([("GET", key) for key in KEYS])]

    def close(self, failed=False):
        for process in self.processes.values():
            with contextlib.suppress(ProcessLookupError):
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        for name in sorted(os.listdir(self.directory)) if failed else ():
            if name.endswith(".log"):
                with open(self.path(name), encoding="utf-8", errors="replace") as file:
                    print(f"---- {name}\n" + "".join(file.readlines()[-15:]))
        shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.close(failed=kind is not None)


@contextlib.contextmanager
def counting(machines):
    """Increments a counter in each of many slots meanwhile. No request may fail, get lost or run twice."""
    done, wrong = threading.Event(), []

    def count():
        try:
            with machines.client() as client:
                client.call("DEL", *[f"count:{number}" for number in range(32)])
                rounds = 0
                while not done.wait(0.02) or rounds == 0:
                    rounds += 1
                    replies = client.pipeline([("INCR", f"count:{number}") for number in range(32)])
                    wrong.extend(reply for reply in replies if reply != rounds)
        except (OSError, harness.RedisError) as error:
            wrong.append(error)

    thread = threading.Thread(target=count)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
    assert not wrong, wrong[:5]


class TwoMachines(unittest.TestCase):
    """Two nodes and a router with two workers each. Every test leaves the cluster so."""

    ALL = ("n1-1", "n1-2", "n2-1", "n2-2")

    @classmethod
    def setUpClass(cls):
        machines = cls.machines = Machines(nodes=2, copies=2)
        cls.addClassCleanup(machines.close)
        cls.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        cls.addClassCleanup(cls.manager.close)
        cls.manager.bind(machines.path("notify"))
        cls.manager.settimeout(30)
        with open(machines.path("router.toml"), "w", encoding="ascii") as file:
            file.write("workers = 2\n")
        machines.start("router", "r1", "--port", machines.port, "--config", machines.path("router.toml"))
        machines.start_node("n1", 2, "--maxmemory", "200mb", "--http-port", machines.port - 7,
                            environment={"NOTIFY_SOCKET": machines.path("notify")})
        machines.start_node("n2", 2, "--maxmemory", "200mb")
        machines.settle(*cls.ALL)
        machines.write()

    def router_clients(self):
        """{pid: client}, with a client of each worker of the router."""
        found = {}

        def reach_all():
            client = Client(self.machines.port)
            self.addCleanup(client.close)
            found[process_id(client)] = client
            return len(found) == 2
        wait_for("connections to both workers", reach_all, every=0)
        return found

    def test_each_worker_is_a_member_with_its_own_ports_and_log(self):
        machines = self.machines
        # A worker that another test has killed answers clients before it has registered again.
        wait_for("both workers of the router", lambda: len(machines.status()["routers"]) == 2)
        status = machines.settle(*self.ALL)
        members = {member["name"]: member for member in status["members"] if member["state"] == "up"}
        for number, name in enumerate(("n1-1", "n1-2")):
            member = members[name]
            self.assertEqual((member["port"], member["failure_host"], member["worker_of"], member["workers"]),
                             (machines.node_ports["n1"] + number, "host-n1", "n1", 2))
            with socket.create_connection(("127.0.0.1", machines.port - 7 + number), timeout=20) as http:
                http.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                self.assertIn(f'name="{name}"'.encode(), http.makefile("rb").read())
            self.assertTrue(os.path.exists(machines.path(f"n1.{name}.log")))
        for part in status["ranges"]:
            self.assertEqual(sorted(name[:2] for name in part["chain"]), ["n1", "n2"])
        self.assertEqual([(router["name"], router["port"], router["worker_of"]) for router in status["routers"]],
                         [("r1-1", machines.port, "r1"), ("r1-2", machines.port, "r1")])
        self.assertIn("n1 has 2 workers (2 running) with 16384 slots", machines.run("status").stdout)

    def test_the_parent_reports_to_the_service_manager_and_forwards_sighup(self):
        while b"READY=1\n" not in self.manager.recv(4096):
            pass
        logs = [self.machines.path(name) for name in ("n1.log", "n1.n1-1.log", "n1.n1-2.log")]
        for log in logs:
            os.rename(log, log + ".old")
        self.machines.processes["n1"].send_signal(signal.SIGHUP)
        wait_for("new log files", lambda: all(map(os.path.exists, logs)))

    def test_maxmemory_is_for_all_workers_together(self):
        def limits():
            return {member.get("memory_max") for member in self.machines.status()["members"] if member["lease_ms"] > 0}
        wait_for("half of the option", lambda: limits() == {100 << 20}, every=0.1)
        with self.machines.client() as client:
            client.call("CONFIG", "SET", "maxmemory", "300mb")
            wait_for("half of the new limit", lambda: limits() == {150 << 20}, every=0.1)
            self.assertEqual(client.call("CONFIG", "GET", "maxmemory")[1], b"%d" % (300 << 20))
            client.call("CONFIG", "SET", "maxmemory", "default")

    def test_connections_spread_and_wait_for_a_router_worker_that_is_killed(self):
        machines = self.machines
        before = machines.workers("r1")
        suspend(before["r1-1"])
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Client(machines.port)) for _ in range(100)]
            os.kill(before["r1-1"], signal.SIGKILL)
            pids = [process_id(client) for client in clients]
        after = machines.workers("r1")
        self.assertEqual(after["r1-2"], before["r1-2"])
        self.assertEqual(set(pids), set(after.values()))
        self.assertGreater(min(pids.count(pid) for pid in after.values()), 20)

    def test_a_setting_reaches_all_workers_also_a_restarted_one_and_the_file(self):
        def values():
            return [client.call("CONFIG", "GET", "timeout")[1] for client in self.router_clients().values()]
        pid, client = self.router_clients().popitem()
        client.call("CONFIG", "SET", "timeout", 777)
        wait_for("the other worker to follow", lambda: values() == [b"777"] * 2)
        os.kill(pid, signal.SIGKILL)
        wait_for("the worker to exit", lambda: not alive(pid))
        self.assertEqual(values(), [b"777"] * 2)
        for client in self.router_clients().values():
            client.pipeline([("CONFIG", "REWRITE")])  # a slow disk finishes after the reply

        def rewritten():
            with open(self.machines.path("router.toml"), encoding="ascii") as file:
                return file.read().split() == "workers = 2 timeout = 777".split()
        wait_for("the rewritten file", rewritten)

    def test_reshard_takes_the_name_of_the_node_for_all_its_workers(self):
        machines = self.machines
        machines.settle(*self.ALL)
        plan = json.loads(machines.run("reshard", "plan", "remove", "n2", "--json").stdout)
        self.assertEqual([member["name"] for member in plan["members"] if member["slots_after"] > 0],
                         [member["name"] for member in plan["members"] if member["name"].startswith("n1-")])
        removal = machines.run("reshard", "remove", "n2")
        self.assertIn("n2 is out of the ring", removal.stdout)
        self.assertIn("without n2, each slot has only 1 copy, not 2", removal.stderr)
        machines.settle("n1-1", "n1-2")
        self.assertIn("'n1' is the last of the ring", machines.run("reshard", "remove", "n1").stderr)
        self.assertIn("n2 is in the ring", machines.run("reshard", "add", "n2").stdout)
        machines.settle(*self.ALL)
        self.assertEqual(machines.read(), KEYS)

    def test_the_number_of_workers_changes_while_clients_write(self):
        machines = self.machines
        machines.settle(*self.ALL)
        with counting(machines):
            for workers, names in ((1, ("n2",)), (2, ("n2-1", "n2-2"))):
                self.assertEqual(machines.stop("n2"), 0)
                machines.start_node("n2", workers, "--maxmemory", "200mb")
                machines.settle("n1-1", "n1-2", *names)
                wait_for("former members to exit", lambda: set(machines.workers("n2")) == set(names))
        self.assertEqual(machines.read(), KEYS)

    def test_a_parent_that_cannot_run_its_workers_exits(self):
        machines = self.machines
        for status, reason, role, *options in (
                (1, "the port is in use", "router", "--port", machines.port),
                (1, "before it served", "router", "--port", 0, "--http-port", machines.port - 7),
                (2, "the last port is 65535", "node", "--port", 65535),
                (2, "overlap", "node", "--port", machines.port - 3, "--replica-port-offset", 1)):
            run = subprocess.run(machines.command(role, "other", "--workers", 2, *options), capture_output=True,
                                 text=True, timeout=60, check=False)
            self.assertEqual(run.returncode, status, run.stderr)
            self.assertIn(reason, run.stderr)


class LongLease(unittest.TestCase):
    def test_a_node_worker_that_is_killed_is_replaced_at_once_and_restarted(self):
        names = ("n1-1", "n1-2", "n2-1", "n2-2")
        with Machines(nodes=2, copies=2, options=LONG_LEASE) as machines:
            machines.start("router", "r1", "--port", machines.port)
            machines.start_node("n1", 2)
            machines.start_node("n2", 2)
            machines.settle(*names)
            machines.write()
            before = machines.workers("n2")
            with counting(machines):
                os.kill(before["n2-2"], signal.SIGKILL)
                wait_for("the worker to exit", lambda: not alive(before["n2-2"]))
                with Client(machines.node_ports["n2"] + 1) as client:
                    self.assertEqual(process_id(client), machines.workers("n2")["n2-2"])
                machines.write()
                machines.settle(*names)
            self.assertEqual(machines.read(), KEYS)
            self.assertEqual(machines.workers("n2")["n2-1"], before["n2-1"])

    def test_a_router_answers_requests_in_flight_and_a_second_sigterm_kills_workers(self):
        with Machines(nodes=1, copies=1, options=LONG_LEASE) as machines, contextlib.ExitStack() as stack:
            machines.start("router", "r1", "--port", machines.port, "--workers", 2)
            machines.start_node("n1", 2)
            machines.settle("n1-1", "n1-2")
            wait_for("both workers of the router", lambda: len(machines.status()["routers"]) == 2)
            machines.write()
            workers = machines.workers("n1").values()
            for pid in workers:
                suspend(pid)
            clients = [stack.enter_context(Client(machines.port)) for _ in range(12)]
            for client in clients:
                client.send(client.encode(("PING",)) + client.encode(("INCR", "counter")))
                self.assertEqual(client.read(), "PONG")  # so the router has read the other request too
            machines.processes["r1"].terminate()
            wait_for("the router to close its port", lambda: port_is_free(machines.port))
            for pid in workers:
                os.kill(pid, signal.SIGCONT)
            self.assertCountEqual([client.read() for client in clients], range(1, 13))
            self.assertEqual(machines.processes["r1"].wait(30), 0)

            for pid in workers:
                suspend(pid)
            machines.processes["n1"].terminate()
            wait_for("the shutdown to begin", lambda: "stopping all workers" in machines.log("n1"))
            self.assertEqual(machines.stop("n1"), 1)
            self.assertFalse(any(map(alive, workers)))

    def test_a_new_password_reaches_all_workers_also_restarted_ones(self):
        with mock.patch.dict(os.environ, CHAINRING_REQUIREPASS="old"), \
                Machines(nodes=1, copies=1, options=LONG_LEASE) as machines:
            machines.start("router", "r1", "--port", machines.port, "--workers", 2)
            machines.start_node("n1", 2)
            machines.settle("n1-1", "n1-2")
            wait_for("both workers of the router", lambda: len(machines.status()["routers"]) == 2)
            run = machines.run("password", "--yes", typed="new\n")
            self.assertEqual(run.returncode, 0, run.stderr)
            os.environ["CHAINRING_REQUIREPASS"] = "new"
            killed = machines.workers("r1")["r1-2"], machines.workers("n1")["n1-2"]
            for pid in killed:
                os.kill(pid, signal.SIGKILL)
            wait_for("the workers to exit", lambda: not any(map(alive, killed)))
            reached = set()

            def check(port):
                with Client(port) as client:
                    old, new = client.pipeline([("AUTH", "old"), ("AUTH", "new")])
                    self.assertEqual((str(old)[:9], new), ("WRONGPASS", "OK"))
                    reached.add(process_id(client))
                return len(reached)
            check(machines.node_ports["n1"])
            check(machines.node_ports["n1"] + 1)
            wait_for("connections to both workers of the router", lambda: check(machines.port) == 4, every=0)


class SavedSlots(unittest.TestCase):
    def test_a_node_with_the_only_copy_gets_workers_and_loses_them(self):
        with Machines(nodes=1, copies=1) as machines:
            machines.start("router", "r1", "--port", machines.port)
            machines.start_node("n1", 1)
            machines.settle("n1")
            self.assertEqual(machines.workers("n1"), {})
            machines.write()
            self.assertEqual(machines.stop("n1"), 0)

            machines.start_node("n1", 2)
            machines.settle("n1-1", "n1-2")
            self.assertEqual(machines.read(), KEYS)
            wait_for("the former member to exit", lambda: set(machines.workers("n1")) == {"n1-1", "n1-2"})

            # The workers of a parent that is killed save their slots, and the next parent waits for that.
            orphans = machines.workers("n1").values()
            machines.processes["n1"].kill()
            machines.processes["n1"].wait()
            machines.start_node("n1", 1)
            machines.settle("n1")
            self.assertFalse(any(map(alive, orphans)))
            self.assertEqual(machines.read(), KEYS)
            wait_for("the takeover to end", lambda: not os.path.exists(machines.path("n1", "n1.workers")))
            self.assertEqual(set(machines.workers("n1")), {"n1"})

    def test_the_files_of_former_workers_go_and_the_log_stays_on(self):
        with Machines(nodes=1, copies=1) as machines:
            machines.start_node("n1", 1, "--appendonly", "yes")
            cluster = machines.settle("n1")["cluster_id"]
            self.assertEqual(machines.stop("n1"), 0)
            # This is what an earlier release, or a crash after the takeover, has left of two workers.
            former = {f"n1-1-log-{cluster}-f-1.aof", f"n1-2-{cluster}.map", "n1-2.unfinished"}
            others = {".n1.workers.lock", "n1-1-log-abc-f-1.aof", f"n2-{cluster}.map"}
            for name in former | others:
                pathlib.Path(machines.path("n1", name)).touch()
            machines.start_node("n1", 1)
            wait_for("the removal", lambda: "removed 3 files of former members" in machines.log("n1"), 60)
            self.assertEqual((former | others) & set(os.listdir(machines.path("n1"))), others)
            with Client(machines.node_ports["n1"]) as client:
                self.assertEqual(client.call("CONFIG", "GET", "appendonly"), [b"appendonly", b"yes"])


class UnderUp(unittest.TestCase):
    def test_up_runs_workers_and_keeps_their_keys(self):
        cluster = Cluster("--nodes", 2, "--coordinators", 1, "--copies", 2, "--workers", 2, *TIMES)
        with cluster:
            ports = {member["name"]: member["port"] - cluster.port for member in cluster.status()["members"]}
            self.assertEqual(ports, {"n1-1": 22, "n1-2": 23, "n2-1": 24, "n2-2": 25})
            with cluster.client() as client:
                client.pipeline([("SET", key, key) for key in KEYS])
            workers = [pid for name in ("n1", "n2", "r1") for pid in children(cluster.pid(name)).values()]
            self.assertEqual(len(workers), 6)
            self.assertEqual(cluster.stop(signal.SIGTERM, 60), 0, cluster.lines)
            self.assertFalse(any(map(alive, workers)))
            self.assertTrue(port_is_free(cluster.port))
            with cluster.start().client() as client:
                self.assertEqual(client.pipeline([("GET", key) for key in KEYS]), [key.encode() for key in KEYS])


if __name__ == "__main__":
    unittest.main(verbosity=2)
