"""The scripts of a limited user, wherever they run: in one slot, in several, and on locks.

[scripts-judged][steps-trusted][requests-state-revision]"""

import contextlib
import os
import re
import signal
import unittest

from harness import Cluster, RedisError, SharedCluster, wait_for

RULES = ("on", ">secret", "+@all", "-incr", "~ann:*", "~lock:ann:*", "&news")
LOGIN = {"user": "ann", "password": "secret"}
REFUSED = "ERR ACL failure in script: No permissions to access a key"
# It sets the keys that it is given, declared or not. The last one is forbidden.
SET_ALL = """
for _, key in ipairs(KEYS) do redis.call('SET', key, 'ann') end
for _, key in ipairs(ARGV) do redis.call('SET', key, 'ann') end
return 'all were set'
"""
LONG = "for i = 1, 3e6 do end"  # the script is suspended several times
READ_LAST = "return redis.call('GET', ARGV[1])"
LIBRARY = f"""#!lua name=lib
redis.register_function('set_all', function(KEYS, ARGV) {SET_ALL} end)
redis.register_function{{function_name = 'read_last', flags = {{'no-writes'}},
                        callback = function(_, ARGV) {READ_LAST} end}}
"""
SETTINGS = ("--nodes", 3, "--copies", 3, "--lease-ms", 3000, "--request-timeout-ms", 10000)


def names(cluster, role):
    return [name for name, (its_role, _) in cluster.endpoints().items() if its_role == role]


def head_of(cluster, key):
    """The name of the node that heads the key's slot."""
    for name in names(cluster, "node"):
        with cluster.client(name) as client:
            if not isinstance(client.pipeline([("SETRANGE", key, 0, "")])[0], RedisError):
                return name
    return None


def leader_of(cluster):
    for name in names(cluster, "coordinator"):
        with cluster.client(name) as client:
            if not isinstance(client.pipeline([("LOCK", "INFO", "lock:any")])[0], RedisError):
                return name
    return None


def logged(client):
    """The reason, the context, the user and the object of each entry of ACL LOG."""
    entries = [dict(zip(entry[::2], entry[1::2])) for entry in client.call("ACL", "LOG", 1000)]
    return {tuple(entry[field].decode() for field in (b"reason", b"context", b"username", b"object"))
            for entry in entries}


