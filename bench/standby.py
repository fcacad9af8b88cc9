"""What a standby costs its source, how far it lags, and how long a planned switch stops the writes.

Both clusters have three nodes, and share this machine. A relay delays all that the standby exchanges with the source.
"""

import argparse
import asyncio
import contextlib
import dataclasses
import multiprocessing
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator

import generator
import servers
from generator import Load
from manual import add_write_option, write_parts
from servers import Chainring, Server
from tables import markdown, number, with_legend

from harness import BINARY, Client, RedisError, free_base_port, wait_for  # on the path by servers.py
from shipped import enter_private_network

LOAD = Load(keys=100_000)
LAYOUTS = {"at home": servers.UNSHARDED, "spread": ()}
PROBE_SECONDS = 0.02


async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, seconds: float) -> None:
    loop = asyncio.get_running_loop()
    with contextlib.suppress(OSError):
        while data := await reader.read(1 << 20):
            loop.call_later(seconds, writer.write, data)
            await writer.drain()
    loop.call_later(seconds, writer.close)


async def serve(port: int, target: int, seconds: float) -> None:
    async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", target, limit=1 << 20)
        await asyncio.gather(carry(reader, far_writer, seconds), carry(far_reader, writer, seconds))

    await (await asyncio.start_server(connect, "127.0.0.1", port)).serve_forever()


@contextlib.contextmanager
def relay(target: int, round_trip_ms: float) -> Iterator[int]:
    port = free_base_port()
    process = multiprocessing.get_context("fork").Process(
        target=lambda: asyncio.run(serve(port, target, round_trip_ms / 2000)), daemon=True)
    process.start()
    try:
        yield port
    finally:
        process.kill()
        process.join()


def stamp(source: Client) -> None:
    source.call("SET", "stamp", time.monotonic())


def age_at(standby: Client) -> float:
    return time.monotonic() - float(standby.call("GET", "stamp") or 0)


def catch_up(source: Client, standby: Client) -> None:
    stamp(source)
    wait_for("the standby", lambda: standby.call("GET", "stamp") == source.call("GET", "stamp"), 300, 0.1)


def takes_write(client: Client) -> bool:
    return not isinstance(client.pipeline([("INCR", "switch")])[0], RedisError)


def pause_of_switch(source: Client, standby: Client, port: int) -> float:
    with subprocess.Popen([BINARY, "promote", "--port", str(port)], stdout=subprocess.DEVNULL) as promote:
        wait_for("the source to close", lambda: not takes_write(source), 60, 0.001)
        closed_at = time.monotonic()
        wait_for("the standby to open", lambda: takes_write(standby), 60, 0.001)
        pause = time.monotonic() - closed_at
    if promote.returncode != 0:
        raise SystemExit("bench: promote has failed")
    return pause


def measure(source: Server, standby: Server, options: argparse.Namespace) -> list[str]:
    generator.fill(source, LOAD)
    peak = generator.send(source, LOAD, 2)["rate"]
    load = dataclasses.replace(LOAD, rate=int(peak * options.share))
    alone = generator.send(source, load, options.seconds)
    with contextlib.ExitStack() as stack:
        here, there = stack.enter_context(Client(source.port)), stack.enter_context(Client(standby.port))
        port = stack.enter_context(relay(source.port, options.round_trip_ms))
        here.call("CONFIG", "SET", "stream-backlog", "256mb")
        there.call("CONFIG", "SET", "standby-of", f"redis://127.0.0.1:{port}")
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        follower = stack.enter_context(subprocess.Popen(
            [BINARY, "standby", "follow", folder, "--port", str(standby.port)], stdout=subprocess.DEVNULL))
        stack.callback(follower.kill)
        catch_up(here, there)
        ages: list[float] = []

        def probe() -> None:
            for _ in range(int(options.seconds / PROBE_SECONDS)):
                stamp(here)
                ages.append(age_at(there))
                time.sleep(PROBE_SECONDS)
                if time.monotonic() > ends_at:
                    break

        stamp(here)
        ends_at = time.monotonic() + options.seconds
        followed = generator.send(source, load, during=probe)
        catch_up(here, there)
        pause = pause_of_switch(here, there, standby.port)
    return [number(peak), number(followed["rate"]), number(followed["cpu"] / alone["cpu"]),
            number(statistics.median(ages)), number(max(ages)), number(pause)]


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench standby", description=__doc__)
    parser.add_argument("--seconds", type=float, default=10, help="of each measurement")
    parser.add_argument("--share", type=float, default=0.5, help="of the source's peak rate; 0.5 by default")
    parser.add_argument("--round-trip-ms", type=float, default=30, help="between the sites; 30 by default")
    add_write_option(parser)
    options = parser.parse_args()
    enter_private_network()
    rows = []
    for name, settings in LAYOUTS.items():
        with Chainring(3, *settings).start() as source, Chainring(3, *settings).start() as standby:
            rows.append([name, *measure(source, standby, options)])
    table = markdown(["keys", "peak SETs a second", "SETs a second while followed", "CPU time over that alone",
                      "median lag, s", "greatest lag, s", "pause of a switch, s"], rows)
    part = with_legend(table, f"A round trip between the sites takes {options.round_trip_ms:g} ms. Each figure is from "
                              f"one run of {options.seconds:g} s. {servers.conditions([])}")
    print(part)
    if options.write:
        write_parts({"standby": part})


if __name__ == "__main__":
    main()
