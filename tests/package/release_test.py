"""The files that packaging/release.sh makes of the build in $CHAINRING_BUILD.

tests/containers/archive_test.py runs the archive on bare systems, and gives the chart to Helm.
"""

import os
import pathlib
import platform
import re
import subprocess
import tarfile
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ["CHAINRING_BUILD"])
VERSION = re.search(r'kChainringVersion = "(.*)"', (ROOT / "base/release.h").read_text()).group(1)
ARCHIVE = f"chainring-{VERSION}-linux-{platform.machine()}"
CHART = f"chainring-{VERSION}.tgz"


def output_of(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, **options).stdout


def source_packages(packages):
    return set(output_of("dpkg-query", "--show", "--showformat=${source:Package}\n", *packages).split())


def files_of_libraries():
    """The system's archives that the linker has read, and the system's headers that the program's sources include.

    The compiler's own archives are left out, because the GCC Runtime Library Exception asks for no notice.
    """
    loaded = re.findall(r"^LOAD (.*\.a)$", (BUILD / "packaging/portable.map").read_text(), re.MULTILINE)
    files = {os.path.realpath(path) for path in loaded if not re.search("libchainring_|/lib/gcc/", path)}
    for folder in re.findall(r"libchainring_(\w+)", " ".join(loaded)):
        for source in (ROOT / folder).rglob("*.[ch]*"):
            files.update(f"/usr/include/{name}" for name in re.findall(r"#include <(.*)>", source.read_text()))
    return list(filter(os.path.isfile, files))


def broken_links(manual):
    """The links of the pages in the folder `manual` that lead to no file, as (page, target)."""
    return [(str(page.relative_to(manual)), target) for page in manual.rglob("*.md")
            for target in re.findall(r"\]\((?!\w+:)([^)#\s]+)[)#]", page.read_text(encoding="utf-8"))
            if not (page.parent / target).exists()]


class Release(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        cls.files = folder / "a release"
        output_of(ROOT / "packaging/release.sh", BUILD, cls.files)
        output_of("tar", "-xf", cls.files / f"{ARCHIVE}.tar.gz", "-C", folder)
        cls.top = folder / ARCHIVE
        cls.program = cls.top / "bin/chainring"
        cls.licences = cls.top / "share/doc/chainring/licenses"
        cls.packages = [line.split()[0] for line in (cls.licences / "VERSIONS").read_text().splitlines()]

    def test_every_file_has_its_checksum(self):
        package = f"chainring_{VERSION}_{output_of('dpkg', '--print-architecture').strip()}.deb"
        names = [package, CHART, f"{ARCHIVE}.tar.gz"]
        self.assertCountEqual(os.listdir(self.files), [*names, "SHA256SUMS"])
        self.assertCountEqual((self.files / "SHA256SUMS").read_text().splitlines(),
                              output_of("sha256sum", *names, cwd=self.files).splitlines())

    def test_the_program_needs_only_the_c_library(self):
        needed = set(re.findall(r"NEEDED +(?!ld-linux)(\S+)", output_of("objdump", "-p", self.program)))
        self.assertEqual(needed - {"libm.so.6"}, {"libc.so.6"})
        self.assertIn(VERSION, output_of(self.program, "--version"))

    def test_the_archive_has_the_licence_of_everything_in_the_program(self):
        owners = {line.split(":")[0] for line in output_of("dpkg-query", "-S", *files_of_libraries()).splitlines()}
        self.assertLessEqual({"libssl-dev", "lua-bitop-dev", "libcli11-dev"}, owners)
        self.assertEqual(source_packages(owners) - source_packages(self.packages), set())
        self.assertEqual((self.licences.parent / "LICENSE").read_text(), (ROOT / "LICENSE").read_text())

    def test_the_archive_has_the_texts_that_the_licences_refer_to(self):
        notices = "".join((self.licences / package).read_text() for package in self.packages)
        named = set(re.findall(r"/usr/share/(common-licenses/[\w.-]*\w)", notices))
        self.assertIn("common-licenses/Apache-2.0", named)
        self.assertEqual({name for name in named if not (self.licences / name).is_file()}, set())

    def test_the_manuals_of_the_archive_and_the_package_have_every_file_that_they_link_to(self):
        unpacked = self.top.with_name("package")
        output_of("dpkg-deb", "--extract", *self.files.glob("*.deb"), unpacked)
        for prefix in (self.top, unpacked / "usr"):
            manual = prefix / "share/doc/chainring"
            self.assertTrue((manual / "README.md").is_file(), manual)
            self.assertEqual(broken_links(manual), [], manual)

    def test_the_readme_of_the_archive_says_how_to_start_and_names_files_that_exist(self):
        readme = (self.top / "README").read_text(encoding="utf-8")
        self.assertIn("bin/chainring up", readme)
        named = set(re.findall(r"\b(?:bin|share)/[\w./-]*\w", readme))
        self.assertIn("share/doc/chainring/docs/README.md", named)
        self.assertEqual({name for name in named if not (self.top / name).exists()}, set())

    def test_unpacking_the_archive_overwrites_no_configuration(self):
        self.assertCountEqual(os.listdir(self.top), ["README", "bin", "lib", "share"])
        self.assertEqual((self.top / "share/chainring/etc/chainring/secrets.env").stat().st_mode & 0o777, 0o600)

    def test_the_chart_has_the_alarms_in_place_of_the_link(self):
        with tarfile.open(self.files / CHART) as chart:
            self.assertEqual(chart.extractfile("chainring/alarms.yml").read(),
                             (ROOT / "packaging/alarms.yml").read_bytes())


if __name__ == "__main__":
    unittest.main(verbosity=2)
