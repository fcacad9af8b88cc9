"""Fails a test or a benchmark if any of its processes fails an assertion or crashes. harness.py turns this on.

A cluster replaces a crashed process, so a test may not notice the crash in any other way. The evidence is in the logs
below the program's temporary directories, and in the exit statuses of its children. The logs are read before
shutil.rmtree() removes them, and when the program exits. A directory with such a log is kept.
"""

import atexit
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys

LOG_NAME = re.compile(r"(.*\.)?log(\..*)?|output|out|errors|stderr")
# An assertion writes only to stderr, which a test may discard. The crash handler and a worker's parent write to
# the log file.
EVIDENCE = ("ASSERT failed", "crashed with SIG", f"killed by signal {signal.SIGABRT.value}", "Sanitizer: ")

_directories = []
_expected = []
_failures = []


def expect(pattern):
    """Says that this program provokes crashes. From now on, reports that match the regular expression are ignored."""
    _expected.append(pattern)


def _note(report):
    """Returns whether the report is a failure."""
    if any(re.search(pattern, report) for pattern in _expected):
        return False
    if report not in _failures:
        _failures.append(report)
    return True


def read_output(source, lines):
    """Returns the failures in the lines of a process. They also fail the program when it exits."""
    reports = [f"{source}: {line.strip()}" for line in lines if any(words in line for words in EVIDENCE)]
    return [report for report in reports if _note(report)]


def _read_logs(directory):
    failures = []
    for folder, _, names in os.walk(directory):
        paths = (os.path.join(folder, name) for name in names if LOG_NAME.fullmatch(name))
        for path in filter(os.path.isfile, paths):  # A log may be a pipe or a device.
            with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as log:
                failures += read_output(path, log)
    return failures


class _WatchedPopen(subprocess.Popen):
    def _noted(self, status):
        if status == -signal.SIGABRT:
            _note(f"process {self.pid} aborted: {self.args}")
        return status

    def poll(self):
        return self._noted(super().poll())

    def wait(self, timeout=None):
        return self._noted(super().wait(timeout))


def _on_audit_event(event, arguments):
    if event == "tempfile.mkdtemp":
        _directories.append(arguments[0])
    elif event == "shutil.rmtree" and any(map(pathlib.Path(arguments[0]).is_relative_to, _directories)):
        if failures := _read_logs(arguments[0]):
            raise AssertionError("\n".join(failures))


def _on_exit():
    for directory in _directories:
        _read_logs(directory)
    if _failures:
        sys.stdout.flush()
        print("FAILED, because a process has crashed:", *_failures, sep="\n", file=sys.stderr, flush=True)
        os._exit(1)  # An exit handler has no other way to change the status.


def watch():
    """It hooks into the standard library, so that no harness and no test can forget the check. Call it once."""
    subprocess.Popen = _WatchedPopen
    # By default, a data race changes only the exit status, and most processes of a test are killed.
    os.environ.setdefault("TSAN_OPTIONS", "halt_on_error=1 abort_on_error=1")
    sys.addaudithook(_on_audit_event)
    atexit.register(_on_exit)
