"""Changes which keys of a running cluster are at home, for --unsharded, --spread and --switches [spread-rules]."""

from harness import wait_for

HOME_RULE = b"**"
# They spread a part of every kind of keys, so transactions and pipelines use both the home and other slots.
SPREAD_RULES = (b"spread:**1", b"spread:**2")
MOVE_SECONDS = 120


def is_settled(cluster):
    """Whether the leader answers, and no key is moving."""
    status = cluster.ask("RING", "RULES", "STATUS")
    return isinstance(status, list) and b"moving" not in status


def wait_until_settled(cluster):
    wait_for("the last move of keys to end", lambda: is_settled(cluster), MOVE_SECONDS, every=0.1)


def has_rule(cluster, rule):
    def listed():
        rules = cluster.ask("RING", "RULES", "LIST")
        return isinstance(rules, list) and [rules]
    return rule in wait_for("the placement rules", listed, MOVE_SECONDS, every=0.1)[0]


def change(cluster, verb, rule):
    """Returns the answer. It asks again while the leader counts the kinds of keys, because nothing has begun then."""
    def outcome():
        with cluster.role("router")[0].client(MOVE_SECONDS) as client:
            answer = client.pipeline([("RING", "RULES", verb, rule, "MOVE")])[0]
        return "are being counted" not in str(answer) and [answer]
    wait_until_settled(cluster)
    return wait_for(f"an answer to RING RULES {verb}", outcome, MOVE_SECONDS, every=0.1)[0]


def prepare(cluster, options):
    """Call it when the new cluster serves, and has no keys yet."""
    for rule in SPREAD_RULES if options.spread else ():
        answer = change(cluster, "ADD", rule)
        assert answer == 1, f"the cluster refused the rule {rule}: {answer}"
        wait_until_settled(cluster)


def switch(cluster, options):
    """Begins a switch, and describes it. A full cache may refuse to gather its keys [move-fits]."""
    wait_until_settled(cluster)
    rule = SPREAD_RULES[0] if options.spread else HOME_RULE
    verb = "REMOVE" if has_rule(cluster, rule) else "ADD"
    what = "spread the keys" if (verb == "ADD") == options.spread else "gather the keys"
    answer = change(cluster, verb, rule)
    cluster.switches += answer == 1
    return what if answer == 1 else f"{what}: {answer}"


def check_switches(cluster):
    """Returns the exit status. A run in which all switches were refused has not tested them."""
    print(f"{'' if cluster.switches else 'VIOLATION: '}{cluster.switches} switches of sharding", flush=True)
    return 0 if cluster.switches else 1
