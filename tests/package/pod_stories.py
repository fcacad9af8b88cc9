"""What Prometheus sees of pods that it finds by service discovery, for alarms_test.py.

A pod that is away has no series, not even `up`. tests/cluster/presence_test.py shows that real processes give the
leader's metrics the values that these stories assume.
"""

INTERVAL = "30s"  # between samples
MINUTES = 36  # what goes wrong begins at minute 5, so it has lasted for more than half an hour at the end
STEPS = 2 * MINUTES + 1
CLUSTER = "shop/cache"
SLOTS = 16384


class Story:
    """A healthy cluster with three pods of each role, and what happens to it. All times are in minutes."""

    def __init__(self, what, *alarms):
        """`alarms` ring at the end, and no other rings at any time."""
        self.what, self.alarms, self.series = what, alarms, {}
        self.leader = ["coordinator-0"] * STEPS
        self.of_leader = {}
        self.absences = []
        for role in ("coordinator", "node", "router"):
            for number in range(3):
                self.add_pod(f"{role}-{number}")
        for number in range(3):
            self.leader_says("voter_up", 1, coordinator=f"coordinator-{number}")
        for name in ("nodes", "nodes_wanted", "routers", "copies"):
            self.leader_says(name, 3)
        self.leader_says("members", 3, state="up")
        self.leader_says("slots", 0, state="short")
        self.leader_says("stopped", 0)
        self.wants_routers(3)

    @staticmethod
    def fill(table, key, value, since, until):
        """`value` is a number, None for no sample, or a function of the minutes that have passed since `since`."""
        values = table.setdefault(key, [None] * STEPS)
        for step in range(int(2 * since), STEPS if until is None else min(STEPS, int(2 * until))):
            values[step] = value(step / 2 - since) if callable(value) else value

    def pod_says(self, pod, name, value, since=0, until=None):
        self.fill(self.series, (name, pod, ()), value, since, until)
        return self

    def leader_says(self, name, value, since=0, until=None, **labels):
        self.fill(self.of_leader, (f"chainring_coordinator_{name}", tuple(labels.items())), value, since, until)
        return self

    def wants_routers(self, number, since=0):
        return self.pod_says(None, "cluster:routers_wanted", number, since)

    def add_pod(self, pod, since=0):
        self.pod_says(pod, "up", 1, since).pod_says(pod, "chainring_ready", 1, since)
        self.pod_says(pod, "chainring_uptime_seconds", lambda minutes: 60 * minutes + (1 if since else 9000), since)
        if pod.startswith("node"):
            self.pod_says(pod, "chainring_node_lease_left_seconds", 2, since)
            self.pod_says(pod, "chainring_node_slots", SLOTS, since)
        if pod.startswith("router"):
            self.pod_says(pod, "chainring_router_slots_served", SLOTS, since)
        return self

    def away(self, pod, since, until=None, is_target=False):
        """The process has no metrics. If its pod is still a target, `up` is 0."""
        self.absences.append((pod, since, until, is_target))
        return self

    def restart(self, pod, at):
        """The target fails for a minute, vanishes, and fails for another minute. The process is back after three."""
        self.away(pod, at, at + 3).away(pod, at, at + 1, is_target=True).away(pod, at + 2, at + 3, is_target=True)
        return self.add_pod(pod, at + 3)

    def elect(self, pod, since):
        self.leader[2 * since:] = [pod] * (STEPS - 2 * since)
        return self

    def lose_node(self, pod):
        self.away(pod, 5).leader_says("node_missing", 1, 5, node=pod).leader_says("members", 2, 5, state="up")
        return self.leader_says("slots", SLOTS, 5, state="short").leader_says("nodes", 2, 6)

    def lose_all(self, since):
        for pod in {pod for _, pod, _ in self.series if pod}:
            self.away(pod, since)
        return self

    def input_series(self):
        series = {key: list(values) for key, values in self.series.items()}
        for pod in (f"coordinator-{number}" for number in range(3)):
            series["chainring_coordinator_leads", pod, ()] = [int(leader == pod) for leader in self.leader]
            for (name, labels), values in self.of_leader.items():
                series[name, pod, labels] = [value if leader == pod else None
                                             for value, leader in zip(values, self.leader)]
        for pod, since, until, is_target in self.absences:
            for key in [key for key in series if key[1] == pod]:
                self.fill(series, key, 0 if is_target and key[0] == "up" else None, since, until)
        for (name, pod, labels), values in series.items():
            target = {"job": f"chainring-{pod.split('-')[0]}", "instance": pod, "pod": pod} if pod else {}
            text = ",".join(f'{key}="{value}"' for key, value in {"cluster": CLUSTER, **target, **dict(labels)}.items())
            if any(value is not None for value in values):
                yield {"series": f"{name}{{{text}}}",
                       "values": " ".join("stale" if value is None else str(value) for value in values)}

    def promtool_test(self):
        firing = 'ALERTS{alertstate="firing"}'
        expected = [{"labels": f'{{alertname="{alarm}"}}', "value": 1} for alarm in self.alarms]
        return {"interval": INTERVAL, "input_series": list(self.input_series()),
                "promql_expr_test": [{"expr": f"count by (alertname) ({alerts}) > bool 0  # {self.what}",
                                      "eval_time": f"{MINUTES}m", "exp_samples": expected}
                                     for alerts in (firing, f"count_over_time({firing}[{MINUTES}m])")]}


