"""A cluster whose processes run under a small service manager, which starts whatever exits, as systemd does."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading

from harness import BINARY, Client, RedisError, free_base_port, inner_router_environment, wait_for

NODES = ("n1", "n2", "n3")
ROLES = {"c": "coordinator", "n": "node", "r": "router"}


class Supervisor:
    """Coordinators from c1 on, the nodes n1 to n3, and routers from r1 on. Use it as a context manager."""

    def __init__(self, coordinators=3, node_options=(), router_options=(), port=None, routers=1, router_inside=False):
        """With `router_inside`, r1 to r3 run inside n1 to n3. Only the nodes are then in `running` and `exits`."""
        self.inner = {name: "r" + name[1:] for name in NODES} if router_inside else {}
        routers = max(routers, len(self.inner))
        port = port or free_base_port()
        self.coordinators = [f"c{number + 1}" for number in range(coordinators)]
        self.ports = {name: port - 78 + number for number, name in enumerate(self.coordinators)}
        self.ports.update({name: port + 22 + 3 * number for number, name in enumerate(NODES)})
        self.routers = [f"r{number + 1}" for number in range(routers)]
        self.ports.update({name: port - number for number, name in enumerate(self.routers)})
        self.options = {"c": ["--initial-nodes", 3], "n": [*node_options], "r": [*router_options]}
        self.times = ["--lease-ms", 1500, "--request-timeout-ms", 20000]  # patient on a busy machine
        self.programs = {}  # by name, where it is not BINARY
        self.environment = None  # of the processes and the commands, if it is not that of the test
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="chainring-test-"))
        self.running = {}
        # The statuses of the processes that have exited by themselves.
        self.exits = {name: [] for name in self.ports if name not in self.inner.values()}
        self.left_down = set()
        self.restart_delay = 0.01
        self.lock = threading.Lock()
        self.ended = threading.Event()
        self.watcher = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self):
        self.start(*(name for name in self.ports if name not in self.inner.values()))
        self.watcher.start()
        return self

    def __exit__(self, kind, *_):
        self.ended.set()
        self.watcher.join()
        self.kill(*self.running)
        if kind is not None:
            for name in self.ports:
                print(f"---- {name}\n" + "\n".join(self.log(name).splitlines()[-25:]))
        shutil.rmtree(self.directory, ignore_errors=True)

    def _watch(self):
        while not self.ended.wait(self.restart_delay):
            with self.lock:
                for name, process in list(self.running.items()):
                    if process.poll() is None:
                        continue
                    self.exits[name].append(self.running.pop(name).returncode)
                    if name not in self.left_down:
                        self._start(name)

    def _options(self, name, host):
        own_host = ("--failure-host", f"host-{host}") if host in NODES else ()
        return ("--name", name, "--port", self.ports[name], "--http-port", "none", "--coordinators",
                self.coordinator_list(), "--dir", self.directory / name, "--logfile", self.directory / f"{name}.log",
                *own_host, *self.times, *self.options[name[0]])

    def _start(self, name):
        environment = self.environment
        if router := self.inner.get(name):
            environment = {**(environment or os.environ),
                           **inner_router_environment(self.directory / f"{router}.toml", self._options(router, name))}
        words = (self.programs.get(name, BINARY), ROLES[name[0]], *self._options(name, name))
        self.running[name] = subprocess.Popen([str(word) for word in words], start_new_session=True, env=environment)

    def start(self, *names):
        with self.lock:
            for name in names:
                self._start(name)

    def kill(self, *names):
        """All at once, with their workers. They stay down."""
        with self.lock:
            processes = [self.running.pop(name) for name in names]
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for process in processes:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, number)
        for process in processes:
            process.wait()

    def address(self, name):
        return f"127.0.0.1:{self.ports[name]}"

    def coordinator_list(self):
        return ",".join(f"{name}={self.address(name)}" for name in self.coordinators)

    def log(self, name):
        path = self.directory / f"{name}.log"
        return path.read_text(encoding="utf-8", errors="replace") if path.exists() else ""

    def command(self, *words, at="c1"):
        return [BINARY, *map(str, words), "--host", "127.0.0.1", "--port", str(self.ports[at])]

    def run(self, *words, at="c1", typed=""):
        return subprocess.run(self.command(*words, at=at), input=typed, capture_output=True, text=True, timeout=300,
                              check=False, env=self.environment)

    def status(self):
        run = self.run("status", "--json")
        return json.loads(run.stdout) if run.stdout.startswith("{") else None

    def ask(self, commands):
        with Client(self.ports["r1"], 60) as client:
            return client.pipeline(commands)

    def settle(self):
        """Waits until every slot is served with all its copies, and returns the status."""
        def settled():
            status = self.status()
            if not status or status["slots"]["served"] != 16384 or status["slots"]["short"] != 0:
                return None
            is_heard = all(member["renewed"] for member in status["members"] if member["slots"] > 0)
            is_linked = status["routers"] and all("incarnation" in one for one in status["coordinators"])
            return status if is_heard and is_linked and status["reshard"]["state"] == "idle" else None

        def router_serves():
            with contextlib.suppress(OSError):
                return not isinstance(self.ask([("DBSIZE",)])[0], RedisError)
            return False
        wait_for("the router to serve", router_serves, 120, 0.1)
        return wait_for("all copies", settled, 120, 0.1)
