# SPDX-License-Identifier: Apache-2.0
"""Another stack's middleware never replaces one that a container's own Compose project defines."""

from __future__ import annotations

import contextlib
from typing import Iterator

import pytest

from harness import Cluster, Node, wait_until
from mock_engine import TIMEOUT_S, Command, Container, MockEngine, compose_labels, mock_engine
from stacks import FORBIDDEN, LOGIN, Labels, predict
from test_consul_labels import CHAIN, ENABLED, RULE
from test_consul_routes import add
from test_verified_names import HOME, PRIVATE, compose, routers

pytestmark = pytest.mark.uses_addons

AUTH = f"traefik.http.middlewares.auth.{LOGIN}"
ALL = {"traefik.http.middlewares.all.chain.middlewares": "auth"}
SITE = {RULE: "Host(`a`)", CHAIN: "auth"}


@pytest.fixture(name="engine")
def followed_engine(node: Node) -> Iterator[MockEngine]:
    with mock_engine() as engine, contextlib.closing(Command(node, engine)):
        wait_until(lambda: engine.streams, TIMEOUT_S, "the command follows the events")
        yield engine


def run(engine: MockEngine, name: str, labels: Labels, health: str | None = None) -> Container:
    return engine.run(name, {**compose_labels(*name.split("-")), **ENABLED, **labels},
                      health=health)  # fmt: skip


def wait_login(node: Node, containers: str, login: str) -> None:
    """Waits until only these containers are listed, and requests for the site pass this login."""
    wait_until(lambda: set(node.peers()) == {f"n0-{name}" for name in containers.split()}
               and {passed for _, passed in predict(node)[HOME]} == {login},
               TIMEOUT_S, f"the login {login}")  # fmt: skip


def test_stopped_login_is_not_replaced(node: Node, engine: MockEngine) -> None:
    login = run(engine, "p-login", {AUTH: "ada"})
    run(engine, "p-web", SITE)
    run(engine, "q-login", {AUTH: "guest"})
    wait_login(node, "p-login p-web q-login", "ada")
    engine.stop(login)
    wait_login(node, "p-web q-login", "403")
    engine.start(login)
    wait_login(node, "p-login p-web q-login", "ada")


def test_removed_login_is_replaced_only_for_a_new_container(node: Node) -> None:
    """`docker compose down` may remove the login long before the site stops."""
    with mock_engine() as engine:
        login, web = run(engine, "p-login", {AUTH: "ada"}), run(engine, "p-web", SITE)
        run(engine, "q-login", {AUTH: "guest"})
        with contextlib.closing(Command(node, engine)):
            wait_login(node, "p-login p-web q-login", "ada")
            engine.stop(login)
            engine.remove(login)
            run(engine, "r-first", {})
            wait_login(node, "p-web q-login r-first", "403")
        with contextlib.closing(Command(node, engine)):
            run(engine, "r-second", {})
            wait_login(node, "p-web q-login r-first r-second", "403")
            engine.stop(web)
            engine.remove(web)
            run(engine, "p-web", SITE)
            wait_login(node, "p-web q-login r-first r-second", "guest")


def test_login_that_was_never_listed_is_not_replaced(node: Node, engine: MockEngine) -> None:
    run(engine, "q-login", {AUTH: "guest"})
    engine.stop(run(engine, "p-login", {AUTH: "ada"}, health="starting"))
    run(engine, "p-web", SITE)
    wait_login(node, "p-web q-login", "403")


def test_equal_chain_does_not_lead_to_another_stacks_login(node: Node, engine: MockEngine) -> None:
    run(engine, "q-login", {AUTH: "guest", **ALL})
    run(engine, "p-chain", ALL)
    run(engine, "p-web", {**SITE, CHAIN: "all"})
    wait_login(node, "q-login p-chain p-web", "guest")
    run(engine, "p-login", {AUTH: "ada"}, health="starting")
    wait_login(node, "q-login p-chain p-web", "403")


