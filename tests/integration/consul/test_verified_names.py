# SPDX-License-Identifier: Apache-2.0
"""With the guide's settings, a name alone never connects two containers."""

from __future__ import annotations

import os

import pytest

from harness import Cluster, Node, wait_until
from stacks import FORBIDDEN, LOGIN, Labels, Stacks, guide_options, predict
from test_consul_labels import BLOG, CHAIN, DISABLED, ENABLED, PORT, RULE, USERS, container
from test_consul_labels import labels_of as labels_with_guards
from test_consul_labels import fixture_strict  # noqa: F401  (fixture)
from test_consul_routes import add, report

pytestmark = pytest.mark.uses_addons

STEPS = 5000 if os.environ.get("AURORA_TEST_SEEDS") == "all" else 400
ENTRY, PARENT = RULE.replace("rule", "entryPoints"), RULE.replace("rule", "parentRefs")
MANY = ",".join(map(str, range(17)))
ADMIN = {BLOG: "B", PORT: "2", PORT.replace("shop", "admin"): "1"}
SERVICE = RULE.replace("rule", "service")
HOME, PRIVATE = ("outer", "a", "/"), ("outer", "a", "/admin")


def labels_of(node: Node, service: str) -> dict[str, Labels]:
    return {peer: {k: v for k, v in labels.items() if "-guard-" not in k and "-deny-" not in k}
            for peer, labels in labels_with_guards(node, service).items()}  # fmt: skip


def compose(node: Node, name: str, day: int, labels: Labels) -> None:
    add(node, name, name, address=f"127.0.1.{day}", metadata={
        "compose_project": name.split("-")[0], "created": f"2026-01-0{day}T00:00:00Z",
        "container": "tenant-1", "labels": {**ENABLED, **labels}})  # fmt: skip


@pytest.fixture(name="guided")
def fixture_guided(cluster: Cluster) -> Node:
    return cluster.add("guided", guide_options()).wait_converged()


def test_requests_reach_only_containers_that_ask_for_them(guided: Node) -> None:
    stacks, served, shared = Stacks(guided), 0, 0
    for _ in stacks.steps(STEPS):
        results = predict(guided)
        assert not stacks.violations(results), stacks.running
        served += any(results.values())
        shared += any(len(found) > 1 for found in results.values())
    assert served > STEPS / 2 and shared > STEPS / 100
    assert guided.stop() == 0 and not guided.said("consul.name_unverified")


def test_the_same_property_fails_without_the_option(strict: Node) -> None:
    stacks = Stacks(strict)
    assert any(stacks.violations(predict(strict)) for _ in stacks.steps(STEPS))


def test_replica_has_every_rule_on_the_same_entry_points(guided: Node) -> None:
    for old, new, is_replica in [
        ({RULE: "A"}, {RULE: "B"}, False),
        ({RULE: "A"}, {RULE: "A", CHAIN: "auth"}, True),
        ({RULE: "A(`x`) || B"}, {RULE: "C||B||A( `x` )"}, True),
        ({RULE: "A || B"}, {RULE: "A", BLOG: "B"}, True),
        ({RULE: "A || B"}, {RULE: "A"}, False),
        ({RULE: "A"}, {RULE: "C && (B || A || D)"}, False),
        ({RULE: "A"}, {RULE: "B(`)||A||(`)"}, False),
        ({RULE: "A"}, {RULE: r'B("\")||A||(")'}, False),
        ({RULE: "A(`x y`)"}, {RULE: "A(`xy`)"}, False),
        ({RULE: "A", ENTRY: "x"}, {RULE: "A", ENTRY.lower(): "y, x"}, True),
        ({RULE: "A"}, {RULE: "A", ENTRY: "x"}, False),
        ({RULE: "A", ENTRY: MANY}, {RULE: "A || B", ENTRY: MANY}, True),
        ({RULE: "A", ENTRY: MANY}, {RULE: "A", ENTRY: f"x{MANY}"}, False),
        ({RULE: "A", PARENT: "x@file"}, {RULE: "A", PARENT: "y@file"}, False),
        ({RULE: "A", "traefik.tags": "public"}, {RULE: "A", "traefik.tags": "private"}, False),
        ({RULE: "A", PORT: "1"}, {BLOG: "A", PORT: "2"}, True),
        ({RULE: "A", PORT: "1"}, {RULE.replace("http", "tcp"): "A", PORT: "2"}, False),
        ({RULE: "A", PORT: "1"}, {RULE: "A", **ADMIN}, True),
        ({RULE: "A"}, {RULE: "A", **ADMIN}, False),
        ({RULE: "A"}, {}, True),
        ({PORT: "1"}, {BLOG: "A", PORT: "2"}, False),
    ]:  # fmt: skip
        container(guided, "old", "shop", 1, old)
        container(guided, "new", "shop", 2, new)
        found = labels_of(guided, "shop")
        inherited = {**found["old"], **({PORT: "2"} if PORT in old else {})}
        assert found["old"] == {**ENABLED, **old}
        assert found["new"] == (inherited if is_replica else DISABLED), new


