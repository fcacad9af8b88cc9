"""Puts the same delay between all hosts of a network, with little CPU time.

A Wire has a process for each host, which wakes twice for each packet. Under load, that takes a third of a small
machine. Here all packets pass one queue at the gateway, and its process handles them in batches, once in a tick.
"""

import collections
import contextlib
import multiprocessing
import os
import pathlib
import select
import struct
import sys
import time
from collections.abc import Iterator

import delay
from network import BRIDGE, DELAY_QUEUE, GATEWAY, SUBNET, Network, run

TICKS_PER_DELAY_MIN = 3
TICK_SECONDS_MAX = 0.0002
MESSAGE_VERDICT_BATCH = delay.SUBSYSTEM_QUEUE << 8 | 3  # applies to all packets up to an id
NOTICE_BYTES_MAX = 256  # A notice describes one packet, without its content.


def newest_packet(queue: delay.Queue) -> int | None:
    """Reads all waiting notices. Raises OSError if the kernel has dropped a packet."""
    notice = None
    try:
        while True:
            notice = queue.socket.recv(NOTICE_BYTES_MAX)
    except BlockingIOError:
        return delay.packet_id(notice[delay.HEADER.size:]) if notice else None


def carry(queue: delay.Queue, seconds: float) -> None:
    """Holds packets for about `seconds`. A single packet may be early or late by a tick."""
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    except PermissionError:
        print("bench: real-time priority is not allowed here, so the delay grows with the load", file=sys.stderr)
    queue.socket.setblocking(False)
    tick = min(seconds / TICKS_PER_DELAY_MIN, TICK_SECONDS_MAX)
    verdict = delay.attribute(delay.ATTRIBUTE_VERDICT, struct.pack("!II", delay.ACCEPT, 0))
    accept_up_to = delay.message(MESSAGE_VERDICT_BATCH, queue.number, verdict)[:-4]
    batches: collections.deque[tuple[float, int]] = collections.deque()  # when each is due, and its last packet
    now = 0.0
    while True:
        if batches:
            time.sleep(max(0.0, min(tick, batches[0][0] - time.monotonic())))
        else:
            select.select([queue.socket], [], [])
            now = time.monotonic()
        before, now = now, time.monotonic()
        if (packet := newest_packet(queue)) is not None:
            batches.append(((before + now) / 2 + seconds, packet))
        while batches and batches[0][0] <= now + tick / 2:
            queue.socket.send(accept_up_to + batches.popleft()[1].to_bytes(4, "big"))


@contextlib.contextmanager
def apart(network: Network, delay_ms: float) -> Iterator[int | None]:
    """Gives the id of the delaying process. No packet passes between the hosts after that process has exited."""
    for name, value in (("ip_forward", 1), ("conf/all/send_redirects", 0), (f"conf/{BRIDGE}/send_redirects", 0)):
        pathlib.Path("/proc/sys/net/ipv4", name).write_text(str(value))  # These belong to the private namespace.
    for host in network.hosts:
        run(*host.inside("ip", "route", "add", f"{SUBNET}0/25", "via", GATEWAY))
    queue = delay.Queue(DELAY_QUEUE)
    process = multiprocessing.get_context("fork").Process(target=carry, args=(queue, delay_ms / 1000), daemon=True)
    with queue.socket:
        process.start()
    try:
        run("iptables", "-A", "FORWARD", "-j", "NFQUEUE", "--queue-num", str(DELAY_QUEUE))
        yield process.pid
    finally:
        process.kill()
        process.join()
