"""Celery and RQ: tasks, results, delays and groups, with workers of their own behind another router."""

import os
import signal
import subprocess
import sys
import tempfile
import threading
import time

import redis
import rq
from celery import Celery, chord, group

ROUTERS = [os.environ[name] for name in ("ROUTER_URL", "OTHER_ROUTER_URL")]
IS_WORKER = os.environ.get("WORKS") == "yes"
URL = f"{ROUTERS[IS_WORKER]}/2"

celery = Celery("workers", broker=URL, backend=URL)


@celery.task
def double(number):
    return number * 2


@celery.task
def add_all(numbers):
    return sum(numbers)


@celery.task(bind=True, max_retries=3)
def works_at_last(task):
    if task.request.retries < 2:
        raise task.retry(countdown=0.1)
    return task.request.retries


def play_rq():
    connection = redis.from_url(ROUTERS[0])
    queue = rq.Queue("numbers", connection=connection)
    jobs = [queue.enqueue(pow, i, 2) for i in range(10)]
    last = queue.enqueue(sum, [1, 2], depends_on=jobs)
    worker = rq.SimpleWorker([rq.Queue("numbers", connection=redis.from_url(ROUTERS[1]))],
                             connection=redis.from_url(ROUTERS[1]))
    worker.work(burst=True)
    assert [job.result for job in jobs] == [i * i for i in range(10)]
    assert last.result == 3


def play_tasks():
    """Looks for the results: the message that tells of one may be lost with the node that carries it."""
    tasks = [double.delay(i) for i in range(20)]
    deadline = time.monotonic() + 30
    while not all(task.ready() for task in tasks):
        assert time.monotonic() < deadline, [task.state for task in tasks]
        threading.Event().wait(0.01)
    assert [task.result for task in tasks] == [i * 2 for i in range(20)]


def play_celery():
    with tempfile.TemporaryFile() as log:
        worker = subprocess.Popen(
            [sys.executable, "-m", "celery", "-A", "workers", "worker", "--pool", "threads", "--concurrency", "4"],
            cwd=os.path.dirname(os.path.abspath(__file__)), env=dict(os.environ, WORKS="yes"), stdout=log, stderr=log)
        try:
            assert group(double.s(i) for i in range(20))().get(timeout=60) == [i * 2 for i in range(20)]
            while True:
                play_rq()
                play_tasks()
                print("round", flush=True)
                if not os.path.exists(os.environ["GO_ON_FILE"]):
                    break
            assert chord(double.s(i) for i in range(5))(add_all.s()).get(timeout=30) == 20
            began = time.monotonic()
            assert double.apply_async((4,), countdown=1).get(timeout=30) == 8
            assert time.monotonic() - began >= 0.9
            assert works_at_last.delay().get(timeout=30) == 2
            assert len(celery.control.ping(timeout=5, limit=1)) == 1  # by channels
        except BaseException:
            log.seek(0)
            print(log.read().decode())
            raise
        finally:
            worker.send_signal(signal.SIGTERM)
            worker.wait(30)


if __name__ == "__main__":
    play_celery()
    print("done")
