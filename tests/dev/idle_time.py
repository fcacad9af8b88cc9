"""Runs two shell commands at once: idle_time.py FIRST SECOND.

The second command gets only the CPU time that the first leaves idle, so it must not depend on the clock. Its output
follows that of the first. The script fails if either command fails, and it ends the second if the first has failed.
"""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile


def take_lowest_priority():
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    # Some kernels share the CPUs among sessions before they look at priorities, and each test cluster is a session.
    with contextlib.suppress(OSError):
        pathlib.Path("/proc/self/autogroup").write_text("19", encoding="ascii")


def run(first, second):
    with tempfile.TemporaryFile() as output:
        background = subprocess.Popen(second, shell=True, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                      start_new_session=True, preexec_fn=take_lowest_priority)
        try:
            if status := subprocess.call(first, shell=True):
                return status
            background.wait()
        finally:
            if background.returncode is None:
                os.killpg(background.pid, signal.SIGTERM)
        output.seek(0)
        shutil.copyfileobj(output, sys.stdout.buffer)
        return background.returncode


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    for ending in (signal.SIGTERM, signal.SIGHUP):  # the signals of our terminal do not reach the second command
        signal.signal(ending, signal.default_int_handler)
    try:
        sys.exit(run(*sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
