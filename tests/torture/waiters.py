"""waiters.py PLAN: one process of clients under torture that wait, listen, keep copies and fill the cache. PLAN is that
of clients.py, which says how they tell what they have seen.

- A Producer adds numbered elements to queues, and Takers wait for them. None may be lost, or handed out twice.
- A Speaker publishes numbers, and a Listener hears them: some may be missing, but none comes twice or out of order.
- A Cacher keeps copies of values, as CLIENT TRACKING allows. It has to hear of every change soon.
- A Filler writes more documents than fit into the nodes' memory. They have deadlines, so they are given up, now and
  then with another key that has one. Those that are left are as they were written last.
"""

import collections
import json
import sys

from clients import ANSWER_SECONDS, THINK_SECONDS_MOST, Call, Plan, RouterCaller, run_clients, text_of
from harness import Push, RedisError

QUEUES = [f"queue:{i}" for i in range(4)]  # in as many slots
CACHED = [f"cached:{i}" for i in range(10)]
CHANNEL = "numbers"
WAIT_SECONDS = 0.5
DOCUMENTS = 400_000
DOCUMENTS_AT_ONCE = 50
DOCUMENT_SECONDS = 3600
STALE_SECONDS_MOST = 12.0  # a node that is lost, its lease, and some time for a machine that has much to do


def taken_key(client):
    return f"taken:{client}"


class Producer(RouterCaller):
    """Adds elements, and changes what Cachers have copies of."""

    def __init__(self, plan, number, recorder, teller):
        super().__init__(plan, number, recorder, teller)
        self.queue_ledger = {"client": self.id, "added": 0, "unknown": [], "refused": []}

    def turn(self):
        if self.connected(self.address, ANSWER_SECONDS):
            self.exchange([self.add()])
            if self.random.random() < 0.3 and self.connection is not None:
                self.exchange([Call([("INCR", self.random.choice(CACHED))], lambda *_: None, lambda _: None)])
        self.stopping.wait(self.random.uniform(0, THINK_SECONDS_MOST))

    def add(self):
        self.queue_ledger["added"] += 1
        number = self.queue_ledger["added"]

        def answered(_called, _returned, replies):
            outcome = self.outcome(replies[0])
            if outcome != "returned":
                self.queue_ledger[outcome].append(number)
        return Call([("RPUSH", self.random.choice(QUEUES), f"{self.id}.{number}")], answered,
                    lambda _called: self.queue_ledger["unknown"].append(number))


class Taker(RouterCaller):
    """Waits for elements. Most go to a list of its own at once; those of BLPOP it has to remember."""

    def __init__(self, plan, number, recorder, teller):
        super().__init__(plan, number, recorder, teller)
        self.queue_ledger = {"client": self.id, "popped": [], "popped_blindly": 0}

    def turn(self):
        if not self.connected(self.address, ANSWER_SECONDS):
            self.stopping.wait(THINK_SECONDS_MOST)
            return
        if self.random.random() < 0.7:
            words = ("BLMOVE", self.random.choice(QUEUES), taken_key(self.id), "LEFT", "RIGHT", WAIT_SECONDS)
            self.wait_for_reply(words, lambda reply: None, lambda: None)
        else:
            words = ("BLPOP", *self.random.sample(QUEUES, 2), WAIT_SECONDS)
            self.wait_for_reply(words, lambda reply: self.queue_ledger["popped"].append(text_of(reply[1])), self.blind)

    def blind(self):
        self.queue_ledger["popped_blindly"] += 1

    def wait_for_reply(self, words, taken, blind):
        """Waiting is no slowness, so the call counts from when it was answered."""
        called = self.now()
        try:
            reply, = self.connection.pipeline([words])
        except OSError as error:
            if isinstance(error, TimeoutError):
                self.complain(f"no answer to {words[0]} within {ANSWER_SECONDS} s")
            blind()
            self.teller.note_lost(called, self.now(), self.address[0])
            self.drop()
            return
        self.teller.note(self.now(), self.now(), [words], [reply], self.address[0])
        outcome = self.outcome(reply)
        if outcome == "unknown":
            blind()
        elif outcome == "returned" and reply is not None:
            taken(reply)


class Speaker(RouterCaller):
    """Publishes numbers. The name of its connection stands before them: after a loss the order begins anew."""

    published = connection_number = 0

    def drop(self):
        super().drop()
        self.connection_number += 1

    def turn(self):
        if self.connected(self.address, ANSWER_SECONDS):
            self.published += 1
            text = f"{self.id}.{self.connection_number} {self.published}"
            self.exchange([Call([("PUBLISH", CHANNEL, text)], lambda *_: None, lambda _: None)])
        self.stopping.wait(self.random.uniform(0, THINK_SECONDS_MOST))


class Listener(RouterCaller):
    SILENCE_SECONDS = 3.0

    def __init__(self, plan, number, recorder, teller):
        super().__init__(plan, number, recorder, teller)
        self.heard = set()
        self.last = {}

    def turn(self):
        if self.connection is None:
            if not self.connected(self.address, self.SILENCE_SECONDS):
                self.stopping.wait(THINK_SECONDS_MOST)
                return
            self.last.clear()
        try:
            if not self.last:
                self.connection.send(self.connection.encode(("SUBSCRIBE", CHANNEL)))
                self.last["subscribed"] = 0
            self.hear(self.connection.read())
        except (OSError, ValueError):
            self.drop()

    def hear(self, message):
        if isinstance(message, RedisError):
            return self.drop()
        if message[0] != b"message":
            return None
        speaker, number = message[2].decode().split()
        if message[2] in self.heard:
            self.complain(f"the message {message[2]} came twice")
        self.heard.add(message[2])
        if int(number) <= self.last.get(speaker, 0):
            self.complain(f"the message {message[2]} came after number {self.last[speaker]}")
        self.last[speaker] = int(number)
        return None


