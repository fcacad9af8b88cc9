"""The tables of the benchmarks compare with the best peer, fit their page, and agree with the README.

No server runs here. The benchmarks get made-up measurements, and write to copies of the pages.
"""

import contextlib
import importlib
import io
import os
import pathlib
import re
import shutil
import sys
import tempfile
import types
import unittest
from unittest import mock

import manual
from manual import Table, replace_parts
from results import Results
from rounds import FAILURES, MOVES, OF_BOTH
from slices import Rounds
from tables import OURS, Comparison, number

ROW = ("GET",)
PEER = types.SimpleNamespace(name="Valkey 7.7.7", port=0)


def measured(lower_is_better):
    comparison = Comparison("get", "Figures", ("request",), lower_is_better)
    for side, values in ((OURS, (3, 2, 4)), ("Redis", (2, 2, 2)), ("Valkey", (6, 6, 6))):
        for value in values:
            comparison.add(ROW, side, value)
    return comparison


class Tables(unittest.TestCase):
    def test_the_ratio_is_to_the_best_peer(self):
        self.assertIn("| GET | 3.00 | 2.00 | 6.00 | 1.50 | 67% |", measured(lower_is_better=True).table())
        self.assertIn("| 0.50 | 67% |", measured(lower_is_better=False).table())

    def test_numbers_keep_three_digits(self):
        self.assertEqual([number(one) for one in (0.5, 9.999, 42.42, 99.99, 1234.5)],
                         ["0.50", "10.0", "42.4", "100", "1,234"])

    def test_only_the_named_part_of_a_page_is_replaced(self):
        page = "text\n<!-- bench: a -->\nold\n<!-- end -->\n<!-- bench: a b -->\nkept\n<!-- end -->\n"
        once = replace_parts(page, {"a": "\\1 new\n"})
        self.assertEqual(once, page.replace("old\n", "\n\\1 new\n\n"))
        self.assertEqual(replace_parts(once, {"a": "\\1 new\n"}), once)
        with self.assertRaises(ValueError):
            replace_parts(page, {"missing": ""})

    def test_the_readme_has_the_figures_of_the_benchmarks(self):
        self.assertEqual(manual.find_part(read(manual.README), "overview")["text"],
                         f"\n{manual.overview(read(manual.PAGE))}\n", "run bench/manual.py")

    def test_each_table_of_the_page_is_generated_and_names_its_release(self):
        page = read(manual.PAGE)
        self.assertEqual(re.findall(r"(?m)^\|.*", manual.PART.sub("", page)), [])
        for part in manual.PART.finditer(page):
            self.assertIn(f"| {Table(page, part['name']).release} |", read(manual.ROOT / "RELEASES.md"))


def read(path):
    return path.read_text(encoding="utf-8")


def cells(name, *key):
    return list(Table(read(manual.PAGE), name).row(*key).values())[len(key):]


def play_round(one):
    """Each incident has two groups of slots, as if the victim were a head and a tail."""
    found = Results()
    for side, factor in (("chainring", "router"), 1), ((f"{PEER.name}, 1 s", "nodes"), 3):
        for incident in (name for name in one.incidents if factor == 1 or name in OF_BOTH):
            for group, gap in ("tail", 1000), ("head", 100_000 * factor * (one.number + 1)):
                found.add((*side, incident, group),
                          {"gap": gap, "lost": factor - 1, "older": 0, "failed": 1, "p99": 1, "longest": 1})
        if one.kind == MOVES:
            found.add((*side, "100 %", "add a node"), {
                "seconds": 2, "steady": 900, "writes": 400, "later": 800, "steady_p99": 1000, "p99": 2000, "gap": 3000,
                "trouble": []})
    return {one.kind: found}


