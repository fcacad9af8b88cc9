"""Real processes and clusters for tests, in directories and on ports of their own, and a small Redis client.

Nothing here sleeps for a fixed time: everything waits for a condition, with a deadline. Only processes that were
started here are ended, by pid.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest

import assertions

BINARY = os.environ["CHAINRING_BINARY"]

assertions.watch()


def wait_for(what, condition, seconds=30.0, every=0.02):
    """Polls until condition() is true; returns its value."""
    deadline = time.monotonic() + seconds
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {seconds} s in vain for: {what}")
        threading.Event().wait(every)


_reserved = []  # held until the process ends


def free_base_port():
    """A port P such that the ports of a cluster around it are free now: P - 78 (coordinators), P, P + 22 (nodes), and
    those of their HTTP, 1000 above. Tests run side by side: the block is reserved by the name of a socket, as
    tests/support/local_up.cc does it.
    The reservation comes first, because probing a port occupies it for a moment,
    and the block's owner may be about to start a process there."""
    for number in range(os.getpid(), os.getpid() + 80):
        block = number % 80
        base = 11100 + 2000 * (block // 8) + 125 * (block % 8)
        own = [*range(base - 78, base - 70), *range(base - 7, base + 1), *range(base + 22, base + 32)]
        holder = socket.socket(socket.AF_UNIX)
        with contextlib.suppress(OSError):
            holder.bind(f"\0chainring-test-ports-{base}")
            if all(port_is_free(port) and port_is_free(port + 1000) for port in own):
                _reserved.append(holder)
                return base
        holder.close()
    raise AssertionError("no free ports")


class RedisError(Exception):
    pass


class Push(list):
    """What a server tells by itself, in RESP3."""


class Client:
    """A blocking client, RESP2 by default. Errors of the server are returned as RedisError values by pipeline() and
    raised by call(). With `tls`, an ssl.SSLContext, it connects by TLS. With `password` it logs in, as `user` if there
    is one. A pathlib.Path in place of the port names a Unix socket."""

    def __init__(self, port, timeout=20.0, host="127.0.0.1", *, tls=None, user=None, password=None):
        if isinstance(port, os.PathLike):
            with socket.socket(socket.AF_UNIX) as attempt:
                attempt.settimeout(timeout)
                attempt.connect(os.fspath(port))
                self.socket = attempt.dup()
        else:
            self.socket = socket.create_connection((host, port), timeout=timeout)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.file = self.socket.makefile("rb")
        if password is not None:
            try:
                self.call("AUTH", *([] if user is None else [user]), password)
            except (RedisError, OSError):
                self.close()
                raise

    def close(self):
        self.file.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    @staticmethod
    def encode(words):
        out = [b"*%d\r\n" % len(words)]
        for word in words:
            word = word if isinstance(word, bytes) else str(word).encode()
            out.append(b"$%d\r\n%s\r\n" % (len(word), word))
        return b"".join(out)

    def send(self, data):
        self.socket.sendall(data)

    def read(self):
        line = self.file.readline()
        if not line:
            raise ConnectionError("closed by the server")
        kind, rest = line[:1], line[1:-2]
        if kind == b"+":
            return rest.decode()
        if kind == b"-":
            return RedisError(rest.decode())
        if kind == b":":
            return int(rest)
        if kind == b"$":
            size = int(rest)
            if size < 0:
                return None
            return self.file.read(size + 2)[:-2]
        if kind == b"*":
            count = int(rest)
            return None if count < 0 else [self.read() for _ in range(count)]
        if kind == b">":
            return Push(self.read() for _ in range(int(rest)))
        if kind == b"_":
            return None
        if kind == b"%":
            return {self._hashable(self.read()): self.read() for _ in range(int(rest))}
        raise AssertionError(f"unexpected reply {line!r}")

    @staticmethod
    def _hashable(value):
        return value.decode() if isinstance(value, bytes) else value

    def call(self, *words):
        self.send(self.encode(words))
        reply = self.read()
        if isinstance(reply, RedisError):
            raise reply
        return reply

    def pipeline(self, commands):
        self.send(b"".join(self.encode(command) for command in commands))
        return [self.read() for _ in commands]


class Process(subprocess.Popen):
    """A process of any kind of cluster. Its methods send no signal once it has exited."""

    def pids(self):
        """The ids of the process and of its children, such as the workers of a node."""
        if self.poll() is None:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                children = pathlib.Path(f"/proc/{self.pid}/task/{self.pid}/children").read_bytes()
                return [self.pid, *map(int, children.split())]
        return []

    def signal_all(self, number):
        """The children get it too, because a fault of a host affects them all."""
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def stop(self, how=signal.SIGTERM, within=20.0):
        """Signals only the process itself. Returns its exit status, or raises TimeoutExpired and lets it run."""
        self.send_signal(how)
        return self.wait(within)

    def end(self):
        """Kills the process and its children, and waits for the process."""
        self.signal_all(signal.SIGKILL)
        self.wait()


def clean_up(processes, directory=None):
    """Ends the processes that are not None, and removes the directory."""
    for process in filter(None, processes):
        process.end()
    if directory:
        shutil.rmtree(directory, ignore_errors=True)


def print_logs(directory, pattern):
    for log in filter(os.path.isfile, sorted(pathlib.Path(directory).glob(pattern))):
        print(f"---- {log}", *log.read_text(encoding="utf-8", errors="replace").splitlines()[-40:], sep="\n")


def inner_router_environment(path, options):
    """Writes the options of a router, which are names and values in turn, as a configuration file. Returns the variable
    that makes `chainring node` run that router inside its process."""
    def typed(text):
        return int(text) if text.isdigit() else {"yes": True, "no": False}.get(text, text)
    lines = [f"{name[2:]} = {json.dumps(typed(str(value)))}\n" for name, value in zip(options[::2], options[1::2])]
    pathlib.Path(path).write_text("".join(lines), encoding="utf-8")
    return {"CHAINRING_INNER_ROUTER": str(path)}


class Cluster:
    """`chainring up` and what it prints. Use as a context manager."""

    def __init__(self, *options, directory=None, port=None, environment=None, run_by=(), stored_secret=None,
                 router_inside=False):
        """`stored_secret` is the peer secret that an earlier `up` has left in the directory. With `router_inside`,
        there are three routers unless `options` say otherwise, and router i has the pid of node i."""
        if router_inside:
            options = ("--router-inside", "yes", *(() if "--routers" in options else ("--routers", 3)), *options)
        self.environment = {**os.environ, **(environment or {})}
        self.port = port or free_base_port()
        self.own_directory = directory is None
        self.directory = directory or tempfile.mkdtemp(prefix="chainring-test-")
        if stored_secret:
            with open(os.path.join(self.directory, "peer-secret"), "w", encoding="ascii") as file:
                file.write(stored_secret + "\n")
        self.options = [str(option) for option in options]
        self.program = BINARY
        self.run_by = run_by  # a command that runs the one behind it
        self.lines = []
        self.process = None

    def launch(self):
        """Does not wait until it is ready. Returns the thread that collects its lines."""
        command = [*self.run_by, self.program, "up", "--port", str(self.port), "--dir", self.directory, *self.options]
        self.lines = []
        self.process = Process(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                               start_new_session=True, env=self.environment)
        collector = threading.Thread(target=self._collect, args=(self.process,), daemon=True)
        collector.start()
        return collector

    def start(self, ready_within=60.0):
        collector = self.launch()
        wait_for("ready", lambda: "ready" in self.lines or not collector.is_alive(), ready_within)
        if "ready" not in self.lines:
            raise AssertionError("`up` ended: " + "\n".join(self.lines))
        return self

    def _collect(self, process):
        with process.stdout:
            for line in process.stdout:
                self.lines.append(line.rstrip("\n"))
                assertions.read_output("up", [line])

    def endpoints(self):
        """{name: (role, port)} from the lines `role name host:port`."""
        found = {}
        for line in list(self.lines):
            match = re.fullmatch(r"(node|router|coordinator) (\S+) \S+:(\d+)", line)
            if match:
                found[match.group(2)] = (match.group(1), int(match.group(3)))
        return found

    def pid(self, name):
        """None while the process is between two lives."""
        try:
            with open(os.path.join(self.directory, name, "pid"), encoding="ascii") as file:
                return int(file.read() or 0) or None
        except FileNotFoundError:
            return None

    def new_pid(self, name, before):
        """The pid of its next life."""
        return wait_for(f"{name} to be started again",
                        lambda: self.pid(name) != before and alive(self.pid(name)) and self.pid(name), 15)

    def pids(self):
        """A node with a router inside is listed once."""
        return list(dict.fromkeys(map(self.pid, self.endpoints())))

    def peer_environment(self):
        """The environment for a process that is started by hand and joins this cluster."""
        secret = os.path.join(self.directory, "peer-secret")
        if not os.path.exists(secret):
            return self.environment
        with open(secret, encoding="ascii") as file:
            return {**self.environment, "CHAINRING_PEER_SECRET": file.read().strip()}

    def client(self, name=None, timeout=20.0, **login):
        """`login` is what Client takes: tls, user and password."""
        return Client(self.endpoints()[name][1] if name else self.port, timeout, **login)

    def command(self, *words, stdin="", timeout=120):
        """Runs `chainring WORDS` on this cluster's directory, as its operator would."""
        first, rest = str(words[0]), [str(word) for word in words[1:]]
        line = [first, "--dir", self.directory, *rest] if first == "ask" else [first, *rest, "--dir", self.directory]
        return subprocess.run([self.program, *line], input=stdin, capture_output=True, text=True, timeout=timeout,
                              check=False, env=self.environment)

    def status(self):
        run = subprocess.run([BINARY, "status", "--json", "--port", str(self.port)], capture_output=True, text=True,
                             timeout=30, check=False)
        return json.loads(run.stdout) if run.returncode == 0 else None

    def stop(self, how=signal.SIGINT, within=20.0):
        return self.process.stop(how, within) if self.process else None

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, *_):
        try:
            self.stop()
        finally:
            if kind is not None:
                print("\n".join(self.lines[-40:]))
                self.print_logs()
            clean_up([self.process], self.directory if self.own_directory else None)

    def print_logs(self):
        print_logs(self.directory, "*/log")


