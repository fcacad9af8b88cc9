"""Which packages ./dev installs on each system. A copy of the script runs with a fake os-release and a fake apt-get."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
REAL_PROGRAMS = ("bash", "sh", "env", "dirname", "readlink", "chmod", "rm", "mkdir", "tee", "grep", "sort", "ln")
NEW_TOOLS = {"c++": "16.2.0", "cmake": "cmake version 4.10.1", "node": "v26.1.0"}


class Systems(unittest.TestCase):
    def dev(self, system, call="main prepare", installed="git", apt_status=0, kernel="Linux",
            versions=NEW_TOOLS, micromamba=False):
        """Runs a function of the script. Its result has `calls`, the words that apt-get and cmake were given."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        script = (ROOT / "dev").read_text()
        for real, fake in (('. "$ROOT/cmake/packages.sh"', (ROOT / "cmake/packages.sh").read_text()),
                           ('. "$ROOT/cmake/toolchain.sh"', (ROOT / "cmake/toolchain.sh").read_text()),
                           ("/etc/os-release", f"{folder}/os-release"), ("/usr/sbin/policy-rc.d", f"{folder}/policy"),
                           ('\nmain "$@"', f"\n{call}")):
            self.assertIn(real, script)
            script = script.replace(real, fake)
        (folder / "dev").write_text(script)
        (folder / "os-release").write_text('ID={}\nVERSION_ID="{}"\n'.format(*system.split()))
        (folder / "calls").touch()
        record = f'echo "$@" >>{folder}/calls'
        fakes = {"id": "echo 0", "apt-get": f"{record}; exit {apt_status}", "uname": f"echo {kernel}",
                 "dpkg-query": f"case $3 in {installed}) echo installed; esac"}
        for name, version in versions.items():
            fakes[name] = f"case $1 in *version) echo {version} ;; *) {record} ;; esac"
        if micromamba:
            fakes["micromamba"] = record
        for name, text in fakes.items():
            (folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (folder / name).chmod(0o755)
        for name in REAL_PROGRAMS:
            (folder / name).symlink_to(shutil.which(name))
        result = subprocess.run(["bash", folder / "dev"], env={"PATH": str(folder)}, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, check=False)
        self.assertFalse((folder / "policy").exists())
        result.calls = set((folder / "calls").read_text().split())
        return result

    def test_each_system_gets_the_missing_packages_under_its_own_names(self):
        for system, wanted in (("debian 12", {"libboost1.81-dev", "catch2"}), ("debian 13", {"libboost-dev", "catch2"}),
                               ("ubuntu 24.04", {"libboost-dev", "catch2"}),
                               ("ubuntu 26.04", {"libboost-dev", "libcatch2-dev"})):
            with self.subTest(system):
                result = self.dev(system)
                self.assertEqual(result.returncode, 0, result.stderr)
                self.assertLessEqual({"install", "ninja-build", *wanted}, result.calls)
                self.assertNotIn("git", result.calls)

    def test_a_package_that_is_installed_under_its_ubuntu_name_is_not_missing(self):
        result = self.dev("ubuntu 24.04", "ensure_packages linux-perf", installed="linux-tools-generic")
        self.assertEqual((result.returncode, result.calls), (0, set()))

    def test_apt_is_not_asked_for_what_ubuntu_lacks(self):
        result = self.dev("ubuntu 24.04", "ensure_packages chromium chromium-driver ruby-redis-clustering")
        self.assertEqual((result.returncode, result.calls), (0, set()))
        self.assertIn("only as a snap", result.stderr)

    def test_other_systems_get_advice_and_no_installation(self):
        for system, advice in (("ubuntu 22.04", "22.04 is too old: .*Boost 1.81"),
                               ("fedora 42", "equivalents of .* libssl-dev")):
            with self.subTest(system):
                result = self.dev(system)
                self.assertEqual((result.returncode, result.calls), (0, set()))
                self.assertRegex(result.stderr, advice)

    def test_only_a_tool_that_is_too_old_is_installed(self):
        for old, wanted in (({}, set()), ({"cmake": "cmake version 3.25.1"}, {"cmake=4.4"}),
                            ({"node": "v18.19.0"}, {"nodejs=26"})):
            with self.subTest(old):
                result = self.dev("debian 12", "ensure_compiler_and_cmake; ensure_node", versions=NEW_TOOLS | old,
                                  micromamba=True)
                self.assertEqual(result.returncode, 0, result.stderr)
                self.assertEqual({word for word in result.calls if "=" in word}, wanted)

    def test_an_old_compiler_without_micromamba_gets_advice(self):
        result = self.dev("debian 12", versions=NEW_TOOLS | {"c++": "12"})
        self.assertEqual(result.returncode, 1)
        self.assertRegex(result.stderr, "GCC 16 is missing.*micromamba")

    def test_a_failure_on_ubuntu_names_the_usual_cause(self):
        result = self.dev("ubuntu 24.04", apt_status=100)
        self.assertEqual(result.returncode, 1)
        self.assertIn("universe", result.stderr)

    def test_warnings_are_errors_on_no_system(self):
        for system in ("debian 12", "debian 13", "ubuntu 24.04"):
            self.assertNotIn("WERROR", " ".join(self.dev(system, "configure release").calls))
        self.assertNotIn("WERROR", (ROOT / "CMakePresets.json").read_text())

    def test_the_linter_fails_on_a_warning_and_on_a_failed_build(self):
        for build, status in (("echo built", 0), ("echo 'a.cc:1:2: warning: unused' >&2", 1), ("[[ $# == 2 ]]", 1)):
            call = f'build() {{ {build}; }}; mkdir -p "$ROOT/build/release"; main lint --warnings'
            self.assertEqual(self.dev("debian 12", call).returncode, status, build)

    def test_macos_is_sent_to_the_container_at_once(self):
        result = self.dev("none 0", "main up", kernel="Darwin")
        self.assertEqual((result.returncode, result.calls), (1, set()))
        self.assertRegex(result.stderr, "needs Linux.*docs/operations/containers.md")

    def test_a_mistyped_option_starts_no_build(self):
        for verb in ("package", "release"):
            result = self.dev("debian 12", f"main {verb} --noprofile")
            self.assertEqual((result.returncode, result.calls), (2, set()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
