"""Prometheus' own engine on series that a test gives it, for the alarms and the dashboard."""

import json
import subprocess
import tempfile


def play(tests, rule_files=(), interval="15s"):
    """Runs tests in the form of `promtool test rules`; raises AssertionError with what it says of those that fail."""
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        json.dump({"rule_files": rule_files, "evaluation_interval": interval, "tests": tests}, file)  # JSON is YAML
        file.flush()
        run = subprocess.run(["promtool", "test", "rules", file.name], capture_output=True, text=True, check=False)
    if run.returncode != 0:
        raise AssertionError(run.stdout + run.stderr)


def case(series, minutes, expected):
    """A test for play(). `series` is {series: its values, one each 15 s}; `expected` is {expression: the label sets
    that it gives after so many minutes, each with the value 1}."""
    return {
        "interval": "15s",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [{"expr": expression, "eval_time": f"{minutes}m",
                              "exp_samples": [{"labels": labels, "value": 1} for labels in results]}
                             for expression, results in expected.items()],
    }
