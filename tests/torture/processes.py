"""The cluster's processes on the hosts of network.py: started, killed, frozen, and started again as systemd would."""

import contextlib
import copy
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

from harness import BINARY, Client, Process, RedisError, clean_up, inner_router_environment, wait_for
from network import run
from shipped import PacketDrops, budget_options, chart_megabytes

PASSWORD = "torture-password"
SECRETS = {"CHAINRING_REQUIREPASS": PASSWORD, "CHAINRING_PEER_SECRET": "torture-peers"}
PORTS = {"coordinator": 7301, "node": 7401, "router": 7379}
HTTP_PORT = 8379  # of the routers that have one
RESTART_SECONDS = 1.0
DISK_BYTES = 64 << 20  # of a coordinator
ANSWER_SECONDS = 2.0
HEARD_MS = 150  # of a coordinator that is there
HEALTHY_EXITS = (0, -signal.SIGKILL)
HEALTHY_WORDS = ("No space left on device", "has been replaced")  # a full disk; cut off for --repair-after-ms


class Server:
    """One process on a host, its lives one after another. `command` takes the directory that is made for it."""

    def __init__(self, name, host, port, directory, command):
        self.name, self.host, self.port = name, host, port
        self.directory = os.path.join(directory, name)
        self.log = os.path.join(directory, name + ".log")
        self.command = host.inside(*command(self.directory))
        self.log_pipe = None  # a LogPipe, if the process does not write to the file itself
        self.process = None
        self.lives = 0
        self.log_bytes = 0  # before its present life
        self.start_at = None  # when it is to be started again
        self.down_since = None
        self.longest_down_seconds = 0.0  # between two lives, since somebody set this back
        os.makedirs(self.directory, exist_ok=True)

    def start(self, **more):
        """`more` is for Popen."""
        with open(self.log, "ab") as log:
            self.log_bytes = log.tell()
            output = self.log_pipe.reader.stdin if self.log_pipe else log
            self.process = Process(self.command, stdout=output, stderr=output, **more)
        self.start_at = None
        self.lives += 1

    def note_first_words(self):
        """A process is down until it says something: on a busy machine that takes seconds."""
        if self.down_since is not None and os.path.getsize(self.log) > self.log_bytes:
            self.longest_down_seconds = self.down_seconds()
            self.down_since = None

    def down_seconds(self):
        """The longest time, or that until now when it is down."""
        since = self.down_since
        return max(self.longest_down_seconds, 0.0 if since is None else time.monotonic() - since)

    def is_running(self):
        return self.start_at is None and self.process is not None and self.process.poll() is None

    def pids(self):
        return self.process.pids()

    def signal(self, number):
        self.process.signal_all(number)

    def kill(self, down_seconds):
        """Ends it now; it comes back after so long."""
        self.process.end()
        self.is_down(down_seconds)

    def is_down(self, for_seconds):
        self.longest_down_seconds = self.down_seconds()
        self.down_since = time.monotonic()
        self.start_at = self.down_since + for_seconds

    def tend(self):
        """Starts it again when it is time. Returns what is wrong when it ended by itself, and should not have."""
        if self.start_at is not None:
            if time.monotonic() >= self.start_at:
                self.start()
            return None
        status = self.process.poll()
        if status is None:
            self.note_first_words()
            return None
        self.is_down(RESTART_SECONDS)
        if status in HEALTHY_EXITS or any(words in self.last_words() for words in HEALTHY_WORDS):
            return None
        return f"{self.name} ended by itself with status {status}: {self.last_words()} ({self.log})"

    def last_words(self):
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return (log.readlines() or [""])[-1].strip()

    def client(self, timeout=ANSWER_SECONDS):
        return Client(self.port, timeout, self.host.address)


class Member(Server):
    """One of Chainring's."""

    def __init__(self, name, role, host, directory, options):
        self.role, port = role, PORTS[role]
        self.inner = None  # the InnerRouter of a node
        self.variables = {}  # further ones of its environment
        super().__init__(name, host, port, directory, lambda own: [
            BINARY, role, "--name", name, "--bind", host.address, "--port", str(port), "--dir", own, *options])

    def option(self, name):
        return self.command[self.command.index(name) + 1]

    def set_option(self, name, value):
        """It applies from the next start."""
        if name not in self.command:
            self.command += [name, ""]
        self.command[self.command.index(name) + 1] = str(value)

    def limit_memory(self, megabytes):
        """Sets `maxmemory auto`, and shows it a cgroup with this limit, which nothing enforces."""
        options = budget_options(self.directory + ".cgroup", megabytes)
        for name, value in zip(options[::2], options[1::2]):
            self.set_option(name, value)

    def start(self, **more):
        of_inner = self.inner.environment() if self.inner else {}
        super().start(env={**os.environ, **SECRETS, **self.variables, **of_inner}, **more)

    def client(self, timeout=ANSWER_SECONDS):
        return Client(self.port, timeout, self.host.address, password=PASSWORD)


