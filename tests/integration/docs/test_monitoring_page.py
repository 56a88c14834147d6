# SPDX-License-Identifier: Apache-2.0
"""The monitoring guide's recipes report a service that is only short of instances."""

import re

import manual
from harness import AURORA, Cluster, aurora, ended, wait_until


def test_hourly_line_and_its_url_report_a_missing_instance(cluster: Cluster) -> None:
    (node,) = cluster.start(1)
    page = manual.page("problems-cron").replace("15m", "0")
    (job,) = re.findall(r"^\d+ \* \* \* \* root (.*)", page, re.M)
    (path,) = re.findall(r"`(/v1/problems\?.*?)`", page)

    def reports() -> tuple[bool, int]:
        script = f'aurora() {{ "$0" --data "{node.data}" "$@"; }}; {job}'
        return bool(ended("sh", "-c", script, AURORA).stdout), node.get(path).status_code

    assert node.register("web-1", ["web"]).ok
    wait_until(lambda: reports() == (False, 200), 30, "a calm cluster sends nothing")
    aurora("--data", node.data, "services", "--expect", "web=3")
    wait_until(lambda: reports() == (True, 503), 30, "both report the missing instances")


def test_forgotten_maintenance_is_not_mistaken_for_a_fault(cluster: Cluster) -> None:
    (node,) = cluster.start(1)
    assert node.register("web-1", ["web"]).ok
    aurora("--data", node.data, "services", "--expect", "web=2")
    why = ("--data", node.data, "why", "--service", "web")
    assert "Start or repair" in aurora(*why)
    assert node.post("/v1/peers/web-1/health", {"maintenance": True}).ok
    wait_until(lambda: "`aurora maintenance`" in aurora(*why), 30, "advice")
