"""Switches the sharding of a running cluster, for --unsharded and --switches [one-slot]."""

from harness import wait_for

RULE = b"**"
MOVE_SECONDS = 120


def is_settled(cluster):
    """Whether the leader answers, and no key is moving."""
    status = cluster.ask("RING", "RULES", "STATUS")
    return isinstance(status, list) and b"moving" not in status


def is_unsharded(cluster):
    def listed():
        rules = cluster.ask("RING", "RULES", "LIST")
        return isinstance(rules, list) and [rules]
    return RULE in wait_for("the placement rules", listed, MOVE_SECONDS, every=0.1)[0]


def switch(cluster):
    """Begins a switch, and describes it. A full cache may refuse to gather its keys [move-fits]."""
    wait_for("the last move of keys to end", lambda: is_settled(cluster), MOVE_SECONDS, every=0.1)
    verb, what = ("REMOVE", "spread the keys") if is_unsharded(cluster) else ("ADD", "gather the keys")
    with cluster.role("router")[0].client(MOVE_SECONDS) as client:
        answer, = client.pipeline([("RING", "RULES", verb, RULE, "MOVE")])
    cluster.switches += answer == 1
    return what if answer == 1 else f"{what}: {answer}"


def check_switches(cluster):
    """Returns the exit status. A run in which all switches were refused has not tested them."""
    print(f"{'' if cluster.switches else 'VIOLATION: '}{cluster.switches} switches of sharding", flush=True)
    return 0 if cluster.switches else 1
