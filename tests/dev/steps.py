"""Runs the steps of a long check, prints their times, and skips those that have passed before.

.ci/run calls it in three ways, and long.py uses its class:

  steps.py begin [--resume]   discards the record if the sources have changed, unless --resume is given
  steps.py run COMMAND...     runs one step; several steps may run at once
  steps.py end                prints the times of all steps, and discards the record
"""

import hashlib
import pathlib
import shlex
import shutil
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]


def digest_of_sources(root):
    """Covers all files that git does not ignore, whether they are committed or not."""
    names = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root,
                           stdout=subprocess.PIPE, text=True, check=True).stdout.split("\0")
    digest = hashlib.sha256()
    for name in sorted(names):
        if (root / name).is_file():
            digest.update(name.encode() + hashlib.sha256((root / name).read_bytes()).digest())
    return digest.hexdigest()


class Record:
    """The folder in which a check notes its progress."""

    def __init__(self, folder):
        self.folder = folder

    def read(self, name):
        path = self.folder / name
        return path.read_text(encoding="utf-8") if path.exists() else ""

    def append(self, name, text):
        with open(self.folder / name, "a", encoding="utf-8") as file:
            file.write(text)

    def begin(self, sources, resumes=False):
        """Discards what was noted for other sources, unless the caller `resumes` anyway."""
        if self.read("sources") == sources + "\n":
            return
        if not resumes:
            if self.passed():
                print("---- All steps run again, because some have passed with other sources.", flush=True)
            self.discard()
        self.folder.mkdir(parents=True, exist_ok=True)
        self.append("sources", sources + "\n")

    def has_seen_other_sources(self):
        return len(self.read("sources").split()) > 1

    def passed(self):
        """The seconds of the steps that have passed, by their commands."""
        return dict(line.rsplit("\t", 1) for line in self.read("passed").splitlines() if "\t" in line)

    def run(self, words, root):
        """Returns whether the step has passed, now or before."""
        command = shlex.join(words)
        if command in self.passed():
            print(f"---- {command} has passed before", flush=True)
            return True
        print(f"---- {command}", flush=True)
        began = time.monotonic()
        has_passed = subprocess.run(words, cwd=root, check=False).returncode == 0
        seconds = round(time.monotonic() - began)
        print(f"---- {command} {'passed' if has_passed else 'failed'} after {seconds} s", flush=True)
        if has_passed:
            self.append("passed", f"{command}\t{seconds}\n")
        return has_passed

    def discard(self):
        shutil.rmtree(self.folder, ignore_errors=True)


def main():
    record = Record(ROOT / "build" / "gate")
    match sys.argv[1:]:
        case ["begin", *options] if options in ([], ["--resume"]):
            record.begin(digest_of_sources(ROOT), resumes=bool(options))
        case ["run", *words]:
            if not record.run(words, ROOT):
                sys.exit("To go on from this step, run: bash .ci/run --resume")
        case ["end"]:
            for command, seconds in record.passed().items():
                print(f"{seconds:>6} s  {command}")
            print("All steps have passed.")
            if record.has_seen_other_sources():
                print("Some of them ran before the last change of the sources.")
            record.discard()
        case _:
            sys.exit("usage: bash .ci/run [--resume]")


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit("The run was interrupted. The same command resumes it.")
