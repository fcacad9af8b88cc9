"""What the page costs: the router and the leader for ten open pages, and the browser for 200 members."""

import statistics
import time

from browser import Browser, fetch, url_of
from shipped import ShippedCluster, enter_private_network
from large_cluster import LargeCluster
from machine import cpu_nanoseconds, describe

ROUNDS = 3
SECONDS = 5


def percent_of_a_core(cluster, names, pages):
    """The pages ask evenly spread, so that they share as few answers as possible."""
    def used():
        return [cpu_nanoseconds(cluster.pid(name)) for name in names]

    before, began = used(), time.monotonic()
    for i in range(SECONDS * 10):
        if i % 10 < pages:
            fetch(url_of(cluster) + "status.json?compact")
        time.sleep(max(0, began + (i + 1) / 10 - time.monotonic()))
    return [(end - begin) / 1e7 / SECONDS for begin, end in zip(before, used())]


def browser_ms_a_second(page):
    def used():
        return {one["name"]: one["value"] for one in page.execute_cdp_cmd("Performance.getMetrics", {})["metrics"]}

    before = used()
    time.sleep(SECONDS)
    after = used()
    return [(after[name] - before[name]) * 1000 / SECONDS for name in ("TaskDuration", "ProcessTime")]


def medians(rounds):
    return [f"{statistics.median(column):.2f}" for column in zip(*rounds)]


def main():
    enter_private_network()
    print(describe())
    with ShippedCluster() as cluster:
        names = ("r1", cluster.status()["leader"])
        rounds = [percent_of_a_core(cluster, names, 0) + percent_of_a_core(cluster, names, 10) for _ in range(ROUNDS)]
        print("% of a core, router and leader: idle {} and {}, with ten pages {} and {}".format(*medians(rounds)))
        large = LargeCluster(url_of(cluster))
    with large, Browser() as page:
        page.open(large.url)
        page.execute_cdp_cmd("Performance.enable", {})
        rounds = [[] for _ in range(ROUNDS)]
        for figures in rounds:
            for large.changes in (False, True):
                figures += browser_ms_a_second(page)
        print("200 members, ms a second, main thread and its whole process: {} and {}; "
              "while the ring changes {} and {}".format(*medians(rounds)))


if __name__ == "__main__":
    main()