class Processes:
    """Three coordinators, three nodes and two routers, each started by itself, as a service manager does."""

    options = ()  # further ones, for all processes
    lease_ms = os.getenv("CHAINRING_TEST_LEASE_MS", "2000")

    def __init__(self):
        self.directory = tempfile.mkdtemp(prefix="chainring-test-")
        base = free_base_port()
        self.ports = {f"c{i}": base - 78 + i for i in (1, 2, 3)} | {f"n{i}": base + 22 + i for i in (1, 2, 3)}
        self.ports |= {"r1": base, "r2": base - 1}
        self.coordinators = ",".join(f"{name}=127.0.0.1:{self.ports[name]}" for name in ("c1", "c2", "c3"))
        self.running = {}

    def start(self, program, name):
        role = {"c": "coordinator", "n": "node", "r": "router"}[name[0]]
        options = ["--initial-nodes", "3"] if role == "coordinator" else []
        self.running[name] = Process(
            [program, role, "--name", name, "--port", str(self.ports[name]), "--http-port", "none", "--lease-ms",
             self.lease_ms, "--dir", os.path.join(self.directory, name), "--logfile", self.log(name), "--coordinators",
             self.coordinators, *options, *self.options],
            env={**os.environ, "CHAINRING_PEER_SECRET": "rolled"})

    def log(self, name):
        return os.path.join(self.directory, name + ".log")

    def logged(self, *names):
        return "".join(pathlib.Path(self.log(name)).read_text(encoding="utf-8") for name in names)

    def stop(self, name):
        assert self.running[name].stop(within=60) == 0, name

    def kill(self, *names):
        clean_up(self.running[name] for name in names)

    def status(self):
        try:
            with Client(self.ports["r1"]) as client:
                return json.loads(client.call("RING", "STATUS", "JSON"))
        except (OSError, RedisError):
            return None

    def is_whole(self):
        """Whether all slots are served with all their copies, and every process takes part."""
        status = self.status()
        return (status and status["slots"]["served"] == 16384 and status["slots"]["short"] == 0
                and all(one["state"] in ("leader", "follower") for one in status["coordinators"])
                and {one["name"] for one in status["routers"]} == {"r1", "r2"})

    def __enter__(self):
        for name in self.ports:
            os.mkdir(os.path.join(self.directory, name))
            self.start(BINARY, name)
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print_logs(self.directory, "*.log")
        clean_up(self.running.values(), self.directory)