def test_sites_with_one_rule_but_their_own_routers_keep_their_logins(guided: Node) -> None:
    container(guided, "open", "shop", 1, {BLOG: "A"})
    container(guided, "closed", "shop", 2, {RULE: "A", CHAIN: "auth@file"})
    assert labels_of(guided, "shop")["closed"][CHAIN] == "auth@file"


def test_changed_rule_takes_over_when_the_last_old_instance_stops(guided: Node) -> None:
    container(guided, "old", "shop", 1, {RULE: "A || B"})
    container(guided, "new", "shop", 2, {RULE: "A"})
    report(guided, "old", maintenance=True)
    assert labels_of(guided, "shop")["new"] == DISABLED
    assert "traefik.enable=false" not in guided.get("/v1/catalog/services").json()["shop"]
    assert guided.session.delete(guided.url("/v1/peers/old"), timeout=5).ok
    assert labels_of(guided, "shop") == {"new": {**ENABLED, RULE: "A"}}
    assert guided.stop() == 0
    (line,) = guided.said("consul.name_conflict")
    assert "peer_id=new" in line and "owner=old" in line


def test_orphan_keeps_its_names(cluster: Cluster, guided: Node) -> None:
    other = cluster.add("other", ["--seed", guided.gossip]).wait_converged()
    container(other, "live", "shop", 1, {RULE: "A"})
    container(guided, "staging", "shop", 2, {RULE: "B"})
    cluster.wait_views_equal()
    other.kill()
    wait_until(lambda: "node is gone" in guided.get("/v1/health/checks/shop").text, 60, "orphaned")
    assert labels_of(guided, "shop") == {"live": {**ENABLED, RULE: "A"}, "staging": DISABLED}


def test_services_that_differ_only_in_case_share_no_implicit_service(guided: Node) -> None:
    container(guided, "closed", "shop", 1, {RULE: "A", CHAIN: "auth@file"})
    container(guided, "open", "Shop", 2, {})
    assert labels_of(guided, "Shop")["open"] == DISABLED


def test_shared_chain_cannot_redefine_a_docker_name(guided: Node) -> None:
    key = "traefik.http.middlewares.all.chain.middlewares"
    container(guided, "a", "photos", 1, {key: "auth@docker", USERS: "guest"})
    container(guided, "b", "admin", 2, {key: "auth@docker", CHAIN: "all"})
    assert labels_of(guided, "photos")["a"][key] == "auth"
    assert labels_of(guided, "admin")["b"] == DISABLED


def test_container_with_two_routers_carries_the_middlewares_that_it_uses(guided: Node) -> None:
    key = "traefik.http.middlewares.all.chain.middlewares"
    own = {RULE: "A", BLOG: "B", CHAIN: "all,x@file,y@docker"}
    container(guided, "a", "shop", 1, own)
    container(guided, "b", "chain", 2, {key: "auth,all"})
    added = set(labels_of(guided, "shop")["a"]) - {*ENABLED, *own}
    assert added == {key}
    container(guided, "c", "login", 3, {USERS: "ada"})
    assert labels_of(guided, "shop")["a"] == {**ENABLED, **own, key: "auth,all", USERS: "ada"}