class Writers(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for name in "PAGE", "README", "SIZING":
            self.patch(f"manual.{name}", new=pathlib.Path(shutil.copy(getattr(manual, name), folder)))
        self.patch("sys.path", new=sys.path + [str(manual.ROOT / "tests" / name) for name in ("cluster", "torture")])
        self.enterContext(mock.patch.dict(os.environ, CHAINRING_BINARY="unused"))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        self.patch("servers.describe", return_value="a machine; Chainring 9.9.9")
        self.patch("servers.chosen_peers", return_value=[PEER])

    def patch(self, name, **how):
        return self.enterContext(mock.patch(name, **how))

    def run_bench(self, script, words, *stubs, write=True, **results):
        """The names in `stubs` do nothing in the script, and those in `results` return the given value."""
        for name, result in (dict.fromkeys(stubs, mock.DEFAULT) | results).items():
            self.patch(f"{script}.{name}", return_value=result)
        self.patch("sys.argv", new=[script, *words.split(), *["--write"] * write])
        importlib.import_module(script).main()

    @contextlib.contextmanager
    def refused(self, reason):
        before = read(manual.PAGE), read(manual.README)
        with self.assertRaisesRegex(SystemExit, reason):
            yield
        self.assertEqual((read(manual.PAGE), read(manual.README)), before)

    def run_failover(self, *troubles):
        self.run_bench("failover", "--rounds 3 --other-rounds 1", "Network", "signal", "print_results", fsync_ms=1,
                       choose_peer=PEER, Bench=types.SimpleNamespace(play_round=play_round, troubles=troubles))

    def test_a_table_needs_a_release_and_the_figures_of_the_readme(self):
        table = "| a |\n| --- |\n| 1 |\n"
        with self.refused("names no release"):
            manual.write_parts({"nodes": table})
        with self.refused("has no row '16'"):
            manual.write_parts({"own locks": f"{table}\nChainring 9.9.9\n"})

    def test_failover_counts_each_lost_write_once(self):
        self.run_failover()
        self.assertEqual(cells("pauses", "node killed"), ["200 (300)", "600 (900)"])
        self.assertEqual(cells("pauses", "leading coordinator killed"), ["100", ""])
        self.assertEqual(cells("losses", ".* error"), ["20", "20"])
        self.assertEqual(cells("resharding", "Chainring, router", "100 %"), ["2.0", "0.50", "2.0", "3.0"])
        self.assertRegex(read(manual.README), r"lost in failovers +. 0 +. Valkey 7.7.7: 20 +. wins .* 9.9.9")

    def test_a_failover_that_ended_early_is_not_written(self):
        with self.refused("no cluster"):
            self.run_failover(f"{FAILURES}, round 1: no cluster")

    def test_a_loss_against_etcd_reaches_the_readme(self):
        locks = importlib.import_module("locks")
        etcd = locks.Side("etcd 1.2.3", locks.lock_load.ETCD_OWN, lambda: 2)
        others = dict.fromkeys(("p50", "p99", "cpu", "busy", "errors", "grants", "fewest", "most", "longest"), 4000)
        self.patch("lock_load.measure", new=lambda _, port, clients, *rest: {
            "rate": clients * (200 if port == 2 else 100), "overtaking": 1000, **others})
        self.patch("tempfile.tempdir", new=None)
        self.run_bench("locks", "own contended --valkey x --etcd x --port 1", "enter_private_network", "ShippedCluster",
                       "supports_waiting", Peer=PEER, Etcd=etcd, start_peers=[etcd])
        self.assertEqual(cells("contended lock", "Chainring, WAIT"), ["1,600", "4.0", "25 %"])
        self.assertRegex(read(manual.README), r"1,600/s +. etcd 1.2.3: 3,200/s +. loses .* 9.9.9")

    def test_the_log_is_written_in_milliseconds(self):
        self.run_bench("persistence", "--valkey x", "enter_private_network", Peer=PEER,
                       take_turns=[(OURS, None), (PEER.name, None)], send={"rate": 1, "cpu": 2},
                       measure_rewrite={"p99": 5000, "p99.9": 1, "quiet": 1, "seconds": 1})
        self.assertEqual(cells("log", "p99 during .*"), ["5.00", "5.00", "1.00", ""])

    def test_recovery_is_written_with_its_seconds_for_each_gigabyte(self):
        def measure(_peer, _options, megabytes, _evicts):
            event = {"seconds": 7 + megabytes / 100, "cpu": 6, "sent": 5e6, "wait": 2, "errors": 0}
            loads = [{"seconds": seconds, "cpu": 3} for seconds in (4, 6)]
            return importlib.import_module("recovery").Trial(f"{megabytes} MB", megabytes, loads, {"restart": [event]})
        self.patch("recovery.measure", new=measure)
        self.run_bench("recovery", "--cache-megabytes 1000", "enter_private_network", "os")
        self.assertEqual(cells("recovery", "500 MB", "restart"), ["12.0", "6.00", "2.00", "0"])
        self.assertIn("| 2.50 (2.00 to 3.00) | 6.00 | 2.00 (2.00 to 2.00) | 1.00 |", self.output.getvalue())
        self.assertIn("| restart | 13.5 | 12.0 | 3.0 | 6.0 |", read(manual.SIZING))

    def test_a_move_of_queues_is_written(self):
        self.run_bench("applications_move", "", "enter_namespaces", "Bench", measure=list("abcdefghij"))
        self.assertEqual(cells("moving a queue", "a"), list("cdef"))

    def test_a_switch_of_sharding_is_printed(self):
        self.run_bench("move_keys", "", "enter_private_network", write=False, measure=[list("abcdefghi")])
        self.assertIn("| a | b | c | d | e | f | g | h | i |", self.output.getvalue())

    def run_speed(self, write):
        """Returns the names of the sides of each layout."""
        started = []

        def running(sides, *_):
            started.append([side.name for side in sides])
            server = mock.MagicMock(keys=lambda: 0, processes=[mock.Mock(info=lambda _: 1)])
            return contextlib.nullcontext(dict.fromkeys(started[-1], server))

        def alternate(sides, *_):
            return Rounds(6 * [{name: {"rate": 400, "cpu": 1} if name == PEER.name else {"rate": 200, "cpu": 4}
                                for name in sides}])

        self.patch("servers.running", new=running)
        self.patch("speed.alternate", new=alternate)
        self.patch("speed.Replicated", return_value=PEER)
        self.run_bench("speed", "", "enter_private_network", "require_io_uring", "Generator", "prepare", write=write)
        return started

    def test_requests_are_written_after_measuring_only_the_layout_of_host(self):
        self.assertEqual(self.run_speed(write=True), 3 * [[OURS, "the same program", PEER.name]])
        for load in "GET of 64 B", "a lone node, SET into a full cache, .*":
            self.assertEqual(cells("requests", load), ["200", "0.50 (0.50 to 0.50)", "4.00 (4.00 to 4.00)"])
        self.assertRegex(read(manual.README), r"GET of 64 B +. 200/s +. 0.50 times Valkey 7.7.7 +. loses .* 9.9.9")

    def test_the_other_layouts_are_printed(self):
        self.run_speed(write=False)
        self.assertIn("| CPU ratio with sharding and a separate router |", self.output.getvalue())

    def test_applications_are_written_with_and_without_sharding(self):
        applications = importlib.import_module("applications")
        rates = {OURS: 200, applications.SHARDED: 100, PEER.name: 400}
        figures = {name: {"rate": rate, "cpu": 800 / rate, "busy": 1, "delay": 0} for name, rate in rates.items()}
        self.patch("crew.Application.describe", new=lambda application: application.title.format("1"))
        applications.report(types.SimpleNamespace(
            options=applications.command_line().parse_args(["--write"]), programs=rates, round_trip_ms=lambda: 1,
            sides=[applications.Side(name, (), ()) for name in rates],
            measure=lambda *_: applications.Rounds(6 * [figures])), "Chainring 9.9.9")
        self.assertEqual(cells("applications", "Keyv 1", "1"),
                         ["200", "400", "0.50 (0.50 to 0.50)", "0.25 (0.25 to 0.25)"])
        self.assertIn("| 10.0 | 5.00 | 0.25 (0.25 to 0.25) | 4.00 (4.00 to 4.00) | 20.0 |", self.output.getvalue())

    def test_applications_on_more_hosts_are_written_as_ratios_to_three(self):
        applications = importlib.import_module("applications")
        figures = {f"{nodes} hosts": {"rate": 3000 / nodes, "cpu": 100 * nodes} for nodes in (3, 4, 12)}
        bench = self.patch("applications_grown.Bench")
        bench.return_value.__enter__ = lambda _: mock.Mock(
            options=bench.call_args.args[0], round_trip_ms=lambda: 2,
            measure=lambda *_: applications.Rounds(6 * [figures]))
        self.patch("applications_grown.Hosts",
                   new=lambda _, nodes: mock.Mock(side=lambda: applications.Side(f"{nodes} hosts", (), ())))
        self.patch("crew.Application.describe", new=lambda application: application.title.format("1"))
        self.run_bench("applications_grown", "", "enter_namespaces", idle_shares={"3 hosts": 0.1, "12 hosts": 0.2})
        self.assertEqual(list(map(manual.figure, cells("grown", "Keyv 1"))), ["4.00", "4.00", "2.00"])

    def test_pipelines_are_written(self):
        self.patch("pipe.Bench.clients_at")
        self.patch("servers.running")
        rounds = mock.MagicMock(median=lambda *_: 7, ratio=lambda *_: "1.00")
        self.run_bench("pipe", "", "enter_namespaces", "apart", Network=mock.Mock(hosts=range(9)), alternate=rounds)
        self.assertEqual(cells("pipelines", "those GETs a second"), ["7.00", "7.00", "1.00"])

    def test_counts_are_printed(self):
        self.patch("servers.chosen_peers", return_value=[])
        side = self.patch("count.Processes").return_value.__enter__.return_value
        side.count.side_effect = [[(("get", f"{nodes} nodes"), nodes)] for nodes in (3, 6)]
        self.run_bench("count", "get --nodes 3 --nodes 6 --only packets", "enter_private_network", write=False)
        self.assertIn("| get | 6 nodes | 6.00 |", self.output.getvalue())

    def test_the_tables_of_a_full_cache_are_written(self):
        costs = importlib.import_module("cache_costs")
        results = {"full_cache": costs.FullCache([0], 1, 3 * costs.MB, 4 * costs.MB), "resident_with": 2 * costs.MB,
                   "cpu_of_sets": [[1, 3], [4, 4]], "beside_kept": costs.BesideKept(60, 1, 0), "hit_percent": 61,
                   "Client": mock.DEFAULT, "Chainring.start": mock.DEFAULT}
        for name, result in results.items():
            self.patch(f"cache_costs.{name}", return_value=result)
        self.enterContext(mock.patch.object(PEER, "start", create=True))
        self.patch("real_values.by_kind", return_value={"json": [b"{}"]})
        self.run_bench("cache", "resident bytes copies cpu kept summary --cache-mb 1", "enter_private_network",
                       resident_row=list("abcdefgh"), bytes_per_key=(80, 70))
        self.assertEqual(cells("resident", "a"), list("bcdefgh"))
        for printed in "| 3 | 2 | 1.50 (2.00) |", "| 300 | 2.00 | 4.00 |", "| 61.0 % | -1.0 |":
            self.assertIn(printed, self.output.getvalue())
        self.assertRegex(read(manual.README), r"4.00 MB +. Valkey 7.7.7: 2.00 MB +. loses .* 9.9.9")


if __name__ == "__main__":
    unittest.main()