class Cacher(RouterCaller):
    def __init__(self, plan, number, recorder, teller):
        super().__init__(plan, number, recorder, teller)
        self.copies = {}

    def drop(self):
        super().drop()
        self.copies = {}

    def turn(self):
        if self.connection is None:
            if not self.connected(self.address, ANSWER_SECONDS):
                self.stopping.wait(THINK_SECONDS_MOST)
                return
            self.ask("HELLO", 3)
            self.ask("CLIENT", "TRACKING", "ON")
        key = self.random.choice(CACHED)
        if key in self.copies:
            self.verify(key)
        else:
            self.copies[key] = None  # on its way: a change that is told before the reply concerns it
            value = self.ask("GET", key)
            if isinstance(value, RedisError):
                self.copies.pop(key, None)
            elif key in self.copies:
                self.copies[key] = value
        self.stopping.wait(self.random.uniform(0, THINK_SECONDS_MOST))

    def ask(self, *words):
        """The reply, or an error. What is pushed before it is heeded."""
        called = self.now()
        if self.connection is None:
            return RedisError("lost")
        try:
            self.connection.send(self.connection.encode(words))
            while isinstance(reply := self.connection.read(), Push):
                self.forget(reply)
        except OSError:
            self.teller.note_lost(called, self.now(), self.address[0])
            self.drop()
            return RedisError("lost")
        self.teller.note(called, self.now(), [words], [reply], self.address[0])
        return reply

    def forget(self, push):
        if push[0] == b"invalidate" and push[1] is None:
            self.copies = {}
        elif push[0] == b"invalidate":
            for key in push[1]:
                self.copies.pop(key.decode(), None)

    def verify(self, key):
        """When the value is another one, the word that the copy is out of date has to come."""
        copy, since = self.copies[key], self.now()
        while key in self.copies and self.copies[key] is copy and not self.stopping.is_set():
            present = self.ask("GET", key)
            if isinstance(present, RedisError) or present == copy or key not in self.copies:
                return
            if self.now() - since > STALE_SECONDS_MOST * 1_000_000:
                self.complain(f"{key} is {present}, and the copy {copy} was not taken back in {STALE_SECONDS_MOST} s")
                self.copies.pop(key)
            self.stopping.wait(0.01)


def document_key(number):
    return f"document:{number % DOCUMENTS}"


def document(number):
    """The one of that number, in the order in which they are written: a key has a new one after DOCUMENTS others."""
    own = f"https://api.example.com/documents/{number}"
    return json.dumps({"number": number, "url": own, "comments": own + "/comments", "history": own + "/history",
                       "authors": [f"author {number * 7919 % 10_007}", f"author {number * 31 % 1_009}"],
                       "text": "This document was written so that the memory of the nodes is full. " * 3}).encode()


class Filler(RouterCaller):
    def __init__(self, plan, number, recorder, teller):
        super().__init__(plan, number, recorder, teller)
        self.written = 0
        self.unknown = set()  # documents that may be there, or the one before them under the same key

    def turn(self):
        if self.connected(self.address, ANSWER_SECONDS):
            numbers = range(self.written, self.written + DOCUMENTS_AT_ONCE)
            self.written = numbers.stop
            self.exchange([self.write(number) for number in numbers])
            if self.connection is not None:
                self.exchange([self.read(number) for number in self.random.sample(
                    range(max(0, self.written - DOCUMENTS), self.written), DOCUMENTS_AT_ONCE // 5)])
        self.stopping.wait(self.random.uniform(0, THINK_SECONDS_MOST))

    def write(self, number):
        def answered(_called, _returned, replies):
            if self.outcome(replies[0]) != "returned":
                self.unknown.add(number)
        return Call([("SET", document_key(number), document(number), "EX", DOCUMENT_SECONDS)], answered,
                    lambda _called: self.unknown.add(number))

    def read(self, number):
        def answered(_called, _returned, replies):
            if self.outcome(replies[0]) == "returned" and not self.may_be(replies[0], number):
                self.complain(f"{document_key(number)} is not document {number}: {replies[0][:100]}")
        return Call([("GET", document_key(number))], answered, lambda _called: None)

    def may_be(self, value, number):
        """Whether the key of the document may have this value, when no later one was written there."""
        if value is None or value == document(number):
            return True
        return number in self.unknown and number >= DOCUMENTS and self.may_be(value, number - DOCUMENTS)


def find_wrong_elements(left, ledgers):
    """(what is wrong, how many acknowledged elements are missing). `left` are the elements of all lists at the end."""
    seen = collections.Counter(left)
    seen.update(element for ledger in ledgers for element in ledger.get("popped", ()))
    wrong = [f"the element {element} of a queue was handed out {times} times" for element, times in seen.items()
             if times > 1]
    missing = []
    for ledger in ledgers:
        for number in range(1, ledger.get("added", 0) + 1):
            element = f"{ledger['client']}.{number}"
            if number in ledger["refused"] and element in seen:
                wrong.append(f"the element {element} of a queue was refused and is there")
            if element not in seen and number not in ledger["refused"] and number not in ledger["unknown"]:
                missing.append(element)
    blind = sum(ledger.get("popped_blindly", 0) for ledger in ledgers)
    if len(missing) <= blind:
        return wrong, 0
    return [*wrong, f"{len(missing)} elements of queues are missing, such as {missing[0]}; {blind} may have been "
            "handed out to clients that did not hear of it"], len(missing) - blind


def main():
    plan = Plan(**json.loads(sys.argv[1]))
    run_clients(plan, [Producer, Taker, Taker, Taker, Speaker, Listener, Cacher, *[Filler] * plan.fills])


if __name__ == "__main__":
    main()