class InnerRouter(Member):
    """A router in the process of a node. It starts with that node, and its faults hit both."""

    def __init__(self, name, node, directory, options):
        super().__init__(name, "router", node.host, directory, options)
        self.node = node
        self.set_option("--http-port", HTTP_PORT)

    def environment(self):
        return inner_router_environment(self.directory + ".toml", self.command[self.command.index("--name"):])

    def signal(self, number):
        self.node.signal(number)

    def kill(self, down_seconds):
        self.node.kill(down_seconds)

    def local_reads(self):
        """Since its last start."""
        with contextlib.closing(http.client.HTTPConnection(self.host.address, HTTP_PORT, 10 * ANSWER_SECONDS)) as page:
            page.request("GET", "/metrics")
            return int(re.findall(rb"\nchainring_router_local_reads_total (\d+)", page.getresponse().read())[0])


class LogPipe:
    """A pipe whose reader appends to a file, as a log collector does."""

    def __init__(self, path):
        with open(path, "ab") as log:
            self.reader = Process(["grep", "--text", "--line-buffered", "."], stdin=subprocess.PIPE, stdout=log)

    @contextlib.contextmanager
    def blocked(self):
        """Stops the reader, and fills the pipe with empty lines, which the reader later drops."""
        self.reader.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.reader.pid, os.WSTOPPED)
        # The pipe is opened again, because O_NONBLOCK on the shared descriptor would also apply to the server.
        filler = os.open(f"/proc/self/fd/{self.reader.stdin.fileno()}", os.O_WRONLY | os.O_NONBLOCK)
        with open(filler, "wb", buffering=0) as pipe:
            while pipe.write(b"\n" * 4096) or pipe.write(b"\n"):
                pass
        try:
            yield
        finally:
            self.reader.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def slow_syncs(servers, delay_ms):
    """Delays each fsync and fdatasync of these running servers. strace also slows their other system calls a little."""
    def is_traced(pid):
        return b"TracerPid:\t0\n" not in pathlib.Path(f"/proc/{pid}/status").read_bytes()
    with contextlib.ExitStack() as tracers:
        for server in servers:
            pids = server.pids()
            command = ["strace", "-f", "-qq", "-o", os.devnull, "--trace=fsync,fdatasync",
                       f"--inject=fsync,fdatasync:delay_enter={delay_ms}ms", *(f"--attach={pid}" for pid in pids)]
            with open(server.log, "ab") as log:
                tracer = tracers.enter_context(Process(command, stderr=log))
            tracers.callback(tracer.kill)
            wait_for(f"strace to attach ({server.log})", lambda: all(map(is_traced, pids)))
        yield


class Disk:
    """A small file system of its own for one directory, which can be filled."""

    def __init__(self, directory, size=DISK_BYTES):
        self.directory = directory
        self.filler = os.path.join(directory, "filler")
        os.makedirs(directory, exist_ok=True)
        run("mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", directory)

    def resize(self, size):
        run("mount", "-o", f"remount,size={size}", self.directory)

    def fill(self):
        with open(self.filler, "wb", buffering=0) as file:
            try:
                while True:
                    file.write(b"\0" * 65536)
            except OSError:  # no space is left
                return

    def free(self):
        os.unlink(self.filler)

    def end(self):
        """What is on it goes to the disk below: it would be gone with the namespaces."""
        kept = self.directory + ".kept"
        shutil.copytree(self.directory, kept, ignore=shutil.ignore_patterns(os.path.basename(self.filler)))
        run("umount", self.directory)
        os.rmdir(self.directory)
        os.rename(kept, self.directory)


