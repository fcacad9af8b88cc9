"""The applications that applications.py measures, and the processes of their workers."""

import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence

from journal import Failure, Journal
from network import Host, run
from processes import PASSWORD, Member, Server

PROGRAMS = pathlib.Path(__file__).resolve().parent / "workers"
PYTHON = "/usr/bin/python3", str(PROGRAMS / "worker.py")  # This Python sees Debian's libraries.
NODE = "node", str(PROGRAMS / "worker.js")
PHP = "php", str(PROGRAMS / "worker.php")
WAIT_SECONDS_MAX = 120
POLL_SECONDS = 0.004
LAST_WORDS_SECONDS = 1  # A worker may still be printing its error.


@dataclasses.dataclass(frozen=True)
class Application:
    name: str
    title: str  # with {} for the version
    package: str  # of npm or Debian
    program: tuple[str, str]
    series: int = 1  # for each worker; a queue has so many that it is never empty
    finished: str | None = None  # the sorted set in which the library keeps its finished jobs
    pending: tuple[str, ...] = ()  # the keys that exist only while there are unfinished jobs

    def describe(self) -> str:
        if self.program == NODE:
            manifest = pathlib.Path(os.environ["NODE_PATH"], self.package, "package.json")
            return self.title.format(json.loads(manifest.read_bytes())["version"])
        return self.title.format(run("dpkg-query", "-Wf", "${source:Upstream-Version}", self.package).split("+")[0])


APPLICATIONS = {application.name: application for application in (
    Application("celery", "Celery {}", "python3-celery", PYTHON, 8, pending=("celery", "unacked", "unacked_index")),
    Application("rq", "RQ {}", "python3-rq", PYTHON, 2, finished="rq:finished:default"),
    Application("bullmq", "BullMQ {}", "bullmq", NODE, 2, finished="bull:jobs:completed"),
    Application("bullmq-prefix", "BullMQ {}, another prefix", "bullmq", NODE, 2, finished="herd:jobs:completed"),
    Application("keyv", "Keyv {}", "keyv", NODE),
    Application("laravel-queue", "Laravel {}, queue", "php-laravel-framework", PHP, 2,
                pending=("laravel_database_queues:default", "laravel_database_queues:default:reserved")),
    Application("laravel-tags", "Laravel {}, tagged cache", "php-laravel-framework", PHP),
    Application("django", "django-redis {}", "python3-django-redis", PYTHON),
)}


def url(server: Server) -> str:
    login = f":{PASSWORD}@" if isinstance(server, Member) else ""
    return f"redis://{login}{server.host.address}:{server.port}"


class Crew(contextlib.ExitStack):
    """The workers of one application on one side. They are killed when the context ends. All waits raise Failure."""

    def __init__(self, name: str, application: Application, workers: int, entrances: Sequence[Server],
                 waiting: int = 0) -> None:
        """If jobs are `waiting` at the server, each begins a series, and the workers begin none."""
        super().__init__()
        self.series = 0 if waiting else application.series
        self.name, self.application, self.workers, self.entrances = name, application, workers, entrances
        self.directory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="chainring-bench-")))
        self.output = self.enter_context(open(self.directory / "output", "ab"))
        self.journal = Journal(self.enter_context(open(self.directory / "journal", "w+b")),
                               waiting or workers * self.series)
        self.processes: list[subprocess.Popen] = []
        self.callback(self.kill)

    def start(self, host: Host) -> None:
        """Returns when each worker has run a job. The workers are then paused."""
        urls = [url(self.entrances[worker % len(self.entrances)]) for worker in range(self.workers)]
        for worker, own_urls in enumerate([" ".join(urls)] if self.application.program == NODE else urls):
            environment = dict(os.environ, WORKER=str(worker), URLS=own_urls, SERIES=str(self.series),
                               JOURNAL=str(self.directory / "journal"), END_FILE=str(self.directory / "end"))
            self.processes.append(subprocess.Popen(
                host.inside(*self.application.program, self.application.name), env=environment, process_group=0,
                stdin=subprocess.DEVNULL, stdout=self.output, stderr=self.output))
            # Laravel loses entries if two workers create the same tag at once.
            self.wait("the first job", lambda: self.journal.jobs > 0)
        self.wait("a job of each worker", lambda: len(self.journal.workers) == self.workers)
        self.signal(signal.SIGSTOP)

    def signal(self, number: int) -> None:
        for process in self.processes:
            if process.returncode is None:
                os.killpg(process.pid, number)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        for process in self.processes:
            process.wait()

    def check(self) -> None:
        try:
            self.journal.read()
        except Failure as failure:
            raise Failure(f"{self.name}: {failure}") from None
        if os.fstat(self.output.fileno()).st_size or any(process.poll() for process in self.processes):
            time.sleep(LAST_WORDS_SECONDS)
            raise Failure(f"{self.name}: a worker failed\n{(self.directory / 'output').read_text(errors='replace')}")

    def wait(self, what: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while time.monotonic() < deadline:
            self.check()
            if condition():
                return
            time.sleep(POLL_SECONDS)
        raise Failure(f"{self.name}: timed out after {WAIT_SECONDS_MAX} s while waiting for {what}")

    def work(self, seconds: float) -> int:
        """Returns the number of jobs in at least so many seconds. REQUIRES: the workers are not paused.

        Workers that wait for the same key finish their jobs in bursts. Going on to the next multiple of their number
        keeps the count from depending on where a burst is cut.
        """
        before = self.journal.jobs
        time.sleep(seconds)
        self.check()
        goal = self.journal.jobs + self.workers - (self.journal.jobs - before) % self.workers
        self.wait("more jobs", lambda: self.journal.jobs >= goal)
        return self.journal.jobs - before

    def finish(self) -> None:
        """Ends all series, and checks that the library has finished each job at the server too."""
        (self.directory / "end").touch()
        self.signal(signal.SIGCONT)
        self.wait("the last job of each series", self.journal.is_complete)
        with self.entrances[0].client(WAIT_SECONDS_MAX) as client:
            if key := self.application.finished:
                self.wait(f"all jobs to be in {key}", lambda: client.call("ZCARD", key) == self.journal.jobs)
            if keys := self.application.pending:
                self.wait(f"{', '.join(keys)} to be empty", lambda: client.call("EXISTS", *keys) == 0)
