"""Queues that no default placement rule matches: how to fill one with waiting jobs, and how to read these again."""

import base64
import dataclasses
import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from crew import APPLICATIONS, Application
from harness import Client, RedisError, RedisServer
from journal import Failure

BATCH = 1000

Commands = Sequence[tuple[Any, ...]]


def call_all(client: Client, commands: Commands) -> list[Any]:
    replies = []
    for first in range(0, len(commands), BATCH):
        replies += client.pipeline(commands[first:first + BATCH])
    for command, reply in zip(commands, replies):
        if reply is None or isinstance(reply, RedisError):
            raise Failure(f"{command[0]} {command[1]!r} returned {reply}")
    return replies


@dataclasses.dataclass(frozen=True)
class Queue:
    application: Application
    waiting: str  # the list of waiting jobs
    decode: Callable[[bytes], Sequence[int]]  # returns the series and the step of a job
    job_field: tuple[bytes, str] | None = None  # the prefix and the field of a job's hash, if the list has only ids

    def backlog(self, jobs: int) -> Commands:
        """Returns the commands that restore a queue with the first jobs of so many series.

        The library enqueues them at a local Redis, because that can take half an hour at a cluster without the rule.
        """
        with RedisServer() as server, Client(server.port) as client:
            subprocess.run([*self.application.program, self.application.name], check=True, env=dict(
                os.environ, WORKER="0", SERIES=str(jobs), URLS=f"redis://{server.host}:{server.port}",
                JOURNAL=os.devnull, ONLY_ENQUEUE="1"))
            keys = client.call("KEYS", "*")
            values = call_all(client, [("DUMP", key) for key in keys])
        return [("RESTORE", key, 0, value) for key, value in zip(keys, values)]

    def take_waiting(self, client: Client) -> Iterator[Sequence[int]]:
        """Empties the queue, and yields the series and the step of each job."""
        while jobs := client.call("LPOP", self.waiting, BATCH):
            if self.job_field:
                prefix, field = self.job_field
                jobs = call_all(client, [("HGET", prefix + job, field) for job in jobs])
            yield from map(self.decode, jobs)


def numbers_in(text: bytes) -> list[int]:
    return [int(digits) for digits in re.findall(rb"\d+", text)]


CELERY = dataclasses.replace(APPLICATIONS["celery"], name="celery-prefix", title="Celery {}, another prefix",
                             pending=tuple(f"myapp_{key}" for key in APPLICATIONS["celery"].pending))
QUEUES = {
    "celery": Queue(CELERY, "myapp_celery", lambda job: json.loads(base64.b64decode(json.loads(job)["body"]))[0]),
    "rq": Queue(APPLICATIONS["rq"], "rq:queue:default", numbers_in, (b"rq:job:", "description")),
    "bullmq": Queue(APPLICATIONS["bullmq-prefix"], "herd:jobs:wait", numbers_in, (b"herd:jobs:", "data")),
    "laravel-queue": Queue(APPLICATIONS["laravel-queue"], "laravel_database_queues:default",
                           lambda job: json.loads(job)["data"]),
}
