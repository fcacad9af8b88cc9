"""The actions of `./dev torture --operator`. Each one takes only the steps that docs/operations/ describes.

An action gets the Operator of operations.py, whose cluster is healthy. The caller waits until it is healthy again.
"""

import os
import re
import shutil

from contents import BATCH, QUEUES, RULE, call_all
from harness import Client

OVERWRITE_SECONDS = 12  # Clients need at least this long to overwrite all data once.
CRASHES_IN_A_ROW = 6


def stop_and_start(run, *groups):
    for group in groups:
        run.stop(group)
    if saved := run.files("*.rdb"):
        run.violate(f"the stop wrote {len(saved)} files beside the logs, such as {saved[0].name}")
    run.start(run.everybody())


def shutdown(run):
    run.call("RING", "SHUTDOWN")
    stop_and_start(run, run.everybody())


def sigterm(run):
    stop_and_start(run, run.everybody())


def coordinators_first(run):
    stop_and_start(run, run.coordinators, [*run.nodes, *run.separate_routers])


def abandoned_shutdown(run):
    run.call("RING", "SHUTDOWN")


def rolling_restart(run):
    leader_last = sorted(run.coordinators, key=lambda one: one.name == run.healthy["leader"])
    for member in (*run.nodes, *leader_last, *run.separate_routers):
        run.stop([member])
        run.start([member])
        run.wait_until_healthy()


def crash_one(run):
    member = run.random.choice([*run.nodes, run.random.choice(run.coordinators)])
    run.kill([member])
    run.start([member])


def crash(run):
    run.wait_until_durable()
    run.crash_and_start()


def crashes_in_start(run):
    crash(run)
    for _ in range(run.random.randint(1, 3)):
        run.wait_for_status("the start", lambda status: status["stop"]["state"] == "loading" or run.serves(status),
                            every=0.01)
        run.stopping.wait(run.random.uniform(0, 0.3))  # This chooses the moment of the next crash.
        run.crash_and_start()


def crashes_in_repair(run):
    crash(run)
    for _ in range(CRASHES_IN_A_ROW):
        run.wait_for_status("all slots", run.serves)
        run.stopping.wait(run.random.uniform(1, 4))  # The new copies need five seconds to join their chains.
        run.crash_and_start()


def rule_and_crash(run):
    """A rule can only change while no key matches it, so the queues are renamed for that time."""
    def rename(old, new):
        with run.client() as client:
            present = [queue for queue in QUEUES if client.call("EXISTS", old + queue)]
            call_all(client, [("RENAMENX", old + queue, new + queue) for queue in present])
    run.wait_until_durable()
    rename("", "aside-")
    run.call("RING", "RULES", "REMOVE" if RULE in run.contents.listings["rules"] else "ADD", RULE)
    run.change(run.contents.note, "rules")
    rename("aside-", "")
    run.crash_and_start()
    run.wait_until_healthy()
    rename("aside-", "")


def reshard(run):
    """Removes a node, or adds the removed one again with its old directory."""
    node = next((node for node in run.cluster.role("node") if node not in run.nodes), None)
    if node:
        run.nodes.append(node)
        run.size_disks()
        run.start([node])
        run.wait_for_status(f"{node.name} to register", lambda status: set(run.workers([node])) <= {
            one["name"] for one in status["members"] if run.is_current(one)})
        run.command("reshard", "add", node.name)
    else:
        node = run.random.choice([node for node in run.nodes if node.inner is not run.router])
        run.nodes.remove(node)
        run.size_disks()
        run.command("reshard", "remove", node.name)
        run.stop([node])


def workers(run):
    """Changes their number at one node, in a restart of that node or of the whole cluster."""
    node = run.random.choice(run.nodes)
    stopped = run.random.choice(([node], run.everybody()))
    run.stop(stopped)
    node.set_option("--workers", run.random.choice([count for count in (1, 2, 3) if count != len(run.workers([node]))]))
    run.size_disks()
    run.start(stopped)


def log_off_and_on(run):
    run.change(run.contents.configure, "appendonly", "no")
    run.wait_until_healthy()
    run.wait_until_none("the logs to be deleted", lambda: [path.name for path in run.files("*.aof")])
    run.change(run.contents.configure, "appendonly", "yes")


def overwrite(run):
    keys = run.contents.keys
    with run.client() as client:
        for _ in range(int(run.random.uniform(1, 2) * len(keys) / BATCH)):
            run.contents.write(client, run.random.sample(keys, BATCH))
            run.stopping.wait(OVERWRITE_SECONDS * BATCH / len(keys))  # The disks are sized for this rate.


def replace_coordinators(run):
    """Returns the plan that `chainring recover` has printed. REQUIRES: no coordinator runs."""
    for coordinator in run.coordinators:
        shutil.rmtree(coordinator.option("--dir"))
        coordinator.set_option("--founding", "recover")
    run.start(run.coordinators)
    nodes = ",".join(f"{worker.host.address}:{worker.port}" for worker in run.workers().values())
    return run.command("recover", "--yes", "--nodes", nodes, "--coordinators", run.router.option("--coordinators"),
                       again="holds a lease")


def recover(run):
    run.kill(run.coordinators)
    replace_coordinators(run)


def recover_after_crash(run):
    """The users are loaded from a file only if the plan says that they are lost."""
    users = os.path.join(run.cluster.directory, f"users-{run.done}.acl")
    run.command("users", "save", users)
    run.wait_until_durable()
    run.kill(run.everybody())
    run.replace_teller()  # `serve-older` does not promise whole transactions.
    run.start([*run.nodes, *run.separate_routers])
    for worker in run.workers().values():
        run.wait_until_none(f"{worker.name} to listen", lambda: Client(worker.port, host=worker.host.address).close())
    plan = replace_coordinators(run)
    run.wait_until_none("the status to ask for serve-older",
                        lambda: "no_log_counts" not in run.command("status", "--json", again="."))
    run.command("serve-older", "--yes")
    if re.search("LOST.*users", plan):
        run.command("users", "load", users, "--yes")


KINDS = {action.__name__.replace("_", " "): action for action in (
    shutdown, sigterm, coordinators_first, abandoned_shutdown, rolling_restart, crash_one, crash, crashes_in_start,
    crashes_in_repair, rule_and_crash, reshard, workers, log_off_and_on, overwrite, recover, recover_after_crash)} | {
    "users": lambda run: run.change(run.contents.change_users),
    "functions": lambda run: run.change(run.contents.change_functions),
    "settings": lambda run: run.change(run.contents.change_settings)}