def test_guard_has_the_tls_options_and_ties_with_no_lower_router(guided: Node) -> None:
    for low, high in (1, 2), (-1, 1), (7, 8):
        compose(guided, "p-web", 1, {
            BLOG: "Host(`a`)", BLOG.replace("rule", "priority"): str(low),
            BLOG.replace("rule", "tls.options"): "mutual@file",
            RULE: "Path(`/admin`)", RULE.replace("rule", "priority"): str(high),
            CHAIN: "gone@file", RULE.replace("rule", "tls.options"): "mutual@file"})  # fmt: skip
        results = predict(guided)
        assert (results[HOME], results[PRIVATE]) == ({("127.0.1.1", "")}, {FORBIDDEN})
    assert list(labels_with_guards(guided, "p-web")["p-web"].values()).count("mutual@file") == 3


def test_sidecar_in_maintenance_keeps_its_path_closed(guided: Node) -> None:
    compose(guided, "p-web", 1, {BLOG: "Host(`a`)"})
    assert predict(guided)[PRIVATE] == {("127.0.1.1", "")}
    compose(guided, "p-login", 2, {RULE: "Host(`a`) && Path(`/admin`)", CHAIN: "auth@docker",
                                   SERVICE: "p-web"})  # fmt: skip
    assert predict(guided)[PRIVATE] == {("127.0.1.1", "docker")}
    report(guided, "p-login", maintenance=True)
    assert predict(guided)[PRIVATE] == {FORBIDDEN}
    compose(guided, "p-web", 1, {})
    assert predict(guided)["outer", "tenant-1.example.com", "/"] == {("127.0.1.1", "")}


def routers(**all_fields: Labels) -> Labels:
    return {f"traefik.http.routers.{name}.{key}": value
            for name, fields in all_fields.items() for key, value in fields.items()}  # fmt: skip


def test_error_pages_come_from_the_same_stack(guided: Node) -> None:
    compose(guided, "p-web", 1, {BLOG: "Host(`b`)"})
    for name, expected in ("p-front", "p-web"), ("q-front", "p-web-not-in-this-stack"):
        key = f"traefik.http.middlewares.{name}.errors.service"
        texts = {f"traefik.http.middlewares.{name}2.headers.customrequestheaders.service": "x",
                 f"traefik.http.services.{name}.loadbalancer.sticky.cookie.name": "x"}  # fmt: skip
        compose(guided, name, 2, {key: "p-web", **texts})
        assert labels_of(guided, name)[name].items() >= {key: expected, **texts}.items()


def test_no_router_gets_between_a_default_rule_and_its_guard(guided: Node) -> None:
    for public, is_refused in [
        ({"rule": "Host(`a`) && (Path(`/x`) || Path(`/y`))"}, False),
        ({"entrypoints": "inner", "middlewares": "redirect@file"}, False),
        ({"entrypoints": "inner", "rule": "Path(`/`)"}, False),
        ({"priority": "7"}, False), ({"priority": "1000"}, False),
        ({"priority": "8"}, True), ({"rule": "Path(`/`)"}, True),
        ({"rule": "Host(`a`) || Path(`/`)"}, True), ({"rule": "!Host(`a`)"}, True),
    ]:  # fmt: skip
        closed = {"middlewares": "gone@file", "entrypoints": "outer"}
        compose(guided, "p-web", 1, routers(closed=closed, public=public))
        assert (labels_of(guided, "p-web")["p-web"] == DISABLED) == is_refused, public
        assert ("could bypass a login" in guided.get("/v1/problems").text) == is_refused, public
    assert guided.stop() == 0 and len(guided.said("consul.router_unguarded")) == 1


def test_no_router_of_a_neighbour_ties_with_a_guard(guided: Node) -> None:
    for fields, result in [({"middlewares": "gone@file", "service": "p-web"}, FORBIDDEN),
                           ({}, ("127.0.1.2", ""))]:  # fmt: skip
        closed = {"rule": "Path(`/admin`)", "priority": "3", **fields}
        compose(guided, "p-login", 2, routers(closed=closed))
        for priority in "1", "2":
            compose(guided, "p-web", 1, routers(web={"rule": "Host(`a`)", "priority": priority}))
            results = predict(guided)
            assert (results[HOME], results[PRIVATE]) == ({("127.0.1.1", "")}, {result})
    report(guided, "p-login", maintenance=True)
    assert predict(guided)[PRIVATE] == {FORBIDDEN}


