"""What the cluster of `./dev torture --operator` must contain: keys, functions, users, settings and placement rules."""

from harness import RedisError
from processes import PASSWORD
from transfers import FAR_FUTURE_MS, Teller

VALUE_BYTES = 8000
KEY_BYTES = VALUE_BYTES + 100  # with its name, its TTL and their framing
BATCH = 50
STEPS_PER_SECOND = 5
QUEUES = [f"mail:{number}:waiting" for number in range(20)]
RULE = b"mail:(*):**"  # It moves the queues to other slots.
NAMES = ("ann", "bob", "cid", "dee")  # of users and of functions
SETTINGS = {"maxmemory": (1 << 30, 2 << 30), "maxmemory-policy": ("volatile-lfu", "allkeys-lru"),
            "slowlog-max-len": range(1, 100)}
LISTINGS = {"users": ("ACL", "LIST"), "functions": ("FUNCTION", "LIST", "WITHCODE"), "rules": ("RING", "RULES", "LIST")}


def call_all(client, commands):
    replies = client.pipeline(commands)
    for reply in replies:
        if isinstance(reply, RedisError):
            raise reply
    return replies


def batches(keys):
    return [keys[first:first + BATCH] for first in range(0, len(keys), BATCH)]


class SlowTeller(Teller):
    """It writes so little that it does not count for the size of a disk."""

    def transaction(self, step):
        self.stopping.wait(1 / STEPS_PER_SECOND)
        return super().transaction(step)


class Contents:
    """Each change is made in the cluster and noted here."""

    def __init__(self, random, data_bytes):
        self.random = random
        self.keys = [b"key:%d" % number for number in range(data_bytes // KEY_BYTES)]
        self.values = {}  # key -> (value, expiry time), as GET and PEXPIRETIME return them
        self.listings, self.passwords, self.results, self.settings = {}, {}, {}, {}

    def fill(self, client):
        client.call("ACL", "SETUSER", "default", f">{PASSWORD}", ">spare")  # `users save` omits an unchanged `default`.
        call_all(client, [("RPUSH", queue, "job") for queue in QUEUES])
        for keys in batches(self.keys):
            self.write(client, keys)
        self.change_users(client)
        self.change_functions(client)
        self.change_settings(client)
        self.note(client, "rules")

    def write(self, client, keys):
        """Deletes one of the keys, and gives the others values that cannot be compressed."""
        deleted, *others = self.random.sample(keys, len(keys))
        self.values[deleted] = (None, -2)
        commands = [("DEL", deleted)]
        for key in others:
            value = self.random.randbytes(VALUE_BYTES)
            expiry = self.random.choice((-1, FAR_FUTURE_MS + self.random.randrange(1000)))
            self.values[key] = (value, expiry)
            commands.append(("SET", key, value, *(("PXAT", expiry) if expiry > 0 else ())))
        call_all(client, commands)

    def note(self, client, subject):
        self.listings[subject] = sorted(client.call(*LISTINGS[subject]))

    def change_users(self, client):
        changed, deleted = self.random.sample(NAMES, 2)
        password = self.passwords[changed] = self.random.randbytes(8).hex()
        client.call("ACL", "SETUSER", changed, "reset", "on", f">{password}", f"~{changed}:*", "+@read")
        if self.passwords.pop(deleted, None):
            client.call("ACL", "DELUSER", deleted)
        self.note(client, "users")

    def change_functions(self, client):
        changed, deleted = self.random.sample(NAMES, 2)
        result = self.results[changed] = self.random.randrange(1, 1 << 30)
        client.call("FUNCTION", "LOAD", "REPLACE",
                    f"#!lua name={changed}\nredis.register_function('{changed}', function() return {result} end)")
        if self.results.pop(deleted, None):
            client.call("FUNCTION", "DELETE", deleted)
        self.note(client, "functions")

    def change_settings(self, client):
        for name, values in SETTINGS.items():
            self.configure(client, name, self.random.choice(values))

    def configure(self, client, name, value):
        client.call("CONFIG", "SET", name, value)
        self.settings[name] = str(value).encode()

    def wrong_keys(self, client):
        """Yields a sentence for each kind of difference, as the following methods do."""
        wrong = []
        for keys in batches(self.keys):
            replies = call_all(client, [(read, key) for key in keys for read in ("GET", "PEXPIRETIME")])
            wrong += [key for key, found in zip(keys, zip(replies[::2], replies[1::2])) if found != self.values[key]]
        if wrong:
            yield f"{len(wrong)} of {len(self.keys)} keys differ, such as {wrong[0]}"
        if (count := call_all(client, [("LLEN", queue) for queue in QUEUES]).count(1)) != len(QUEUES):
            yield f"{count} of {len(QUEUES)} queues are left"
        if doubled := client.call("KEYS", "aside-*"):
            yield f"these queues exist under two names: {doubled}"

    def wrong_settings(self, client):
        for name, value in self.settings.items():
            if (found := client.call("CONFIG", "GET", name)[1]) != value:
                yield f"{name} is {found.decode()} instead of {value.decode()}"

    def wrong_shared(self, client):
        """The client is logged in as another user afterwards."""
        for subject, listing in self.listings.items():
            if (found := sorted(client.call(*LISTINGS[subject]))) != listing:
                yield f"the {subject} are {found} instead of {listing}"
        uses = {**{("FCALL", name, 0): result for name, result in self.results.items()},
                **{("AUTH", name, password): "OK" for name, password in self.passwords.items()}}
        for command, reply in uses.items():
            if (found := client.pipeline([command])[0]) != reply:
                yield f"{command} returns {found!r} instead of {reply!r}"
