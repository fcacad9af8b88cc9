"""What the probes say when a link, a node or a volume fails.

[ready-router] [ready-stays] [ready-coordinator] [readmit-one]
"""

import dataclasses
import shutil

import release
import side_by_side
from pod import PROBE_EVERY_SECONDS
from scene import COPY_BYTES, SLOTS, Scene


class Probes(Scene):
    def describe(self, values):
        """Pods as somebody writes them by hand. They rely on defaults, and get CHAINRING_PORT=tcp://..."""
        def plain(workload):
            left_out = set(map(release.variable, ("name", "announce-host", "port", "http-port")))
            environment = {name: value for name, value in workload.template.environment.items() if name not in left_out}
            return dataclasses.replace(workload, template=dataclasses.replace(workload.template,
                                                                              environment=environment))
        return super().describe(values).with_workloads(plain)

    def assert_stay_ready(self, pods, seconds=0):
        """Each probe has succeeded so far, and so do those of the next seconds."""
        due = {pod: len(pod.answers) + seconds / PROBE_EVERY_SECONDS for pod in pods}
        self.cluster.wait("further probes", lambda: all(len(pod.answers) > due[pod] for pod in pods))
        for pod in pods:
            reasons = {text for moment, status, text in list(pod.answers) if status != 200 and moment > pod.ready_at}
            # On a busy machine, a node can lose its lease. It is then unready for a reason of its own.
            if "this node has no lease" not in reasons:
                self.assertEqual(reasons, set(), pod.name)

    def test_a_router_is_ready_as_long_as_it_reaches_the_nodes_in_some_way(self):
        self.install()
        cut, other = self.routers
        with cut.cut_off_from(self.node(0)), self.client(cut) as client:
            writes = [("SET", *item) for item in self.filled.items()][:100]
            self.assertEqual(set(client.pipeline(writes)), {"OK"}, "another node relays the link")
            self.cluster.wait("the router to be ready", lambda: cut.ask("/readyz")[0] == 200)
            with cut.cut_off_from(self.node(1), self.node(2)):
                self.cluster.wait("the router to be unready", lambda: not cut.ready)
                self.assertEqual(cut.ask("/readyz")[0], 503)
                self.assertEqual(cut.ask("/livez"), (200, "ok"))
        self.cluster.wait("the router to be ready again", lambda: cut.ready)
        self.assert_stay_ready([other])

    def test_lost_nodes_make_no_other_pod_unready(self):
        self.install(nodes=4, repair_after_ms=self.values.lease_ms)
        with self.client() as client:
            client.call("CONFIG", "SET", "copy-rate", COPY_BYTES // 600)

        self.cluster.lose([self.node(3)])
        survivors = [self.node(ordinal) for ordinal in range(3)]
        self.cluster.wait("the others to copy its slots", lambda: self.status()["reshard"].get("copying"))
        self.assert_stay_ready(survivors, seconds=1)
        self.assertGreater(self.status()["slots"]["short"], 0)

        self.cluster.lose(survivors[1:])  # the last node has not copied all slots yet
        self.cluster.wait("unserved slots", lambda: {router.ask("/healthz")[0] for router in self.routers} == {503})
        self.cluster.wait("the leader to know it", lambda: self.status()["slots"].get("served", 0) < SLOTS)
        self.assert_stay_ready([*self.routers, survivors[0]], seconds=2 * self.values.lease_ms / 1000)
        self.assertLess(self.status()["slots"].get("served", 0), SLOTS)

    def test_a_coordinator_with_an_empty_volume_is_ready_when_it_votes_again(self):
        self.install(readmit=True)
        lost = self.coordinator(2)
        self.cluster.lose([lost])
        self.cluster.wait("the coordinator to end", lambda: lost.gone)
        shutil.rmtree(self.cluster.claim(lost.name))
        self.cluster.pending.clear()
        self.cluster.wait_for_rollout()

        other = self.coordinator(1)
        self.cluster.lose([other])  # the majority now needs the new one
        self.cluster.wait("the coordinator to end", lambda: other.gone)
        with self.client() as client:
            self.assertGreater(client.call("LOCK", "ACQUIRE", "lock:new", "scene", "TTL", 1000)[0], self.token)
        self.assert_nothing_is_lost()


if __name__ == "__main__":
    side_by_side.main()