class Cluster:
    """h1 to h3: a coordinator and a node each. h4: a spare node. Routers where they are wanted.

    `group` are options of the coordinators; those have disks of their own if wanted, small ones that can be filled.
    `settings` are options of all processes. With four `initial_nodes`, the spare node is in the ring too. With more,
    further hosts get a node each.
    """

    def __init__(self, hosts, directory, routers, group=(), small_disks=False, initial_nodes=3, settings=(),
                 workers_each=1):
        self.directory, self.workers_each = directory, workers_each
        coordinators = ",".join(f"c{i}={hosts[i - 1].address}:{PORTS['coordinator']}" for i in (1, 2, 3))
        # Faults part processes by their ports, also those of one host.
        self.common = ["--coordinators", coordinators, "--http-port", "none", "--local-sockets", "no", *settings]
        group = ["--copies", "3", "--initial-nodes", str(initial_nodes), *group]
        self.members, self.disks = {}, {}
        self.switches = 0  # that sharding.py has begun
        self.seen = {}  # name of a node -> (which of its lives, its incarnation)

        def add(name, role, host, *options):
            self.members[name] = Member(name, role, host, directory, [*self.common, *options])
        for number, host in enumerate(hosts[:3], start=1):
            if small_disks:
                self.disks[f"c{number}"] = Disk(os.path.join(directory, f"c{number}"))
            add(f"c{number}", "coordinator", host, *group)
        for number, host in enumerate(hosts[:max(4, initial_nodes)], start=1):
            add(f"n{number}", "node", host, "--workers", str(workers_each))
        for number, host in enumerate(routers, start=1):
            add(f"r{number}", "router", host)

    def put_routers_inside(self):
        """Gives each node a router, which replaces that of its host. `members` keeps only what has a process."""
        names = {router.host: router.name for router in self.role("router")}
        for node in self.role("node"):
            name = names.setdefault(node.host, f"r{len(names) + 1}")
            self.members.pop(name, None)
            node.inner = InnerRouter(name, node, self.directory, self.common)

    def begin_unsharded(self, spreads_by_itself=True):
        """Call it before the first start."""
        for coordinator in self.role("coordinator"):
            coordinator.set_option("--sharding", "no")
        for node in () if spreads_by_itself else self.role("node"):
            node.set_option("--auto-spread", "no")

    def keep_logs(self):
        """Call it before the first start."""
        for node in self.role("node"):
            node.set_option("--appendonly", "yes")

    def pairs(self):
        """The nodes that have a router inside."""
        return [member for member in self.members.values() if member.inner]

    def start(self, names):
        for name in names:
            self.members[name].start()

    def end(self):
        clean_up(member.process for member in self.members.values())
        for disk in self.disks.values():
            disk.end()

    def role(self, role):
        found = [member for member in self.members.values() if member.role == role]
        if role == "router":
            return sorted(found + [node.inner for node in self.pairs()], key=lambda router: router.name)
        return found

    def workers(self, nodes=None):
        """The processes that hold the data of these nodes, or of all. They serve only to be named and connected to."""
        def worker(node, number):
            one = copy.copy(node)
            one.name, one.port = f"{node.name}-{number + 1}", node.port + number
            return one
        counts = {node: int(node.option("--workers")) for node in nodes or self.role("node")}
        return [worker(node, number) if count > 1 else node
                for node, count in counts.items() for number in range(count)]

    def serves(self):
        """Whether a router can read all slots."""
        return isinstance(self.ask("DBSIZE"), int)

    def ask(self, *words):
        """What the first router that answers says; None when none does."""
        for router in self.role("router"):
            try:
                with router.client() as client:
                    return client.call(*words)
            except RedisError as error:
                return error
            except OSError:
                continue
        return None

    def status(self):
        answer = self.ask("RING", "STATUS", "JSON")
        return json.loads(answer) if isinstance(answer, bytes) else None

    def is_whole(self):
        """Its status when everything that was started is as it should be, else None."""
        if not all(member.is_running() for member in self.members.values() if member.lives):
            return None
        lives = {node.name: node.lives for node in self.workers() if node.lives}
        status = self.status()
        if not status or status["reshard"]["state"] != "idle":
            return None
        slots, coordinators = status["slots"], status["coordinators"]
        whole = (slots["served"] == 16384 and slots["short"] == 0 and
                 sorted(one["state"] for one in coordinators) == ["follower", "follower", "leader"] and
                 all(0 <= one["last_heard_ms"] < HEARD_MS for one in coordinators) and
                 all(one["placed"] == (one["slots"] > 0) and one["renewed"] for one in status["members"]) and
                 self.are_new(status, lives))
        return status if whole else None

    def are_new(self, status, lives):
        """Whether it names each node once, and none by an incarnation of an earlier life."""
        living = {one["name"]: (lives[one["name"]], one["incarnation"]) for one in status["members"]
                  if one["state"] in ("up", "joining")}
        stale = [name for name, (life, incarnation) in living.items()
                 if self.seen.get(name, (life,))[0] != life and self.seen[name][1] == incarnation]
        if stale or len(living) != len(lives) or len(status["members"]) != len(lives):
            return False
        self.seen = living
        return True


class ShippedHostCluster(Cluster):
    """Its nodes and routers have `scale` times the chart's limits. end() checks their hosts for dropped packets."""

    def __init__(self, *arguments, scale=1, **more):
        super().__init__(*arguments, **more)
        for member in (*self.role("node"), *self.role("router")):
            member.limit_memory(scale * chart_megabytes(member.role))
        self.drops = [PacketDrops(host) for host in {member.host for member in self.members.values()}]

    def end(self):
        super().end()
        for drops in self.drops:
            drops.check()
