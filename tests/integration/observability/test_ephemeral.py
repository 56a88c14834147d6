# SPDX-License-Identifier: Apache-2.0
"""A short-lived host can go without a problem or an alert, but its lost instances count."""

import json
import pathlib
import re

import pytest

from harness import Cluster, Node, aurora, run, wait_until
from known import start_instance

EPHEMERAL = ["--ephemeral", "on"]
RULES = pathlib.Path(__file__).resolve().parents[3] / "monitoring"


def problems(node: Node) -> set[str]:
    return {each["name"] for each in node.get("/v1/problems").json()["problems"]}


def wait_state(node: Node, name: str, state: str) -> None:
    wait_until(lambda: node.members().get(name) == state, 30, f"{name} is {state}")


def test_only_permanent_hosts_and_lost_instances_are_problems(cluster: Cluster) -> None:
    cluster.options += ["--orphan-grace", "1s"]
    node, _, _ = cluster.start(3)
    permanent = cluster.add("permanent", ["--forget-after", "5m"])
    stopped, killed = cluster.add("stopped", EPHEMERAL), cluster.add("killed", EPHEMERAL)
    cluster.wait_all_alive()
    start_instance(killed, "web-1", "web")
    wait_until(lambda: "web-1" in node.peers(), 30, "the instance is known")
    killed.kill()
    wait_state(node, "killed", "dead")
    for each in stopped, permanent:
        assert each.stop() == 0
        wait_state(node, each.name, "left")
    wait_until(lambda: "web-1" not in node.peers(), 30, "the instance is lost")
    assert problems(node) == {"permanent", "web"}
    members = node.get("/v1/members").json()["members"]
    assert {each["name"] for each in members if "ephemeral" in each} == {"stopped", "killed"}
    counts = re.findall(r'(\w+_members){state="(dead|left)"} ([1-9])', node.get("/metrics").text)
    assert set(counts) == {("aurora_members", "dead", "1"), ("aurora_members", "left", "2"),
                           ("aurora_permanent_members", "left", "1")}
    aurora("--data", node.data, "forget", "killed")
    wait_until(lambda: "killed" not in node.members(), 30, "the dead host is forgotten")
    assert problems(node) == {"permanent", "web"}


@pytest.mark.extended("needs Prometheus")
@pytest.mark.parametrize("state", ["dead", "left"])
def test_alerts_count_only_permanent_members(tmp_path: pathlib.Path, state: str) -> None:
    series = [("scaled", "members", 2), ("scaled", "permanent_members", 0),
              ("failed", "members", 2), ("failed", "permanent_members", 1)]
    (tmp_path / "test.yml").write_text(json.dumps({
        "rule_files": [str(RULES / "*.yml")],
        "tests": [{
            "interval": "1m",
            "input_series": [{"series": f'aurora_{name}{{job="{job}",state="{state}"}}',
                              "values": f"{count}x10"} for job, name, count in series],
            "promql_expr_test": [{
                "expr": 'count by (job) (ALERTS{alertstate="firing"})',
                "eval_time": "6m",
                "exp_samples": [{"labels": '{job="failed"}', "value": 1}],
            }],
        }],
    }))
    run("promtool", "test", "rules", tmp_path / "test.yml")
