# SPDX-License-Identifier: Apache-2.0
"""Tests the alerts, dashboard, metrics and service discovery with Prometheus' own programs."""

import json
import pathlib
import re
import subprocess

import pytest
import requests

from certificates import Authority
from harness import aurora, ended, free_port, wait_until

pytestmark = pytest.mark.extended("needs Prometheus")

ROOT = pathlib.Path(__file__).resolve().parents[3]
ALERTS = ROOT / "monitoring" / "aurora-alerts.yml"
DASHBOARD = ROOT / "monitoring" / "aurora-dashboard.json"


def names_in(text):
    return {re.sub("_(bucket|sum|count)$", "", name) for name in re.findall(r"\baurora_\w+", text)}


def test_each_alert_comes_when_it_must():
    # The timeout is long, because one of these tests simulates several days.
    rules = pathlib.Path(__file__).resolve().parent / "monitoring" / "alerts.yml"
    done = ended("promtool", "test", "rules", rules, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    tested = rules.read_text(encoding="utf-8")
    for alert in re.findall(r"alert: (\w+)", ALERTS.read_text(encoding="utf-8")):
        assert f"alertname: {alert}\n" in tested, f"{alert} is never expected"


def test_each_alert_leads_to_its_paragraph():
    rules = "".join(path.read_text(encoding="utf-8") for path in ALERTS.parent.glob("*.yml"))
    links = re.findall(r"alert: (\w+).*?runbook_url: (\S+)#(\S+)", rules, re.S)
    assert len(links) == rules.count("- alert: ") > 0
    for alert, page, anchor in links:
        assert anchor == alert.lower()
        heads = re.findall(r"^#+ (.*)", (ROOT / page).read_text(encoding="utf-8"), re.M)
        assert anchor in {re.sub(r"[^\w -]", "", head.lower()).replace(" ", "-") for head in heads}


def test_alerts_and_dashboard_ask_for_metrics_that_there_are(cluster, tmp_path):
    authority = Authority(tmp_path / "authority")
    chain, key = authority.sign("node")
    node = cluster.add("n0", ["--tls-cert", chain, "--tls-key", key])
    node.session.verify = str(authority.file)
    node.session.trust_env = False
    metrics = node.get("/metrics").text
    done = ended("promtool", "check", "metrics", input=metrics)
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")
    panels = json.loads(DASHBOARD.read_text(encoding="utf-8"))["panels"]
    asked = [target["expr"] for panel in panels for target in panel["targets"]]
    assert names_in(" ".join(asked) + ALERTS.read_text(encoding="utf-8")) <= names_in(metrics)
    rules = [{"record": f"panel:{number}", "expr": text.replace("$__rate_interval", "5m")}
             for number, text in enumerate(asked)]
    file = tmp_path / "panels.yml"
    file.write_text(json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
    done = ended("promtool", "check", "rules", file)
    assert done.returncode == 0, done.stdout + done.stderr


def prometheus_finds(node, folder, **access):
    """Checks that Prometheus finds the node through Aurora and scrapes it. `access` has its
    credentials."""
    host, port = node.http.rsplit(":", 1)
    node.register("node-0", ["aurora-node"], int(port), host, metadata={"zone": "eu 1"})
    node.register("mute", ["aurora-node"], 0, host)
    web = free_port()
    config = folder / "prometheus.yml"
    config.write_text(json.dumps({
        "global": {"scrape_interval": "1s"},
        "scrape_configs": [{
            "job_name": "aurora",
            "scheme": node.url("").partition(":")[0],
            "http_sd_configs": [{"url": node.url("/v1/prometheus?archetype=aurora-node"),
                                 "refresh_interval": "1s", **access}],
            "relabel_configs": [
                {"source_labels": ["__meta_aurora_metadata_zone"], "target_label": "zone"},
                {"source_labels": ["__meta_aurora_archetypes"], "regex": ".*,aurora-node,.*",
                 "action": "keep"}],
            **access,
        }],
    }))
    command = ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder}/db",
               f"--web.listen-address=127.0.0.1:{web}"]
    with (folder / "prometheus.log").open("w", encoding="utf-8") as log:
        with subprocess.Popen(command, stdout=log, stderr=log) as prometheus:
            try:
                def scraped():
                    answer = requests.get(f"http://127.0.0.1:{web}/api/v1/query", timeout=5,
                                          params={"query": 'aurora_peers{zone="eu 1"}'})
                    return answer.json()["data"]["result"]

                (result,), _ = wait_until(scraped, 30, "it has the node's metrics")
                assert result["metric"]["instance"] == node.http
                assert float(result["value"][1]) == node.metric("aurora_peers") >= 2
            finally:
                prometheus.terminate()


def test_prometheus_finds_peers_and_scrapes_them(cluster, tmp_path):
    prometheus_finds(cluster.add("n0"), tmp_path)


def test_prometheus_shows_a_token_and_knows_the_authority(cluster, tmp_path):
    """Uses the settings that the manual recommends."""
    authority = Authority(tmp_path / "authority")
    chain, key = authority.sign("node")
    keys, token = tmp_path / "keys", tmp_path / "token"
    keys.write_text(aurora("key", "new"))
    node = cluster.add("n0", ["--tls-cert", chain, "--tls-key", key,
                              "--key-file", str(keys), "--access", "all"])
    node.session.verify = str(authority.file)
    node.session.trust_env = False
    admin = aurora("token", "new", "--data", node.data, "--can", "admin")
    node.session.headers["Authorization"] = f"Bearer {admin}"
    token.write_text(aurora("token", "new", "--data", node.data, "--can", "read") + "\n")
    prometheus_finds(node, tmp_path, tls_config={"ca_file": str(authority.file)},
                     authorization={"type": "Bearer", "credentials_file": str(token)})


def test_targets_are_those_that_can_be_asked(node):
    node.register("p6", ["a"], 9100, "2001:db8::1")
    node.register("p4", ["a", "b"], 9100, "192.0.2.1", metadata={"x-y": 1, "list": [1], "z": "é"})
    targets = {one["targets"][0]: one["labels"] for one in node.get("/v1/prometheus").json()}
    assert set(targets) == {"[2001:db8::1]:9100", "192.0.2.1:9100"}
    assert targets["192.0.2.1:9100"] == {
        "__meta_aurora_peer_id": "p4", "__meta_aurora_home": "n0",
        "__meta_aurora_archetypes": ",a,b,", "__meta_aurora_metadata_x_y": "1",
        "__meta_aurora_metadata_z": "é", "__meta_aurora_health": "unknown",
    }
    assert len(node.get("/v1/prometheus", params={"archetype": "b"}).json()) == 1
    assert node.get("/v1/prometheus", params={"sort": "x"}).status_code == 400


def test_no_node_gives_a_list_that_may_lack_some(cluster):
    nodes = cluster.start(2)
    nodes[1].kill()
    late = cluster.add("n2", ["--join-wait", "30"], seeds=["127.0.0.1:1"])
    answer = late.get("/v1/prometheus")
    assert answer.status_code == 503 and "Retry-After" in answer.headers


def test_a_node_remembers_its_last_day(node):
    node.register("p", ["lamp"])
    told = node.get("/v1/history").json()
    assert told["seconds"] == 300 and len(told["samples"]) == 1
    now = told["samples"][-1]
    assert now["archetypes"] == [{"name": "lamp", "peers": 1}]
    assert (now["peers"], now["came"], now["went"], now["deaths"]) == (1, 1, 0, 0)
    assert now["requests"] >= 1