class Hosts(SharedCluster):
    OPTIONS = SETTINGS

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        with cls.cluster.client() as admin:
            admin.call("ACL", "SETUSER", "ann", *RULES)
            admin.call("FUNCTION", "LOAD", LIBRARY)
            cls.sha1 = admin.call("SCRIPT", "LOAD", SET_ALL)
        cls.count = 0

    def fresh(self, keys):
        """Each case has keys of its own. Their tags stay."""
        Hosts.count += 1
        return [f"{key}:{Hosts.count}" for key in keys]

    def check_forms(self, process, declared, undeclared):
        """Runs SET_ALL in all forms. The allowed keys are set, and the last one is not touched."""
        forms = [("EVAL", SET_ALL), ("EVAL", LONG + SET_ALL), ("EVALSHA", self.sha1), ("FCALL", "set_all")]
        if any(key.startswith("lock:") for key in declared):
            del forms[1]  # the coordinators allow only short scripts
        with self.cluster.client() as admin, self.cluster.client(process) as there, \
                self.cluster.client(process, **LOGIN) as ann:
            for form in forms:
                for queued in (False, True):
                    keys = self.fresh(declared + undeclared)
                    request = (*form, len(declared), *keys)
                    with self.subTest(process=process, request=request, queued=queued):
                        reply = ann.pipeline([("MULTI",), request, ("EXEC",)] if queued else [request])[-1]
                        self.assertIn(REFUSED, str(reply))
                        self.assertEqual(admin.call("MGET", *keys), [b"ann"] * (len(keys) - 1) + [None])
                        self.assertIn(("key", "lua", "ann", keys[-1]), logged(there))
                        # The next script at the same place is not limited.
                        self.assertEqual(there.call(*request), b"all were set")

    def test_in_one_slot(self):
        for process in (None, wait_for("a head", lambda: head_of(self.cluster, "{a}"))):
            self.check_forms(process, ["ann:{a}"], ["bob:{a}"])

    def test_a_script_without_keys_that_begins_again_in_the_slot_of_its_first_key(self):
        for tag in "abc":
            self.check_forms(None, [], [f"ann:{{{tag}}}", f"bob:{{{tag}}}"])
        with self.cluster.client(wait_for("a head", lambda: head_of(self.cluster, "{a}")), **LOGIN) as ann:
            self.assertIn(REFUSED, str(ann.pipeline([("EVAL", SET_ALL, 0, "ann:{a}", "bob:{a}")])))

    def test_over_several_slots(self):
        self.check_forms(None, ["ann:{a}", "ann:{b}", "ann:{c}"], ["bob:{d}"])

    def test_a_script_that_begins_again_over_several_slots(self):
        self.check_forms(None, ["ann:{a}"], ["ann:{b}", "bob:{c}"])
        self.check_forms(None, ["ann:{a}"], ["lock:ann:a", "lock:bob:a"])

    def test_on_locks(self):
        for process in (None, "n1", wait_for("a leader", lambda: leader_of(self.cluster))):
            self.check_forms(process, ["lock:ann:a"], ["lock:bob:a"])

    def test_a_script_on_locks_that_begins_again_with_other_keys(self):
        self.check_forms(None, ["lock:ann:a"], ["ann:{b}", "bob:{c}"])

    def test_on_a_guarded_connection(self):
        with self.cluster.client(**LOGIN) as ann:
            ann.call("LOCK", "ACQUIRE", "lock:ann:guard", "me", "TTL", 600_000)
            ann.call("CLIENT", "SETNAME", "guard/me/lock:ann:guard")
            self.assertIn(REFUSED, str(ann.pipeline([("EVAL", SET_ALL, 1, "ann:{a}", "bob:{a}")])))

    def test_scripts_that_only_read_run_at_the_head_and_are_judged(self):
        with self.cluster.client() as admin:
            admin.call("SET", "bob:{r}", "private")
        head = wait_for("a head", lambda: head_of(self.cluster, "{r}"))
        for process in (None, *names(self.cluster, "node")):
            with self.cluster.client(process, **LOGIN) as ann:
                for form in (("EVAL_RO", READ_LAST), ("FCALL_RO", "read_last")):
                    for reply in ann.pipeline([(*form, 1, "ann:{r}", "bob:{r}")] * 20):
                        self.assertIn(REFUSED if process in (None, head) else "MOVED", str(reply))

    def test_commands_and_channels_in_every_host(self):
        forbidden = [("INCR", "ann:n"), ("PUBLISH", "other", "text"), ("KEYS", "*"), ("FLUSHALL",), ("RANDOMKEY",),
                     ("SORT", "ann:list", "BY", "bob:*")]
        with self.cluster.client(**LOGIN) as ann:
            for keys in (["ann:{a}"], ["ann:{a}", "ann:{b}"], ["lock:ann:a"]):
                for call in forbidden:
                    script = "return {redis.acl_check_cmd(unpack(ARGV)), redis.pcall(unpack(ARGV)).err}"
                    allowed, error = ann.call("EVAL", script, len(keys), *keys, *call)
                    self.assertIsNone(allowed)
                    self.assertIn(b"ERR ACL failure in script: ", error)
            ann.call("SET", "ann:listed", 1)
            self.assertEqual(ann.call("EVAL", "return redis.call('KEYS', 'ann:listed')", 0), [b"ann:listed"])
            # The scripts have caught these errors.
            self.assertLessEqual({("command", "lua", "ann", "incr"), ("channel", "lua", "ann", "other")}, logged(ann))

    def test_a_right_that_was_taken_away_is_gone_in_every_host(self):
        places = (["eve:{a}"], ["eve:{a}", "eve:{b}"], ["lock:eve:a"])
        with self.cluster.client() as admin:
            admin.call("ACL", "SETUSER", "eve", "on", ">secret", "+@all", "~*", "&*")
            with self.cluster.client(user="eve", password="secret") as eve:
                requests = [("EVAL", READ_LAST, len(keys), *keys, keys[0].replace("eve", "bob")) for keys in places]
                self.assertNotIn(REFUSED, str(eve.pipeline(requests)))
                admin.call("ACL", "SETUSER", "eve", "resetkeys", "~eve:*", "~lock:eve:*")
                for reply in eve.pipeline(requests):
                    self.assertIn(REFUSED, str(reply))

    def test_requests_that_wait_for_a_lock_are_judged_again(self):
        leader = wait_for("a leader", lambda: leader_of(self.cluster))
        processes = (None, "n1", leader)
        with contextlib.ExitStack() as stack:
            def connect(process=None, **login):
                return stack.enter_context(self.cluster.client(process, timeout=60, **login))

            def misses():
                return int(re.search(rb"keyspace_misses:(\d+)", head.call("INFO", "stats")).group(1))

            admin, holder = connect(), connect()
            head = connect(wait_for("a head", lambda: head_of(self.cluster, "{w}")))
            admin.call("ACL", "SETUSER", "joe", "on", ">secret", "+@all", "~*", "&*")
            joes = [connect(process, user="joe", password="secret") for process in processes]
            anns = [connect(process, **LOGIN) for process in processes]
            # A script over several slots keeps its locks to itself until it is killed.
            before = misses()
            holder.send(holder.encode(("EVAL", "while true do redis.call('GET', KEYS[1]) end", 2, "{w}", "lock:ann:w")))
            wait_for("the script to run", lambda: misses() > before + 10)
            for clients, name in ((joes, "joe"), (anns, "ann")):
                for client in clients:
                    client.send(client.encode(("APPEND", "lock:ann:w", name)))
            at_leader = connect(leader)
            wait_for("the requests to arrive", lambda: at_leader.call("CLIENT", "LIST").count(b"cmd=append") == 2)
            admin.call("ACL", "SETUSER", "joe", "resetkeys")
            wait_for("the script to be killed", lambda: admin.pipeline([("SCRIPT", "KILL")]) == ["OK"])
            for joe in joes:
                self.assertIn("NOPERM", str(joe.read()))
            self.assertEqual(sorted(ann.read() for ann in anns), [3, 6, 9])
            self.assertEqual(admin.call("GET", "lock:ann:w"), b"annannann")


