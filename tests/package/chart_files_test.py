"""The Helm chart agrees with the program's sources. This needs no Helm; tests/containers/chart_test.py does."""

import json
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "packaging/chart"
SCHEMA = json.loads((CHART / "values.schema.json").read_text(encoding="utf-8"))


def found(pattern, path):
    return re.search(pattern, (ROOT / path).read_text(encoding="utf-8"), re.MULTILINE).group(1)


def settings():
    """{name: its row} of all settings."""
    rows = (ROOT / "base/settings/setting_rows.inc").read_text(encoding="utf-8").split("\nSETTING(")[1:]
    return {row.split('"')[1]: row for row in rows}


class ChartFiles(unittest.TestCase):
    def test_every_variable_in_the_templates_is_a_setting(self):
        known = set()
        for name, row in settings().items():
            variable = "CHAINRING_" + name.upper().replace("-", "_")
            known |= {variable, variable + "_FILE"} if f'"{name}", secret' in row else {variable}
        used = {variable for path in (CHART / "templates").iterdir()
                for variable in re.findall(r"\bCHAINRING_[A-Z_]+", path.read_text(encoding="utf-8"))}
        self.assertIn("CHAINRING_PEER_SECRET_FILE", used)
        self.assertEqual(used - known, set())

    def test_the_versions_are_those_of_the_program(self):
        release = found(r'kChainringVersion = "(.*)"', "base/release.h")
        self.assertEqual(found(r"^version: (.*)", CHART / "Chart.yaml"), release)
        self.assertEqual(found(r'^appVersion: "(.*)"', CHART / "Chart.yaml"), release)
        self.assertEqual(found(r'chainring/wire-version: "(.*)"', CHART / "Chart.yaml"),
                         found(r"kWireVersion = (\d+)", "base/release.h"))
        self.assertEqual(found(r"\$firstRolling := (\d+)", CHART / "templates/_checks.tpl"),
                         found(r"kFirstClusterVersion = (\d+)", "base/release.h"))

    def test_the_schema_lists_all_settings(self):
        """The program ignores a variable with a mistyped name, so the schema has to refuse it."""
        self.assertCountEqual(SCHEMA["definitions"]["settings"]["propertyNames"]["enum"], list(settings()))

    def test_the_schema_offers_the_eviction_policies_of_the_program(self):
        choices = re.search(r'\.choices = ((?:"[^"]*"\s*)+)', settings()["maxmemory-policy"]).group(1)
        self.assertEqual(SCHEMA["properties"]["maxmemoryPolicy"]["enum"], re.findall(r"[a-z-]+", choices))

    def test_the_chart_has_no_copy_of_the_alarms(self):
        self.assertEqual((CHART / "alarms.yml").resolve(), ROOT / "packaging/alarms.yml")


if __name__ == "__main__":
    unittest.main(verbosity=2)
