"""The workers and callers of celery_faults_test.py: celery_jobs.py URL worker|caller NAME.

They append the name of each job to the files `sent`, `ran` and `returned` in the working directory. A caller exits when
the file `end` exists.
"""

import itertools
import os
import random
import sys

import redis
from celery import Celery
from kombu.utils.functional import retry_over_time

URL, ROLE, NAME = sys.argv[1:]
JOB_BYTES = 100_000
JOBS_IN_FLIGHT = 8  # of one caller
RESULT_SECONDS_MAX = 180

# A job that a worker has prefetched when its router restarts is delivered again after this timeout. Kombu looks for
# such jobs every 100 seconds.
app = Celery("jobs", broker=URL, backend=URL, broker_transport_options={"visibility_timeout": 30})
app.conf.task_publish_retry_policy = {"max_retries": 100}  # The default gives a router only 0.4 seconds to restart.


def record(file, job):
    with open(file, "a", encoding="ascii") as out:
        out.write(job + "\n")


def payload(job):
    return random.Random(job).randbytes(JOB_BYTES // 2).hex()


@app.task
def reverse(job, text):
    record("ran", job)
    return text[::-1]


def reconnecting(function, **arguments):
    """Celery does not repeat the reads and deletions of results while a router restarts."""
    return retry_over_time(function, redis.ConnectionError, kwargs=arguments, timeout=RESULT_SECONDS_MAX)


def call():
    jobs = (f"{NAME}-{number}" for number in itertools.count())
    while not os.path.exists("end"):
        results = {}
        for job in itertools.islice(jobs, JOBS_IN_FLIGHT):
            results[job] = reverse.delay(job, payload(job))
            record("sent", job)
        for job, result in results.items():
            assert reconnecting(result.get, timeout=RESULT_SECONDS_MAX) == payload(job)[::-1]
            reconnecting(result.forget)
            record("returned", job)


if __name__ == "__main__":
    if ROLE == "worker":
        # With these three features, Kombu 5.2 can stop polling its sockets after a reconnection, with Redis too.
        app.worker_main(["--quiet", "worker", "--concurrency", "2", "--hostname", f"{NAME}@test",
                         "--without-gossip", "--without-heartbeat", "--without-mingle"])
    else:
        call()