def test_proxy_in_maintenance_keeps_its_path_closed(guided: Node) -> None:
    compose(guided, "p-web", 1, {BLOG: "Host(`a`)"})
    compose(guided, "p-login", 2, {RULE: "Host(`a`) && Path(`/admin`)"})
    assert predict(guided)[PRIVATE] == {("127.0.1.2", "")}
    report(guided, "p-login", maintenance=True)
    assert (predict(guided)[HOME], predict(guided)[PRIVATE]) == ({("127.0.1.1", "")}, {FORBIDDEN})


def test_no_router_waits_below_a_sidecar_with_the_default_rule(guided: Node) -> None:
    compose(guided, "p-web", 1, {BLOG: "Path(`/`)"})
    compose(guided, "p-login", 2, {CHAIN: "auth@docker", SERVICE: "p-web"})
    report(guided, "p-login", maintenance=True)
    assert not predict(guided)["outer", "tenant-1.example.com", "/"]


def test_service_of_another_project_or_host_is_out_of_reach(cluster: Cluster, guided: Node) -> None:
    other = cluster.add("other", [*guide_options(), "--seed", guided.gossip]).wait_converged()
    compose(guided, "p-web", 1, {BLOG: "Host(`b`)", PORT: "1"})
    for node, name in (guided, "q-front"), (other, "p-front"):
        for service in "shop", "shop@docker", "shop@consulcatalog":
            compose(node, name, 2, {SERVICE.replace("shop", name): service})
            cluster.wait_views_equal()
            assert "shop-not-in-this-stack" in labels_of(guided, name)[name].values()


def test_login_that_has_lost_its_name_is_not_replaced_by_the_winner(guided: Node) -> None:
    key = f"traefik.http.middlewares.auth.{LOGIN}"
    compose(guided, "p-login", 1, {key: "ada"})
    compose(guided, "p-web", 2, {RULE: "Host(`a`)", CHAIN: "auth"})
    compose(guided, "q-login", 3, {key: "guest"})
    assert predict(guided)[HOME] == {("127.0.1.2", "ada")}
    compose(guided, "p-login", 4, {key: "ada"})
    assert predict(guided)[HOME] == {FORBIDDEN}


def test_without_the_option_routes_stay_and_a_warning_names_it(strict: Node) -> None:
    container(strict, "live", "shop", 1, {RULE: "A", CHAIN: "auth@docker"})
    container(strict, "wider", "shop", 2, {RULE: "A || C"})
    container(strict, "staging", "shop", 3, {RULE: "B"})
    container(strict, "local", "login", 4, {USERS: "ada"}, address="127.0.0.1")
    assert labels_of(strict, "shop")["staging"] == {**ENABLED, RULE: "A", CHAIN: "auth"}
    container(strict, "photos", "photos", 3, {USERS: "guest"})
    report(strict, "staging", weight=2)
    assert labels_of(strict, "shop")["live"][CHAIN] == "auth"
    assert strict.stop() == 0
    merged, redefined = strict.said("consul.name_unverified")
    assert "peer_id=staging owner=live" in merged and "peer_id=live owner=photos" in redefined
    assert "consul-verify-names" in merged and "consul-verify-names" in redefined


def test_default_rule_needs_equal_names_apart_from_the_replica_number(guided: Node) -> None:
    def start(peer: str, name: str, service: str, labels: Labels) -> None:
        add(guided, peer, "shop", metadata={
            "container": name, "compose_project": "p", "compose_service": service,
            "created": "2026-01-01T00:00:00Z", "labels": {**ENABLED, **labels}})  # fmt: skip

    for labels in {}, {ENTRY: "x"}, {RULE: "A"}:
        for old, new, service, is_replica in [
            ("p-web-1", "p-web-12", "web", True), ("p_web_1", "p_web_2", "web", True),
            ("blog", "blog", "web", True), ("blog", "blog", "api", False),
            ("my-web-1", "my-web-2", "web", False), ("p-web-1", "p-web-b", "web", False),
        ]:  # fmt: skip
            start("a", old, "web", labels)
            start("b", new, service, labels)
            tags = {**ENABLED, **labels, "traefik.aurora.container": old,
                    "traefik.aurora.compose-service": "web"}  # fmt: skip
            assert labels_of(guided, "shop") == {
                "a": tags, "b": tags if is_replica or RULE in labels else DISABLED}, new
