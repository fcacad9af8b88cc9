"""What the clients of bench/locks.py send to each kind of server, and how their generator (load/lock_pairs.cc) runs."""

import dataclasses
import itertools
import os
import subprocess
import sys
from collections.abc import Callable, Sequence

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
from harness import Client  # noqa: E402

TTL_MS = 3_600_000  # No lock or lease expires during a run.
WAIT_MS = 50_000
SHARED_LOCK = "lock:shared"
GUARDING_LOCK, GUARDING_OWNER = "lock:guarding", "writer"

Figures = dict[str, float]
Requests = tuple[bytes, bytes, bytes]


@dataclasses.dataclass(frozen=True)
class Workload:
    """`requests` maps a client's unique number to its first request, its acquire and its release. The first request
    and the release may be empty. `protocol` and `sharing` are arguments of the generator."""

    protocol: str
    sharing: str
    requests: Callable[[int], Requests]


def owner(number: int) -> str:
    return f"owner-{number:014}"


def command(*words: object) -> bytes:
    return Client.encode(words)


def set_and_delete(name: str, number: int) -> Requests:
    return b"", command("SET", name, owner(number), "NX", "PX", TTL_MS), command("DELIFEQ", name, owner(number))


def acquire_and_release(number: int) -> Requests:
    return (b"", command("LOCK", "ACQUIRE", SHARED_LOCK, owner(number), "TTL", TTL_MS, "WAIT", WAIT_MS),
            command("LOCK", "RELEASE", SHARED_LOCK, owner(number)))


def named_set(connection_name: str) -> Requests:
    return command("CLIENT", "SETNAME", connection_name), command("SET", "data", "x" * 64), b""


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(tag: int, value: int | str | bytes) -> bytes:
    """One field of a protobuf message. The tags below are those of etcd's rpc.proto and v3lock.proto."""
    if isinstance(value, int):
        return varint(tag << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(tag << 3 | 2) + varint(len(data)) + data


def etcd_lease(number: int) -> bytes:
    return b"/etcdserverpb.Lease/LeaseGrant\n" + field(1, TTL_MS // 1000) + field(2, number)


def etcd_transactions(number: int) -> Requests:
    """The equivalents of SET NX and DELIFEQ. Each is one Raft entry."""
    name = f"lock:{number}"
    is_absent = field(2, 1) + field(3, name) + field(5, 0)  # The key's create_revision is 0.
    is_mine = field(2, 3) + field(3, name) + field(7, owner(number))  # The key's value is the owner.
    put = field(2, field(1, name) + field(2, owner(number)) + field(3, number))
    delete = field(3, field(1, name))
    path = b"/etcdserverpb.KV/Txn\n"
    return etcd_lease(number), path + field(1, is_absent) + field(2, put), path + field(1, is_mine) + field(2, delete)


def etcd_lock_service(number: int) -> Requests:
    """The service names a waiter's key after the lock and the lease."""
    return (etcd_lease(number), b"/v3lockpb.Lock/Lock\n" + field(1, SHARED_LOCK) + field(2, number),
            b"/v3lockpb.Lock/Unlock\n" + field(1, f"{SHARED_LOCK}/{number:x}"))


OWN = Workload("resp", "own", lambda number: set_and_delete(f"lock:{number}", number))
CEILING = dataclasses.replace(OWN, protocol="stub")
POLL = Workload("resp", "poll", lambda number: set_and_delete(SHARED_LOCK, number))
QUEUE = Workload("resp", "queue", acquire_and_release)
PLAIN_SET = Workload("resp", "own", lambda _: named_set("plain"))
GUARDED_SET = Workload("resp", "own", lambda _: named_set(f"guard/{GUARDING_OWNER}/{GUARDING_LOCK}"))
ETCD_OWN = Workload("grpc", "own", etcd_transactions)
ETCD_QUEUE = Workload("grpc", "queue", etcd_lock_service)

_client_numbers = itertools.count(1)


def measure(workload: Workload, port: int, clients: int, meanwhile: Callable[[], object],
            pids: Sequence[int] = ()) -> Figures:
    """Measures for as long as `meanwhile` runs. Returns the generator's figures, and adds `rate` (pairs a second),
    `cpu` (microseconds that the processes `pids` spent for each pair) and `busy` (the generator's share of a core)."""
    words = [os.environ["LOCK_PAIRS_BINARY"], workload.protocol, str(port), str(clients), workload.sharing]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        assert run.stdin and run.stdout
        for number in itertools.islice(_client_numbers, clients):
            print(*(request.hex() or "-" for request in workload.requests(number)), file=run.stdin)
        run.stdin.flush()
        if run.stdout.readline() != "ready\n":
            sys.exit("bench: the clients failed during the warm-up")
        before = sum(map(machine.cpu_nanoseconds, pids))
        meanwhile()
        spent = sum(map(machine.cpu_nanoseconds, pids)) - before
        run.stdin.close()
        printed, first_error = run.stdout.readline().split(), run.stdout.readline().strip()
    if run.returncode != 0:
        sys.exit("bench: the clients failed")
    found = dict(zip(printed[::2], map(float, printed[1::2])))
    if first_error:
        print(f"bench: {found['errors']:.0f} requests failed; the first error: {first_error}", file=sys.stderr)
    return {**found, "rate": found["pairs"] / found["elapsed"] * 1e6, "cpu": spent / 1e3 / max(found["pairs"], 1),
            "busy": found["generator"] / found["elapsed"]}
