"""RELEASES.md agrees with the program and with the recorded encodings. [releases-frozen]"""

import hashlib
import pathlib
import re
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FIRST_FROZEN = 32
FORMATS = {"snapshot": ("kSnapshotFormat", "coordinator/state/state.cc"),
           "identity": ("kFormat", "coordinator/group/identity.cc"),
           "append-only log": ("kLogFormat", "node/disk/log_format.h"),
           "map file": ("kMapFormat", "node/disk/map_format.h")}


def listed_releases():
    lines = [line for line in (ROOT / "RELEASES.md").read_text().splitlines() if line.startswith("|")]
    header, _, *rows = [[cell.strip(" `") for cell in line.strip("|").split("|")] for line in lines]
    return [dict(zip(header, row, strict=True)) for row in rows]


def constant(name, path):
    return re.search(rf'\b{name} = "?([\d.]+)', (ROOT / path).read_text()).group(1)


def checksum(wire_version):
    files = sorted((ROOT / f"tests/releases/wire-{wire_version}").glob("*.txt"))
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()[:12]


class Releases(unittest.TestCase):
    def test_the_last_row_is_this_program(self):
        last = listed_releases()[-1]
        self.assertEqual(last["release"], constant("kChainringVersion", "base/release.h"))
        self.assertEqual(last["wire version"], constant("kWireVersion", "base/release.h"))
        for column, place in FORMATS.items():
            self.assertEqual(last[column], constant(*place), column)

    def test_each_release_has_a_new_number_and_raises_the_wire_version_by_one_at_most(self):
        rows = listed_releases()
        for before, row in zip(rows, rows[1:]):
            self.assertRegex(before["commit"], "^[0-9a-f]{8}$")
            if int(before["wire version"]) >= FIRST_FROZEN:
                self.assertLess(*([int(part) for part in one["release"].split(".")] for one in (before, row)))
                self.assertIn(int(row["wire version"]) - int(before["wire version"]), (0, 1))

    def test_the_encodings_of_a_release_never_change(self):
        for row in listed_releases():
            if int(row["wire version"]) >= FIRST_FROZEN and row["commit"] != "not released":
                self.assertEqual(checksum(row["wire version"]), row["encodings"], f"release {row['release']}")

    def test_the_made_up_next_release_fits_the_code(self):
        subprocess.run(["patch", "-p1", "--dry-run", "--batch", "--forward", "-i", "tests/releases/next_release.patch"],
                       cwd=ROOT, check=True)


if __name__ == "__main__":
    unittest.main()
