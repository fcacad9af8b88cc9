"""One worker of Celery, RQ or Django's cache. README.md describes its environment.

Each function imports its own library, because the others would slow the start and each fork of RQ.
"""

import itertools
import logging
import os
import sys
import warnings
from collections.abc import Callable

WORKER, SERIES, URL = int(os.environ["WORKER"]), int(os.environ["SERIES"]), os.environ["URLS"]
OWN_SERIES = range(WORKER * SERIES, (WORKER + 1) * SERIES)
JOURNAL = os.open(os.environ["JOURNAL"], os.O_WRONLY | os.O_APPEND)
ONLY_ENQUEUE = "ONLY_ENQUEUE" in os.environ
ENTRIES = 10


def record(series: int, step: int) -> bool:
    """Appends a job to the journal, and returns whether its series goes on."""
    is_last = os.path.exists(os.environ["END_FILE"])
    os.write(JOURNAL, b"%d %d %d %d\n" % (WORKER, series, step, is_last))
    return not is_last


def run_celery(**transport_options: str) -> None:
    from celery import Celery
    app = Celery("bench", broker=URL, broker_transport_options=transport_options)

    @app.task
    def job(series: int, step: int) -> None:
        if record(series, step):
            job.delay(series, step + 1)

    for series in OWN_SERIES:
        job.delay(series, 0)
    if ONLY_ENQUEUE:
        return
    warnings.simplefilter("ignore")  # Celery warns about running as root.
    logging.getLogger("celery.events.state").disabled = True  # It takes a paused worker for one with a wrong clock.
    app.worker_main(["--quiet", "worker", "--concurrency", "1", "--hostname", f"worker{WORKER}@bench"])


def rq_job(series: int, step: int) -> None:
    import rq
    if record(series, step):
        rq.Queue(connection=rq.get_current_job().connection).enqueue("__main__.rq_job", series, step + 1)


def run_rq() -> None:
    import redis  # type: ignore[import]
    import rq
    queue = rq.Queue(connection=redis.Redis.from_url(URL))
    for series in OWN_SERIES:
        queue.enqueue("__main__.rq_job", series, 0)
    if ONLY_ENQUEUE:
        return
    rq.Worker([queue], connection=queue.connection).work(logging_level="WARNING")


def run_django() -> None:
    from django.conf import settings
    from django.core.cache import cache
    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL}})
    for step in itertools.count():
        entries = {f"page:{WORKER}:{step}:{index}": f"{step}:{index}".ljust(100) for index in range(ENTRIES)}
        cache.set_many(entries)
        if cache.get_many(entries) != entries or cache.delete_many(entries) != ENTRIES:
            sys.exit("the cache does not have the entries that were written")
        if not record(WORKER, step):
            return


if __name__ == "__main__":
    PROGRAMS: dict[str, Callable[[], None]] = {
        "celery": run_celery, "celery-prefix": lambda: run_celery(global_keyprefix="myapp_"), "rq": run_rq,
        "django": run_django}
    PROGRAMS[sys.argv[1]]()