class SharedCluster(unittest.TestCase):
    """Tests that share one cluster, `cluster`, whose router has the port `port`: those of a class, and under
    run_together() all that ask for the same settings."""

    OPTIONS = ("--lease-ms", 2000)  # patient on a busy machine: no test here is about failures
    ENVIRONMENT = None
    STORED_SECRET = None
    kept = None  # clusters by their settings, while several modules run together

    @classmethod
    def setUpClass(cls):
        settings = repr((cls.OPTIONS, cls.ENVIRONMENT, cls.STORED_SECRET))
        cls.cluster = (cls.kept or {}).get(settings)
        if cls.cluster is None:
            cls.cluster = Cluster(*cls.OPTIONS, environment=cls.ENVIRONMENT, stored_secret=cls.STORED_SECRET).start()
        if cls.kept is not None:
            cls.kept[settings] = cls.cluster
        cls.port = cls.cluster.port

    @classmethod
    def tearDownClass(cls):
        if cls.kept is None:
            cls.cluster.__exit__(None, None, None)


def run_together(*modules):
    """Runs the tests of these modules and ends the program. Its status tells whether all passed."""
    SharedCluster.kept = {}
    tests = unittest.defaultTestLoader.loadTestsFromNames(modules)
    passed = False
    try:
        passed = unittest.TextTestRunner(verbosity=2).run(tests).wasSuccessful()
    finally:
        with contextlib.ExitStack() as exits:  # It stops all clusters, even if one reports a crash.
            for cluster in SharedCluster.kept.values():
                exits.callback(cluster.__exit__, None if passed else AssertionError, None, None)
    sys.exit(0 if passed else 1)