class Failover(unittest.TestCase):
    def test_scripts_that_are_sent_again_keep_their_user(self):
        with Cluster(*SETTINGS, "--no-restart") as cluster, cluster.client(timeout=60) as admin:
            admin.call("ACL", "SETUSER", "ann", *RULES)
            places = (["ann:{a}", "bob:{a}"], ["ann:{a}", "ann:{b}", "bob:{b}"], ["lock:ann:a", "lock:bob:a"])
            victims = [cluster.pid(wait_for("a head", lambda: head_of(cluster, "{a}"))),
                       cluster.pid(wait_for("a leader", lambda: leader_of(cluster)))]
            clients = [cluster.client(timeout=60, **LOGIN) for _ in places]
            requests = [("EVAL", SET_ALL, len(keys) - 1, *keys) for keys in places]
            try:
                # The requests go to processes that will never answer them.
                for pid in victims:
                    os.kill(pid, signal.SIGSTOP)
                for client, request in zip(clients, requests):
                    client.send(client.encode(request))
                admin.call("PING")
            finally:
                for pid in victims:
                    os.kill(pid, signal.SIGKILL)
            for client, request in zip(clients, requests):
                with client:
                    self.assertIsInstance(client.read(), RedisError)
                    wait_for("the refusal", lambda c=client, r=request: REFUSED in str(c.pipeline([r])), 60)
            self.assertEqual(admin.call("MGET", *(keys[-1] for keys in places)), [None] * len(places))


if __name__ == "__main__":
    unittest.main()
