"""The chart, its values for the scenes of tests/pods, and the charts of made-up later releases."""

import pathlib
import shutil

import yaml

import tools

CHART = tools.ROOT / "packaging/chart"


def chart_values(values):
    def role(name, **own):
        return {"settings": values.settings(name), **own}

    return {"image": {"tag": values.image},
            "auth": {"existingSecret": "auth"},
            "appendonly": values.appendonly,
            "updateStrategy": "OnDelete" if values.on_delete else "RollingUpdate",
            "timing": {"leaseMs": values.lease_ms, "requestTimeoutMs": values.request_timeout_ms},
            "backup": {"enabled": values.backups > 0, "keep": values.backups or 1, "accessMode": "ReadWriteMany",
                       "mountInRouters": values.routers_save},
            "coordinators": role("coordinator", readmit=values.readmit),
            "nodes": role("node", replicas=values.nodes, wanted=values.wanted_nodes, workers=values.workers,
                          terminationGracePeriodSeconds=values.grace_seconds),
            "routers": role("router", preStopSeconds=values.pre_stop_seconds)}


def about(chart):
    return yaml.safe_load((chart / "Chart.yaml").read_text(encoding="utf-8"))


def wire_version(chart):
    return int(about(chart)["annotations"]["chainring/wire-version"])


def later_chart(folder, steps):
    """Copies the chart into the folder, and raises its wire version. One step gives the release 99.0.0."""
    chart = shutil.copytree(CHART, pathlib.Path(folder) / "chart")
    number = f"99.{steps - 1}.0"
    changes = {"version": number, "appVersion": number,
               "annotations": {"chainring/wire-version": str(wire_version(CHART) + steps)}}
    (chart / "Chart.yaml").write_text(yaml.safe_dump(about(CHART) | changes), encoding="utf-8")
    return chart
