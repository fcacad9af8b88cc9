"""Celery with its result backend, on three copies whose processes fail. `./dev test celery` runs this."""

import pathlib
import signal
import subprocess
import unittest

from harness import Process, wait_for
from shipped import PacketDrops, budget_options, chart_megabytes, enter_private_network
from supervisor import NODES, Supervisor

PROGRAM = "/usr/bin/python3", "-B", pathlib.Path(__file__).resolve().with_name("celery_jobs.py")
KILLS = 10
JOBS_BETWEEN_FAULTS = 40
WAIT_SECONDS_MAX = 300


class CeleryUnderFaults(unittest.TestCase):
    def begin(self, request_timeout_ms):
        self.cluster = Supervisor(router_options=("--outage-reply", "loading"), routers=2)
        self.cluster.times = ["--lease-ms", 1500, "--request-timeout-ms", request_timeout_ms]
        for role in ("node", "router"):
            self.cluster.options[role[0]] += budget_options(self.cluster.directory / role, chart_megabytes(role))
        self.addCleanup(PacketDrops().check)
        self.enterContext(self.cluster).settle()
        self.programs = {}
        self.start("worker")

    def start(self, role):
        """Starts one at each router."""
        (self.cluster.directory / "end").unlink(missing_ok=True)
        for router in self.cluster.routers:
            name = f"{role}{len(self.programs)}"
            with open(self.cluster.directory / f"{name}.log", "wb") as log:
                self.programs[name] = Process([*PROGRAM, f"redis://{self.cluster.address(router)}", role, name],
                                              cwd=self.cluster.directory, stdout=log, stderr=subprocess.STDOUT)
            self.addCleanup(self.programs[name].end)

    def jobs(self, file):
        path = self.cluster.directory / file
        return path.read_text().split() if path.exists() else []

    def wait(self, what, condition):
        def check():
            for name, process in self.programs.items():
                if process.poll() or (name.startswith("worker") and process.poll() is not None):
                    self.fail(f"{name} has exited, and these jobs have not run: {self.missing('ran')}\n"
                              + self.cluster.log(name)[-4000:])
            return condition()
        wait_for(what, check, WAIT_SECONDS_MAX, every=0.1)

    def missing(self, file):
        return sorted(set(self.jobs("sent")) - set(self.jobs(file)))

    def work(self):
        """Waits for the results of all jobs so far, and for some more."""
        sent = set(self.jobs("sent"))
        self.wait("the results", lambda: sent <= set(self.jobs("returned")))
        self.wait("more jobs", lambda: len(self.jobs("returned")) >= len(sent) + JOBS_BETWEEN_FAULTS)

    def finish(self):
        self.work()
        (self.cluster.directory / "end").touch()
        callers = [process for name, process in self.programs.items() if name.startswith("caller")]
        self.wait("the callers to exit", lambda: all(process.poll() == 0 for process in callers))
        self.assertEqual((self.missing("ran"), self.missing("returned")), ([], []))

    def kill(self, name, freezes):
        """A frozen node closes no connection, so requests and replies pile up until its lease ends."""
        cluster = self.cluster
        if freezes:
            cluster.running[name].send_signal(signal.SIGSTOP)
            self.wait("the failover", lambda: (status := cluster.status()) and status["slots"]["short"] > 0)
        cluster.kill(name)
        self.work()
        cluster.start(name)
        cluster.settle()

    def test_ten_kills_and_a_rolling_restart_lose_no_job_and_no_result(self):
        """[safe-retry] [only-a-pause]. No router is killed, because a job that is on its way to a worker is lost with
        the connection, as with Redis."""
        self.begin(request_timeout_ms=20_000)
        self.start("caller")
        self.work()
        for number in range(KILLS):
            name = self.cluster.settle()["leader"] if number % 5 == 4 else NODES[number % len(NODES)]
            self.kill(name, freezes=name in NODES and number % 2 == 1)
            print(f"killed {name}; {len(self.jobs('returned'))} results so far", flush=True)
        ran = self.jobs("ran")
        self.assertEqual(len(ran), len(set(ran)), "a job ran twice although no connection was lost")

        restart = self.cluster.run("restart", "--rolling", "--yes")
        self.assertEqual(restart.returncode, 0, restart.stdout + restart.stderr)
        self.finish()
        self.assertEqual(self.cluster.exits, {name: [0] for name in self.cluster.ports})
        print(f"all {len(self.jobs('sent'))} jobs have returned their results", flush=True)

    def test_workers_outlive_an_outage(self):
        """[fails-as-redis]"""
        self.begin(request_timeout_ms=4000)
        workers = list(self.programs)
        self.start("caller")
        self.finish()
        self.cluster.kill("c1", "c2")
        self.wait("the workers to notice the outage",
                  lambda: all("Connection to broker lost" in self.cluster.log(name) for name in workers))
        self.cluster.start("c1", "c2")
        self.cluster.settle()
        self.start("caller")
        self.finish()


if __name__ == "__main__":
    enter_private_network()
    unittest.main()
