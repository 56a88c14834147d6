# SPDX-License-Identifier: Apache-2.0
"""Runs the manifests and the manual's recipes on a real Kubernetes cluster of three hosts."""

from __future__ import annotations

import contextlib
from typing import Any, Iterator

import pytest
import yaml
from docker_hosts import Lab
from harness import wait_until
from kube_hosts import Kubernetes
from manual import example
from recipes import alive_ids, await_healthy, commands, follow, token_ids

pytestmark = [
    pytest.mark.extended("needs root and `make static`", minutes=6),
    pytest.mark.release_check("runs Kubernetes"),
]

IMAGE = commands("kubernetes-apply")[0].split()[-1]
IN_POD = "kubectl exec aurora-0 -- aurora"
WEB_IMAGE = f"""FROM localhost/web
COPY --from={IMAGE} /usr/bin/aurora /usr/bin/
RUN echo ok >/www/health
ENTRYPOINT ["aurora", "run", "--archetype", "web", "--port", "8080", "--check", "/health", "--"]
CMD ["httpd", "-f", "-p", "8080", "-h", "/www"]
"""
# Prints a line for each round: a lookup over HTTP, and a request to the address that DNS returns.
CLIENT = """while :; do
    timeout 10 wget -q -O - 'http://aurora:4780/discover?archetype=web' | grep -q peer_id &&
        timeout 10 wget -q -O - http://web.aurora.:8080/health || echo failed
    sleep 0.2
done"""
SERVERS = "pods -l app.kubernetes.io/name=aurora"


def restricted(pod: dict[str, Any]) -> dict[str, Any]:
    """Completes a pod's specification for the `restricted` Pod Security Standard."""
    pod["securityContext"] = {"runAsNonRoot": True, "runAsUser": 65534,
                              "seccompProfile": {"type": "RuntimeDefault"}}
    pod["containers"][0]["securityContext"] = {"allowPrivilegeEscalation": False,
                                               "capabilities": {"drop": ["ALL"]}}
    return pod


def service_address(cluster: Kubernetes) -> str:
    return cluster.get("service aurora")["spec"]["clusterIP"]


def await_rollout(cluster: Kubernetes, what: str) -> None:
    cluster.first.do(f"kubectl rollout status {what} --timeout 280s", timeout_s=300)


def members_by_pod(cluster: Kubernetes) -> list[set[str]]:
    return [alive_ids(cluster.first, f"http://{pod['status']['podIP']}:4780")
            for pod in cluster.get(SERVERS)["items"]]


@pytest.fixture(scope="module")
def started() -> Iterator[tuple[Kubernetes, list[set[str]]]]:
    """Applies the manifests. Also returns the members that each pod had when all were ready."""
    with Lab() as lab:
        cluster = Kubernetes(lab, 3)
        cluster.first.aurora_image(IMAGE)
        cluster.load(IMAGE)
        cluster.first.do("kubectl label namespace default "
                         "pod-security.kubernetes.io/enforce=restricted")
        follow(cluster.first, "kubernetes-apply")
        await_rollout(cluster, "statefulset/aurora")
        yield cluster, members_by_pod(cluster)


@pytest.fixture(scope="module")
def cluster(started: tuple[Kubernetes, list[set[str]]]) -> Kubernetes:
    """Adds the manual's stub domain and Deployment, and a pod that uses both."""
    cluster, _ = started
    stub_domain = example("kubernetes-stub-domain")
    cluster.extend_corefile(stub_domain.replace("10.96.0.47", service_address(cluster)))
    spec = yaml.safe_load(example("kubernetes-service", "yaml"))["spec"]
    image = restricted(spec["template"]["spec"])["containers"][0]["image"]
    spec["template"]["metadata"] = {"labels": {"app": "web"}}
    cluster.first.build(image, WEB_IMAGE)
    cluster.load(image)
    follow(cluster.first, "kubernetes-service")
    client = {"name": "client", "image": image, "command": ["sh", "-c", CLIENT]}
    cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
                   "spec": {**spec, "replicas": 2, "selector": {"matchLabels": {"app": "web"}}}},
                  {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"},
                   "spec": restricted({"containers": [client]})})
    await_rollout(cluster, "deployment/web")
    wait_until(lambda: client_log(cluster)[-10:] == ["ok"] * 10, 90, "the client reaches web")
    return cluster


def client_log(cluster: Kubernetes) -> list[str]:
    return cluster.first.run("kubectl logs client")[1].splitlines()


@contextlib.contextmanager
def no_request_fails(cluster: Kubernetes) -> Iterator[None]:
    start = len(client_log(cluster))
    yield
    end = len(client_log(cluster)) + 10
    wait_until(lambda: len(client_log(cluster)) >= end, 90, "the client carries on")
    rounds = client_log(cluster)[start:]
    print(len(rounds), "rounds")
    assert [line for line in rounds if line != "ok"] == []


def test_new_pods_become_ready_as_one_cluster_although_dns_caches(
        started: tuple[Kubernetes, list[set[str]]]) -> None:
    cluster, members = started
    assert all(len(each) > 1 for each in members), "no pod is ready on its own"
    assert len({pod["spec"]["nodeName"] for pod in cluster.get(SERVERS)["items"]}) == 3


def test_a_service_outlasts_its_first_token(cluster: Kubernetes) -> None:
    node = f"http://{service_address(cluster)}:4780"
    instances = await_healthy(cluster.first, node, 2)
    pods = [pod["metadata"]["name"] for pod in cluster.get("pods -l app=web")["items"]]

    def mounted_tokens() -> set[str]:
        return {cluster.first.do(f"kubectl exec {pod} -- cat /run/tokens/token") for pod in pods}

    (old_id,), old = token_ids(cluster.first, IN_POD), mounted_tokens()
    follow(cluster.first, "kubernetes-service")
    wait_until(lambda: not mounted_tokens() & old, 120, "the pods have the new token")
    cluster.first.do(f"{IN_POD} token revoke {old_id}")
    assert await_healthy(cluster.first, node, 2) == instances
    wait_until(lambda: client_log(cluster)[-10:] == ["ok"] * 10, 90, "the client reaches web")


def test_an_upgrade_fails_no_request_and_causes_no_warning(cluster: Kubernetes) -> None:
    before = members_by_pod(cluster)
    cluster.first.do(f"docker tag {IMAGE} {IMAGE}-next")
    cluster.load(f"{IMAGE}-next")
    with no_request_fails(cluster):
        cluster.first.do(f"deploy/kubernetes/apply {IMAGE}-next")
        await_rollout(cluster, "statefulset/aurora")
    wait_until(lambda: members_by_pod(cluster) == before, 60, "the volumes kept the identities")
    assert "FailedPreStopHook" not in {event["reason"] for event in cluster.get("events")["items"]}


def test_a_deployment_of_the_service_fails_no_request(cluster: Kubernetes) -> None:
    with no_request_fails(cluster):
        cluster.first.do("kubectl rollout restart deployment/web")
        await_rollout(cluster, "deployment/web")
        wait_until(lambda: len(cluster.get("pods -l app=web")["items"]) == 2, 90,
                   "the old pods have stopped")