class RedisServer:
    """One redis-server of Debian's without persistence, on a free port: `port`. `options` are its command line's.

    The package redis-tools has the program under another name, and its own tells it what to be: so the package
    redis-server, which would start a service at the next boot, is not needed.
    """

    PROGRAM = "/usr/bin/redis-check-rdb"

    def __init__(self, *options, host="127.0.0.1", port=None):
        self.host, self.port = host, port or free_base_port()
        self.directory = tempfile.mkdtemp(prefix="chainring-redis-")
        self.process = Process(
            ["redis-server", "--port", str(self.port), "--bind", host, "--save", "", "--appendonly", "no",
             "--dir", self.directory, *options],
            executable=self.PROGRAM, stdout=subprocess.DEVNULL)

    @classmethod
    def version(cls):
        told = subprocess.run(["redis-server", "--version"], executable=cls.PROGRAM, capture_output=True, text=True,
                              check=True).stdout
        return told.split("v=")[1].split()[0]

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            wait_for("redis-server", self.answers)
            on_failure.pop_all()
        return self

    def answers(self):
        try:
            with Client(self.port, host=self.host) as client:
                return client.call("PING") == "PONG"
        except OSError:
            return False
        except RedisError as error:
            if not str(error).startswith("LOADING"):
                raise
            return False

    def __exit__(self, *_):
        self.process.stop()
        clean_up([self.process], self.directory)


def alive(pid):
    if not pid:
        return False
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as file:
            return file.read().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):  # it may end between opening and reading
        return False


def port_is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


def run_cli(port, *words, stdin=None, timeout=120):
    """redis-cli, as a user would run it."""
    return subprocess.run(["redis-cli", "-p", str(port), *map(str, words)], input=stdin, capture_output=True, text=True,
                          timeout=timeout, check=False)
