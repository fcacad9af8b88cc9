"""The page in a real browser, on real clusters."""

import itertools
import os
import signal
import subprocess
import unittest

from selenium.webdriver.common.keys import Keys

from browser import Browser, Traffic, fetch, fetch_json, url_of, use_as_cache
from harness import BINARY, Cluster, wait_for
from large_cluster import DEAD, NAMES, LargeCluster

TOLD_WITHIN = 2  # seconds

# Texts that leave the window or their cell, are tiny, or have less contrast than WCAG's 4.5.
UNREADABLE = """
const light = colour => colour.match(/[\\d.]+/g).slice(0, 3).reduce((sum, part, i) =>
  sum + [.2126, .7152, .0722][i] * ((part / 255 + .055) / 1.055) ** 2.4, .05);
const ground = it => {
  const colour = getComputedStyle(it).backgroundColor;
  return colour.startsWith('rgba') ? ground(it.parentElement) : colour;
};
return [...document.body.querySelectorAll('*')].filter(it => {
  if (it.closest('svg') || !it.checkVisibility() || ![...it.childNodes].some(node => node.data?.trim())) return false;
  const style = getComputedStyle(it), contrast = light(style.color) / light(ground(it));
  const edge = Math.min(innerWidth, it.closest('td, th, section, body').getBoundingClientRect().right);
  return it.getBoundingClientRect().right > edge + 1 || parseFloat(style.fontSize) < 13 ||
    Math.max(contrast, 1 / contrast) < 4.5;
}).map(it => it.outerHTML);
"""


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.page = cls.enterClassContext(Browser())

    def tearDown(self):
        self.page.get("about:blank")
        self.page.errors()  # about the cluster that has ended

    def told(self, selector, text, seconds=TOLD_WITHIN):
        self.page.expect(selector, text, seconds)
        grounds = set()
        for width, scheme in itertools.product((360, 1600), ("dark", "light")):
            self.page.look(width, scheme)
            self.page.expect(selector, text, seconds)
            self.assertEqual(self.page.execute_script(UNREADABLE), [], (width, scheme))
            grounds.add(self.page.find("body").value_of_css_property("background-color"))
        self.assertEqual(len(grounds), 2)
        self.assertEqual(self.page.errors(), [])

    def test_what_happens_is_told_within_two_seconds(self):
        page = self.page
        # A node that lost its lease beside the browser would need minutes to get its copies back at this rate. The
        # killed node is replaced at once all the same, because `up` reports its exit.
        options = ("--no-restart", "--copy-rate", "20kb", "--lease-ms", 2000)
        with Cluster(*options) as cluster, cluster.client() as client:
            self.assertIn("dashboard: " + url_of(cluster), cluster.lines)
            page.open(url_of(cluster))
            self.told("#verdict", "All keys are served, with 3 copies", 30)
            client.pipeline([("SET", f"private:{i}", "v" * 4000) for i in range(400)])
            with Traffic(cluster, keys=4000, batch=20):
                self.told("#facts", "1 held 2 clients wait for one")
                page.expect("#facts", "reads take")
                page.expect("#hot", "of work/s")
                wait_for("all figures", lambda: "–" not in page.text("#charts"))
                self.assertNotIn(b"shop", fetch(url_of(cluster) + "status.json"))

            os.kill(cluster.pid("n2"), signal.SIGKILL)
            self.told("#problems", "n2 does not answer. Next: start it again")
            self.assertIn("16,384 short of copies", page.text("#slots"))
            self.assertIn("absent", page.text("#nodes tbody tr:nth-child(2)"))
            self.assertGreater(page.count("#arcs .missing"), 0)

            client.call("RING", "REMOVE", "n2")
            page.expect("#problems", "2 nodes cannot hold 3 copies")
            subprocess.run([BINARY, "reshard", "add", "--no-wait", "--dir", cluster.directory], check=True, timeout=60)
            self.told("#reshard", "Resharding: add n4")
            self.assertIn("n4 has registered", page.text("#events"))
            self.told("#slots", "moving")
            self.assertEqual(page.count("#arcs .moving"), 1)
            client.call("CONFIG", "SET", "copy-rate", "150kb")
            page.expect("#reshard", "copied · about ")
            client.call("CONFIG", "SET", "copy-rate", 0)
            wait_for("the slots to move", lambda: cluster.status()["reshard"]["state"] == "idle", every=0.2)
            self.told("#events", "Resharded: add n4")
            self.told("#verdict", "All keys are served, with 3 copies", 30)
            wait_for("the end of all moves", lambda: page.count("#arcs .missing, #arcs .moving") == 0)
            last = cluster.status()["ranges"][-1]
            page.find("#slot").send_keys(Keys.END, str(last["first"]))
            page.expect("#chain", "is at " + " → ".join(last["chain"]))

            client.call("CONFIG", "SET", "maxmemory", "16mb")
            names = itertools.count()

            def is_refused():
                return client.pipeline([("SET", next(names), "v" * 100000)]) != ["OK"]

            # Writes that are still being acknowledged take memory too, so the first refusal may not last.
            wait_for("a lasting OOM", lambda: all(is_refused() for _ in range(100)), every=0)
            self.told("#problems", "maxmemory is reached at")
            self.assertIn("Memory is full", page.text("#verdict"))

            page.open(url_of(cluster, "c1"))
            os.kill(cluster.pid("r1"), signal.SIGKILL)
            self.told("#problems", "No router is running")

    def test_it_plots_the_hit_ratio_at_other_sizes_once_there_are_enough_reads(self):
        options = ("--lease-ms", 2000, "--maxmemory", "8m", "--maxmemory-policy", "allkeys-lru")
        with Cluster(*options) as cluster, cluster.client() as client:
            self.page.open(url_of(cluster))
            self.told("#sizes", "too few reads", 30)
            self.assertEqual(self.page.count("#sizes svg"), 0)
            use_as_cache(client, 10_000)
            self.told("#sizes", "with half the memory", 30)
            self.assertEqual((self.page.count("#sizes svg"), self.page.count("#sizes li")), (1, 7))
            self.assertEqual(self.page.execute_script(UNREADABLE), [])

    def test_it_suggests_a_rule_without_a_key_or_a_warning(self):
        with Cluster("--lease-ms", 2000, "--nodes", 4) as cluster, cluster.client() as client:
            client.pipeline([("EVAL", "return 1", 2, f"shop:private{i}:a", f"shop:private{i}:b") for i in range(1100)])
            self.page.open(url_of(cluster))
            self.told("#problems", "run chainring top, which shows the keys", 30)
            self.assertIn("All keys are served, with 3 copies", self.page.text("#verdict"))
            self.assertNotIn(b"private", fetch(url_of(cluster) + "status.json"))

    def test_each_process_has_it_and_it_outlasts_the_leader_and_its_process(self):
        page = self.page
        with Cluster("--nodes", 1, "--copies", 1, "--lease-ms", 2000) as cluster:
            status = cluster.status()
            for name in cluster.endpoints():
                self.assertLess(len(fetch(url_of(cluster, name))), 60000)
                served = fetch_json(url_of(cluster, name) + "status.json")
                self.assertEqual(served.pop("process")["name"], name)
                self.assertEqual((served.keys(), served["ranges"]), (status.keys(), status["ranges"]))
            page.open(url_of(cluster))
            for names, verdict in ((("c1", "c2", "c3"), "No leading coordinator"), (("r1",), "does not answer")):
                pids = [cluster.pid(name) for name in names]
                try:
                    for pid in pids:
                        os.kill(pid, signal.SIGSTOP)
                    page.expect("#verdict", verdict)
                    self.assertIn("The data below is from", page.text("#problems"))
                finally:
                    for pid in pids:
                        os.kill(pid, signal.SIGKILL)  # `up` starts them again
                page.expect("#verdict", "All keys are served, with 1 copy")
            self.assertEqual([error for error in page.errors() if "net::ERR_" not in error], [])
            page.open(url_of(cluster, "n1"))
            with cluster.client() as client:
                client.call("RING", "SHUTDOWN")
            page.expect("#verdict", "The cluster has shut down gracefully")
            self.assertNotIn("moving", page.text("#slots"))

    def test_it_tells_of_append_only_logs(self):
        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1, "--lease-ms", 2000, "--appendonly", "yes") \
                as cluster, LargeCluster(url_of(cluster)) as large:
            self.page.open(url_of(cluster))
            self.told("#nodes", "log counts", 60)
            large.status["members"][DEAD].update(state="up", lease_ms=400)
            large.status["members"][0].update(log="behind", log_trouble="<b>no space</b>")
            large.status.update(
                problems=[{"kind": "all_logs_behind", "what": "stuck", "next": "run chainring serve-older --gone n3"}],
                log_wait={"logs": [{"node": "n1", "ends_at_ms": 86400000, "text": "it was behind"}]},
                went_back={"version": 9, "moment_ms": 1000, "slots": 7})
            self.page.open(large.url)
            self.told("#verdict", "The logs are behind", 30)
            self.assertEqual(self.page.text("#problems code"), "chainring serve-older --gone n3")
            self.assertRegex(self.page.text("#problems"), r"n1 ends at 1970-01-02 00:00:00\sUTC: it was behind")
            self.assertIn("log is behind: <b>no space</b>", self.page.text("#nodes"))
            self.assertRegex(self.page.text("#facts"), r"1970-01-01 00:00:01\sUTC")
            large.status.update(problems=[{"kind": "of_a_later_release", "what": "bad", "severity": "critical"}])
            self.told("#verdict", "Data is lost or at risk", 30)

    def test_two_hundred_odd_names_stay_text_and_are_found_by_keyboard(self):
        page = self.page
        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1) as cluster, \
                LargeCluster(url_of(cluster)) as large:
            page.open(large.url)
            self.told("#problems", NAMES[DEAD])
            self.assertIn(NAMES[DEAD], page.text("#nodes tbody tr"))
            for words in ("10 min", "Kept, never evicted", "Saved by compression"):
                self.assertIn(words, page.text("#charts"))
            self.assertEqual((page.count("img"), page.count("script")), (0, 1))
            self.assertLess(page.count("*"), 800)  # `./dev bench page` has the time
            page.find("#filter").send_keys("199</", *[Keys.TAB] * 4)
            drawn = page.text("#charts")
            wait_for("the next status", lambda: page.text("#charts") != drawn)
            page.switch_to.active_element.send_keys(Keys.ENTER)
            self.told("#load-title", "Load of " + NAMES[199])
            self.assertGreater(page.count("#arcs .c9"), 0)
            self.assertEqual(page.count("#arcs .c8"), 0)
            nodes = page.execute_cdp_cmd("Accessibility.getFullAXTree", {})["nodes"]
            roles = ("button", "combobox", "searchbox", "spinbutton", "image", "table", "link")
            spoken = [node for node in nodes if node["role"]["value"] in roles]
            self.assertEqual({node["role"]["value"] for node in spoken}, set(roles))
            self.assertEqual([node for node in spoken if not node["name"]["value"]], [])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
