"""Clients that write, read back and take locks through the Service, and remember what they were told."""

import random
import select
import threading

from harness import Client, RedisError

PAUSE_SECONDS = 0.02
REPLY_TIMEOUT_SECONDS = 120
LOCK_EVERY_WRITES = 10
LOCK_TTL_MS = 3_600_000
BATCH_KEYS = 500


class Connector:
    """Opens connections through the Service. `tls` is an ssl.SSLContext, or None."""

    def __init__(self, cluster, password, tls=None):
        self._cluster, self._login = cluster, {"password": password, "tls": tls}

    def connect(self, router=None):
        """Returns the client and the pod of its router."""
        router = router or self._cluster.endpoint()
        if router is None:
            raise ConnectionRefusedError("the Service has no ready router")
        port = self._cluster.release.service.target_port
        return Client(port, REPLY_TIMEOUT_SECONDS, router.address, **self._login), router


class Writer:
    """Sends one request at a time, from start() to stop(). Read its fields after stop(), except for `written`.

    `errors` has every request that failed or got no reply, and every connection that could not be opened. Two things
    are no errors, because a router that stops has to close its connections at some time:

    - The writer opens a new connection if it finds the old one closed between two requests.
    - The router's FIN and a request can cross on the way, and RESP has no message that would prevent it. The writer
      then sends the request again, and `crossed` counts that. A write must not have had any effect the first time.
    """

    def __init__(self, name, connector):
        self.written = {}  # the acknowledged writes
        self.errors, self.wrong_replies = [], []
        self.crossed = 0
        self.routers = set()  # the pods that have answered
        self._name, self._connector = name, connector
        self._client = self._router = None
        self._last_token = 0
        self._stopping, self._stopped = threading.Event(), threading.Event()

    def run(self):
        try:
            number = 0
            while not self._stopping.wait(PAUSE_SECONDS):
                number += 1
                try:
                    self._write_and_read(number)
                    if number % LOCK_EVERY_WRITES == 0:
                        self._take_lock(number)
                except (OSError, RedisError) as error:
                    self.errors.append(f"{self._router.name if self._client else 'connecting'}: {error!r}")
                    self._disconnect()
        finally:
            self._disconnect()
            self._stopped.set()

    def stop(self):
        self._stopping.set()

    @property
    def stopped(self):
        return self._stopped.is_set()

    def _write_and_read(self, number):
        key, value = f"{self._name}:{number}", str(number).encode()
        self._expect(None, "SET", key, value, "GET")  # any other reply shows that the write has run twice
        self.written[key] = value
        earlier = random.choice(list(self.written))
        self._expect(self.written[earlier], "GET", earlier)

    def _take_lock(self, number):
        name = f"lock:{self._name}:{number}"
        granted = self._call("LOCK", "ACQUIRE", name, self._name, "TTL", LOCK_TTL_MS)
        if not granted or granted[0] <= self._last_token:
            self.wrong_replies.append(f"{name} was granted as {granted} after the token {self._last_token}")
            return
        self._last_token = granted[0]
        self._expect(1, "LOCK", "RELEASE", name, self._name)

    def _expect(self, wanted, *words):
        reply = self._call(*words)
        if reply != wanted:
            self.wrong_replies.append(f"{words} returned {reply!r} instead of {wanted!r}")

    def _call(self, *words):
        if self._client and select.select([self._client.socket], [], [], 0)[0]:
            self._disconnect()  # no reply is due, so the router has closed the connection
        if self._client:
            try:
                return self._client.call(*words)
            except ConnectionError:
                if not self._router.terminating or self._router.was_killed:
                    raise
                self.crossed += 1
                self._disconnect()
        self._client, self._router = self._connector.connect()
        self.routers.add(self._router)
        return self._client.call(*words)

    def _disconnect(self):
        if self._client:
            self._client.close()
        self._client = None


def in_batches(client, commands):
    return [reply for first in range(0, len(commands), BATCH_KEYS)
            for reply in client.pipeline(commands[first:first + BATCH_KEYS])]