def test_shared_login_serves_other_projects(node: Node, engine: MockEngine) -> None:
    run(engine, "q-login", {AUTH: "ada"})
    engine.stop(run(engine, "p-off", {AUTH: "guest", "traefik.enable": "false"}))
    engine.stop(run(engine, "p-once", {AUTH: "guest", "com.docker.compose.oneoff": "True"}))
    engine.stop(run(engine, "p-other", {AUTH.replace("auth", "auth2"): "guest",
                                        AUTH.replace("http", "tcp"): "guest"}))  # fmt: skip
    run(engine, "p-web", SITE)
    wait_login(node, "p-web q-login", "ada")


def test_only_names_of_the_catalogue_are_bound(node: Node, engine: MockEngine) -> None:
    chains = {f"traefik.http.middlewares.{name}.chain.middlewares": name for name in "abcde"}
    engine.stop(run(engine, "p-login", chains, health="starting"))
    run(engine, "p-web", {**SITE, CHAIN: "a@consulcatalog, b@docker,c@file,d,e,d",
                          "traefik.http.middlewares.e.compress": "true"})  # fmt: skip
    peer = wait_until(lambda: node.peers().get("n0-p-web"), TIMEOUT_S, "the site is listed")[0]
    assert peer["metadata"]["compose_middlewares"] == ["http.a", "http.d"]


def test_container_is_not_listed_while_its_project_cannot_be_read(
    node: Node, engine: MockEngine, monkeypatch: pytest.MonkeyPatch
) -> None:
    look_up = engine.look_up
    monkeypatch.setattr(engine, "look_up", lambda name, lists_all:
                        (500, {"message": "busy"}) if lists_all else look_up(name))  # fmt: skip
    engine.stop(run(engine, "p-login", {AUTH: "ada"}))
    run(engine, "p-web", SITE)
    wait_until(lambda: any("all=1" in path for path in engine.requests), TIMEOUT_S, "a request")
    run(engine, "q-login", {AUTH: "guest"})
    wait_until(lambda: "n0-q-login" in node.peers(), TIMEOUT_S, "the later container is listed")
    assert "n0-p-web" not in node.peers()
    monkeypatch.setattr(engine, "look_up", look_up)
    wait_login(node, "p-web q-login", "403")


def site(node: Node, name: str, day: int, labels: Labels, *own: str) -> None:
    add(node, name, "p-web", address=f"127.0.1.{day}", metadata={
        "compose_project": "p", "compose_middlewares": own, "created": f"2026-01-0{day}T00:00:00Z",
        "labels": {**ENABLED, **labels}})  # fmt: skip


def test_one_replica_beside_the_login_is_enough(cluster: Cluster, node: Node) -> None:
    other = cluster.add("other", ["--seed", node.gossip]).wait_converged()
    compose(node, "q-login", 4, {AUTH: "guest"})
    site(other, "new", 2, SITE, "http.auth")
    for own in [], ["http.auth"]:
        site(node, "old", 1, SITE, *own)
        compose(other, "p-login", 3, {AUTH: "ada"})
        cluster.wait_views_equal()
        assert predict(node)[HOME] == {("127.0.1.1", "ada"), ("127.0.1.2", "ada")}
        assert other.session.delete(other.url("/v1/peers/p-login"), timeout=5).ok
        cluster.wait_views_equal()
        assert predict(node)[HOME] == {FORBIDDEN}
        assert "routes-refused" in node.get("/v1/problems").text


def test_missing_login_keeps_its_name_and_its_warning(node: Node) -> None:
    site(node, "web", 1, SITE, "http.auth")
    assert predict(node)[HOME] == {FORBIDDEN}
    assert "not-in-this-stack" not in node.get("/v1/catalog/services").text
    assert "middleware-missing" in node.get("/v1/problems").text


def test_path_stays_closed_if_another_router_ties_with_its_guard(node: Node) -> None:
    compose(node, "q-login", 3, {AUTH: "guest"})
    compose(node, "r-all", 2, routers(rest={"rule": "Host(`a`)", "priority": "9"}))
    site(node, "web", 1, routers(
        admin={"rule": "Path(`/admin`)", "priority": "10", "middlewares": "auth"},
        public={"rule": "Host(`b`)"}), "http.auth")  # fmt: skip
    assert predict(node)[PRIVATE] == {FORBIDDEN}