def failures():
    yield (Story("the leader's pod is gone", "ChainringCoordinatorMissing").away("coordinator-0", 5)
           .elect("coordinator-1", 5).leader_says("voter_up", 0, 5, coordinator="coordinator-0"))
    yield Story("a node's pod is gone", "ChainringNodeMissing").lose_node("node-1")
    yield Story("a router's pod is gone", "ChainringTooFewRouters").away("router-2", 5).leader_says("routers", 2, 5)
    yield (Story("all routers are gone", "ChainringNoRouter", "ChainringTooFewRouters")
           .away("router-0", 5).away("router-1", 5).away("router-2", 5).leader_says("routers", 0, 5))
    yield Story("all pods are gone", "ChainringClusterVanished", "ChainringNotWatched").lose_all(5)
    yield (Story("the namespace is gone", "ChainringClusterVanished", "ChainringNotWatched").lose_all(5)
           .wants_routers(None, 5))
    yield Story("no pod has ever run", "ChainringClusterVanished", "ChainringNotWatched").lose_all(0)
    yield Story("a new node stays pending", "ChainringTooFewNodes").leader_says("nodes_wanted", 4, 5)
    yield Story("a pod cannot be scraped", "ChainringPodDown").away("node-0", 5, is_target=True)
    yield (Story("a router misses slots", "ChainringRouterNotServing")
           .pod_says("router-0", "chainring_router_slots_served", 9, 5))
    yield (Story("a node has no room for its copies", "ChainringNotReady", "ChainringCopiesMissing")
           .pod_says("node-2", "chainring_ready", 0, 5).leader_says("slots", 100, 5, state="short"))
    yield (Story("a node is killed every five minutes", "ChainringPodRestarting")
           .pod_says("node-2", "chainring_uptime_seconds", lambda minutes: 60 * (minutes % 5), 5))


def rolling_restart():
    story = Story("all roles are restarted, and the nodes copy for long")
    for number, at in ((2, 2), (1, 6), (0, 10)):
        pod = f"coordinator-{number}"
        story.restart(pod, at).leader_says("voter_up", 0, at, at + 3, coordinator=pod)
        story.away(f"router-{number}", at + 3).away(f"router-{number}", at + 2, at + 3, is_target=True)
        new = f"router-new{number}"
        story.add_pod(new, at + 1).away(new, at, at + 1, is_target=True)
        story.pod_says(new, "chainring_router_slots_served", 0, at + 1, at + 2)
    story.elect("coordinator-1", 10)
    for pod, at, copying in (("node-2", 2, 18), ("node-1", 23, 4), ("node-0", 30, 2)):
        back, done = at + 3, at + 3 + copying
        story.restart(pod, at).pod_says(pod, "chainring_ready", 0, back, done)
        story.leader_says("node_missing", 1, at, back, node=pod).leader_says("nodes", 2, at + 1, back)
        story.leader_says("members", 2, at, back, state="up").leader_says("slots", SLOTS, at, back, state="short")
        story.leader_says("slots", lambda minutes, all_=copying: int(SLOTS * (1 - minutes / all_)), back, done,
                          state="short")
    return story


def planned_changes():
    yield rolling_restart()
    yield (Story("nodes and routers are scaled down").add_pod("node-3").leader_says("nodes", 4, 0, 5)
           .leader_says("nodes_wanted", 4, 0, 5).pod_says("node-3", "chainring_node_slots", 0, 8).away("node-3", 10)
           .wants_routers(2, 6).away("router-2", 5).leader_says("routers", 2, 5))
    yield (Story("a node is added, and copies for long").leader_says("nodes_wanted", 4, 5).add_pod("node-3", 8)
           .leader_says("nodes", 4, 8).pod_says("node-3", "chainring_ready", 0, 8)
           .leader_says("reshard_slots", lambda minutes: 12000 - 100 * minutes, 8, state="left"))
    yield (Story("an operator removes a node, and its pod goes").leader_says("nodes", 2, 5)
           .leader_says("nodes_wanted", 2, 5).leader_says("members", 2, 5, state="up")
           .leader_says("slots", SLOTS, 5, state="short").away("node-1", 8))
    yield Story("the pods are deleted after RING SHUTDOWN").leader_says("stopped", 1, 5).lose_all(5.5)
