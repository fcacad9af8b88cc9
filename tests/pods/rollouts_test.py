"""The life of a release under writing clients: restarts, scaling, a new installation, an upgrade and a restore.

containers/chart_pods_test.py plays the same scenes with the chart's own manifests.

[writes-stay] [ready-with-copies] [ready-coordinator] [join-together] [count-removes] [orderly-stop] [stop-in-time]
[backup-kept]
"""

import os

import release
import side_by_side
from harness import RedisError
from scene import COPY_BYTES, HELD_LOCK, Scene

# When the whole cluster stops, routers hold their clients' requests for as long as they may drain.
WITH_OUTAGE = release.Values(routers_drain_ms=500)


class Restart(Scene):
    short_grace_seconds = 2

    def restart_everything(self):
        """Returns the pods that were replaced."""
        old = self.cluster.pods()
        self.start_writers()
        self.cluster.restart()
        self.cluster.wait_for_rollout()
        self.assert_nobody_has_noticed()
        self.assertTrue(all(pod.gone for pod in old))
        return old

    def test_all_roles_roll_at_the_same_time(self):
        self.install()
        old = self.restart_everything()
        self.assert_ended_in_time(old)
        self.assertTrue(all(len(writer.routers) > 1 for writer in self.writers))

    def test_copying_takes_longer_than_the_grace_period(self):
        grace = self.short_grace_seconds
        self.install(grace_seconds=grace, copy_rate=COPY_BYTES // (2 * grace))
        self.restart_everything()
        for node in self.nodes:
            copying = [moment for moment, _, text in node.answers if text.startswith("this node lacks")]
            self.assertTrue(copying, f"{node.name} was never unready for lack of its copies")
            self.assertGreater(node.ready_at - copying[0], grace, node.name)


class Scaling(Scene):
    def scale_up(self):
        self.upgrade(nodes=5, wanted_nodes=None)
        self.wait_for_ring_of(5)

    def wait_for_ring_of(self, count):
        self.command("wait", "--nodes", count, "--timeout", 120)
        holders = {member["name"] for member in self.status()["members"] if member.get("slots")}
        self.assertEqual(holders, {self.node(ordinal).name for ordinal in range(count)})
        self.cluster.wait_for_rollout()

    def test_from_three_to_five_and_back_and_up_again(self):
        self.install()
        first = self.cluster.pods()
        self.start_writers()

        self.scale_up()
        logs = "".join(pod.log() for pod in self.cluster.pods(self.cluster.release.coordinators))
        self.assertRegex(logs, f"adding node {self.node(3).name} .*\n.*adding node {self.node(4).name} ", "in one step")

        self.upgrade(wanted_nodes=3)
        self.wait_for_ring_of(3)
        removed = [self.node(3), self.node(4)]
        self.upgrade(nodes=3, wanted_nodes=None)
        self.cluster.wait_for_rollout()
        self.assert_ended_in_time(removed)
        self.assertEqual(self.status()["slots"].get("short", 0), 0)

        self.scale_up()
        self.assert_nobody_has_noticed()
        self.assertEqual([pod.name for pod in first if pod.terminating], [], "scaling restarts no pod")


class Reinstall(Scene):
    values = WITH_OUTAGE
    # The node has to end its copying by itself. A busy machine may then need longer than planned for the save.
    short_grace_seconds, kill_delay_seconds = 3, 30

    def reinstall(self, **changes):
        """Returns the pods that were deleted."""
        old = self.cluster.pods()
        self.cluster.uninstall()
        self.cluster.wait_for_rollout()
        self.upgrade(**changes)
        self.cluster.wait_for_rollout()
        self.assert_nothing_is_lost()
        self.assert_no_pod_crashed()
        return old

    def test_the_volumes_bring_everything_back(self):
        self.install()
        self.start_writers()
        self.assert_ended_in_time(self.reinstall())

    def test_the_node_with_the_last_copy_saves_before_it_is_killed(self):
        self.cluster.kill_delay_seconds = self.kill_delay_seconds
        self.install(grace_seconds=self.short_grace_seconds, copy_rate=COPY_BYTES // 600)
        self.start_writers()
        last, others = self.node(0), [self.node(1), self.node(2)]
        self.cluster.delete(others)
        self.cluster.wait("two empty nodes", lambda: all(pod.gone for pod in others) and self.are_copying(1, 2))

        self.cluster.delete([last])
        self.cluster.wait("the last copy to end", lambda: last.gone)
        self.assert_ended_in_time([last])
        self.assertRegex(last.log(), r"(?s)handing the slots over.*saved \d+ slots")
        self.reinstall(copy_rate=0)

    def are_copying(self, *ordinals):
        nodes = [self.node(ordinal) for ordinal in ordinals]
        return (all(node and node.address and node.ask("/healthz")[0] == 200 for node in nodes)
                and self.status()["reshard"].get("copying"))


class DefaultLog(Scene):
    """[log-by-default]"""

    def logs(self):
        return {one.get("log") for one in self.status()["members"] if one.get("slots")}

    def test_a_new_release_keeps_its_keys_when_all_pods_are_killed(self):
        self.install(appendonly=None)
        self.assertEqual(self.logs(), {"counts"})
        self.wait_until_the_keys_are_in_the_logs()
        old = self.cluster.pods(self.cluster.release.coordinators) + self.nodes
        self.cluster.lose(old)
        self.cluster.wait("the pods to end", lambda: all(pod.gone for pod in old))
        self.cluster.pending.clear()
        self.cluster.wait_for_rollout()
        self.assert_nothing_is_lost()

    def test_an_upgrade_to_the_default_switches_no_log_on(self):
        self.install(appendonly=False)
        self.upgrade(appendonly=None)
        self.cluster.wait_for_rollout()
        self.assertEqual(self.logs(), {None})
        self.assertIn("keys_without_log", [one["kind"] for one in self.status()["warnings"]])
        self.assert_nothing_is_lost()


class Upgrade(Scene):
    """The steps are those of docs/operations/kubernetes.md."""

    values = WITH_OUTAGE

    def test_to_another_wire_version(self):
        self.add_incompatible_image("next")
        self.install()
        self.start_writers()
        old = self.cluster.pods()

        self.upgrade(image="next", on_delete=True)
        self.cluster.wait("the old coordinators to refuse a new router", self.is_a_new_router_refused)
        self.wait_for_writes()
        self.assert_no_client_saw_an_error()
        self.assertEqual([pod.name for pod in old if pod.terminating], [])

        self.replace_all_pods()
        self.assert_ended_in_time(old)

    def replace_all_pods(self):
        """The steps after `helm upgrade` with updateStrategy=OnDelete."""
        self.assertEqual(self.command("ask", "RING", "SHUTDOWN"), "OK\n")
        self.cluster.delete(self.cluster.pods())
        self.cluster.wait_for_rollout()
        self.command("wait", "--timeout", 120)

        self.upgrade(on_delete=False)
        for workload in self.cluster.release.workloads:
            self.assertTrue(all(pod.template == workload.template for pod in self.cluster.pods(workload)),
                            "the last step restarts no pod")
        self.assert_nothing_is_lost()
        self.assert_no_pod_crashed()
        self.assertEqual({pod.template.image for pod in self.cluster.pods()}, {"next"})

    def is_a_new_router_refused(self):
        return any("peer refused" in pod.log() for pod in self.routers if pod.template.image == "next")


class Restore(Scene):
    """The steps are those of docs/operations/kubernetes.md."""

    values = WITH_OUTAGE

    def back_up(self):
        """Runs the job, and returns the new backup's name without its suffix."""
        job = self.cluster.start_tool("backup-job")
        self.cluster.wait("the backup", lambda: job.gone)
        self.assertEqual(job.exit_status, 0, job.log())
        return max(self.cluster.claim(release.BACKUP).glob("backup-*.rdb")).stem

    def test_a_backup_outlasts_all_other_volumes_and_the_backups_of_the_empty_cluster(self):
        self.install(backups=1)
        volume = self.cluster.claim(release.BACKUP)
        for old in ("backup-20200101T000000Z.rdb", "backup-20200101T000000Z.acl", "chainring-export-1.part", "my.rdb"):
            (volume / old).touch()
            os.utime(volume / old, (0, 0))
        with self.client() as client:
            client.call("ACL", "SETUSER", "shop", "on", ">password of the shop", "~*", "+@read")
            self.assertRaisesRegex(RedisError, "dbfilename is none", client.call, "SAVE")
        good = self.back_up()
        self.assertCountEqual(os.listdir(volume), [f"{good}.rdb", f"{good}.acl", "latest.rdb", "my.rdb"])

        self.cluster.uninstall()
        self.cluster.delete_claims(self.cluster.history)
        self.upgrade(routers_save=True)
        self.cluster.wait_for_rollout()
        self.assertNotEqual(self.back_up(), good)

        pod = self.cluster.start_tool("backup")
        self.cluster.wait("the pod with the backups", lambda: pod.ready)
        self.command("import", "--flush", f"/backups/{good}.rdb", pod=pod)
        self.command("users", "load", "--yes", f"/backups/{good}.acl", pod=pod)
        with self.client() as client:
            old_token, self.token = self.token, client.call("LOCK", "TOKEN", *HELD_LOCK)
            self.assertGreater(self.token, old_token)
            self.assertEqual(client.call("SAVE"), "OK")
            self.assertEqual(client.call("AUTH", "shop", "password of the shop"), "OK")
        self.assertIn("dump.rdb", os.listdir(volume))
        self.assert_nothing_is_lost()


if __name__ == "__main__":
    side_by_side.main()
