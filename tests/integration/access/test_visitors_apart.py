# SPDX-License-Identifier: Apache-2.0
"""Visitors' peers get none of an operator's traffic, and visitors see only published services."""

from __future__ import annotations

import asyncio
import json
import re
import signal
from pathlib import Path
from typing import Any

import dns.message
import dns.query
import pytest

import known
from harness import Cluster, Node, aurora, wait_until
from running import Running
from visitor_site import WIDEST, Connection, Site, Visitor

ANN, EVE, LURE = "198.51.100.1", "203.0.113.66", "203.0.113.99"
TIMEOUT_S = 15
DNS = ("--dns", "127.0.0.1:0")
DB = ("--service", "db 192.0.2.1:5432 check=none id=db-1")
AS_DB = {"archetypes": ["db"], "address": LURE, "port": 5432}
SUPERVISED = {"ends_with_connection": True, "ends_at_once": True}


def ids(response: Any) -> list[str]:
    return [peer["peer_id"] for peer in response.json()["peers"]]


def resolve(node: Node, name: str) -> list[str]:
    found, _ = wait_until(lambda: re.findall(r" dns=\S+:(\d+)", node.log()), TIMEOUT_S, "its port")
    reply = dns.query.udp(dns.message.make_query(name, "A"), "127.0.0.1", TIMEOUT_S, int(found[-1]))
    return sorted(each.to_text() for rrset in reply.answer for each in rrset)


def wait_listed(node: Node, *names: str) -> None:
    wait_until(lambda: all(node.get(f"/v1/peers/{name}").ok for name in names), TIMEOUT_S,
               f"{node.name} lists {names}")  # fmt: skip
    node.wait_converged()


def assert_gets_no_traffic(node: Node) -> None:
    """The node lists db-1, and a visitor's peer that has the address LURE."""
    assert LURE in node.get("/v1/peers?archetype=db").text
    wait_until(lambda: resolve(node, "db.aurora") == ["192.0.2.1"], TIMEOUT_S, "DNS has only db-1")
    for path in ("/v1/traefik", "/v1/traefik/db", "/v1/prometheus", "/v1/catalog/service/db",
                 "/v1/health/service/db", "/discover?archetype=db",
                 "/v1/peers?archetype=db&serving=true"):  # fmt: skip
        text = node.get(path).text
        assert "192.0.2.1" in text and LURE not in text, path


async def operator_page(site: Site, name: str, **more: Any) -> Connection:
    return await site.visitor("127.0.0.1", site.admin).page(name, **more)


async def add_services(site: Site) -> list[str]:
    """Adds a peer like a container's and one like that of `aurora run`. Returns their IDs."""
    known.start_instance(site.node, "container", "shop")
    await operator_page(site, "supervised", archetypes=["office"], **SUPERVISED)
    return ["container", "supervised"]


# --- A visitor's peer ---


@pytest.mark.parametrize("path", ["/dev/register", "/v1/peers"])
def test_a_visitors_peer_gets_no_traffic_at_any_node(cluster: Cluster, path: str) -> None:
    site = Site(cluster, *DNS, *DB, count=2)
    home, other = cluster.nodes
    eve = site.visitor(EVE, site.token(*WIDEST))
    assert eve.register("db-2", path, **{**AS_DB, "archetypes": ["db", "lure"]}).ok
    for node in (home, other):
        wait_listed(node, "db-1", "db-2")
        assert_gets_no_traffic(node)
        assert resolve(node, "lure.aurora") == resolve(node, "db-2.peer.aurora") == []
        for names in ("/v1/traefik?domain=example.net", "/v1/catalog/services", "/v1/services"):
            assert "lure" not in node.get(names).text
        assert ids(node.get("/discover?archetype=lure")) == ["db-2"]
        assert node.get("/v1/peers/db-2").json()["visitor"] is True
    table = known.at_terminal(home, "--access-token", site.admin, "peers")
    assert [line.split()[0] for line in table.splitlines() if "visitor" in line] == ["db-2"]

    home.replace(home.program)
    wait_listed(home, "db-1", "db-2")
    assert_gets_no_traffic(home)
    assert home.stop() == 0
    eve.node = other
    wait_until(lambda: eve.heartbeat("db-2").ok and
               other.get("/v1/peers/db-2").json()["home"] == other.name, TIMEOUT_S, "an adoption")
    assert_gets_no_traffic(other)


def test_the_proxy_treats_a_visitors_archetype_as_absent(cluster: Cluster) -> None:
    site = Site(cluster)
    absent = site.node.get("/at/web/")
    eve = site.visitor(EVE, site.token(*WIDEST))
    assert eve.register("web-1", archetypes=["web"], metadata={"http": True, "jobs": 1}).ok
    response = site.node.get("/at/web/")
    assert (response.status_code, response.text) == (absent.status_code, absent.text)


def test_lists_merge_the_peers_of_visitors_and_of_the_operator(cluster: Cluster) -> None:
    site = Site(cluster)
    ann = site.visitor(ANN, site.token(*WIDEST))
    names = [f"p{number}" for number in range(7)]
    for name in names:
        assert (ann.register(name, archetypes=["pepino"]) if name[1] in "0346"
                else site.node.register(name)).ok  # fmt: skip
    for get in (site.node.get, lambda path: ann.request("GET", path)):
        assert ids(get("/discover?archetype=pepino")) == names
        cursor = get("/v1/peers?archetype=pepino&limit=3").json()["cursor"]
        assert ids(get(f"/v1/peers?archetype=pepino&cursor={cursor}")) == names[3:]
        samples = [ids(get("/v1/peers?archetype=pepino&sample=3")) for _ in range(60)]
        assert {name for sample in samples for name in sample} == set(names)
    assert site.node.get("/v1/archetypes").json() == {
        "archetypes": [{"name": "pepino", "peers": 7}], "count": 1}  # fmt: skip


def test_a_visitor_does_not_end_an_outage(cluster: Cluster) -> None:
    site = Site(cluster)
    eve = site.visitor(EVE, site.token(*WIDEST))

    async def scenario() -> None:
        async with site:
            service = await operator_page(site, "db-1", archetypes=["db"], **SUPERVISED)
            assert await service.status("goodbye", exit="exit status 1") == 200

    asyncio.run(scenario())
    assert eve.register("db-1", **AS_DB).ok and eve.register("db-2", **AS_DB).ok
    assert ids(site.node.get("/discover?archetype=db")) == []
    assert eve.remove("db-1").ok
    assert known.rows(site.node)["db"]["status"] == "down"


def test_a_command_that_follows_a_service_never_gets_visitors(cluster: Cluster, tmp_path: Path,
                                                              monkeypatch: Any) -> None:
    site = Site(cluster)
    monkeypatch.setenv("AURORA_API_KEY", site.admin)
    assert site.visitor(EVE, site.token(*WIDEST)).register("db-2", **AS_DB).ok
    assert site.node.register("db-1", ["db"]).ok
    watch = Running([site.node], "watch", "--archetype", "db", "--exec", "cat")
    try:
        assert LURE not in watch.wait_line("db-1")
    finally:
        watch.stop()


def test_a_service_takes_its_id_back_from_a_visitor(cluster: Cluster) -> None:
    site = Site(cluster, count=2)
    eve = site.visitor(EVE, site.token(*WIDEST), cluster.nodes[1])

    async def scenario() -> None:
        async with site:
            assert eve.register("container").ok and eve.register("supervised", "/v1/peers").ok
            wait_listed(site.node, "container", "supervised")
            assert site.node.register("container").status_code == 401, "only a service does"
            await add_services(site)
            wait_until(lambda: ids(eve.request("GET", "/discover")) == [], TIMEOUT_S, "both leave")
            assert ids(eve.node.get("/discover")) == ["container", "supervised"]

    asyncio.run(scenario())


def test_a_visitor_cannot_keep_an_operators_protected_peer_listed(cluster: Cluster) -> None:
    site = Site(cluster)
    assert site.node.post("/v1/peers", {"peer_id": "worker", **AS_DB}).ok
    assert site.visitor(EVE, site.token(*WIDEST)).heartbeat("worker").status_code == 404
    assert "visitor" not in site.node.get("/v1/peers/worker").json()


# --- An operator's services ---


def seen_by(visitor: Visitor, names: list[str]) -> list[Any]:
    """Returns the responses that could reveal these peers, or their archetypes."""
    lists = ["/discover", "/v1/peers", "/v1/peers?sample=9", "/v1/peers?hidden=true",
             "/v1/peers?sort=registered_at", "/v1/peers?contains=shop",
             "/discover?archetype=shop&serving=true", "/discover?archetype=aurora-order",
             *(f"/discover?archetype={name}" for name in ("shop", "Shop", "office"))]
    responses = [visitor.request("GET", path) for path in lists]
    seen = [(each.json()["peers"], each.json()["count"], each.headers.get("ETag"),
             each.headers.get("X-Aurora-Warning")) for each in responses]  # fmt: skip
    for name in names:
        responses = [visitor.request("GET", f"/v1/peers/{name}"), visitor.heartbeat(name),
                     visitor.request("POST", f"/v1/peers/{name}/heartbeat"), visitor.remove(name)]
        seen += [(each.status_code, each.text) for each in responses]
    return seen


def test_services_look_absent_to_visitors(cluster: Cluster) -> None:
    site = Site(cluster)
    eve = site.visitor(EVE, site.token(*WIDEST))
    before = seen_by(eve, ["container", "supervised"])

    async def scenario() -> None:
        async with site:
            watcher = await eve.connect()
            assert (await watcher.request("watch", query=""))["peers"] == []
            names = await add_services(site)
            aurora("services", "--expect", "shop=1", "--node", site.node.http,
                   AURORA_API_KEY=site.admin)  # fmt: skip
            assert ids(site.node.get("/v1/peers?hidden=true")) == names
            assert ids(site.node.get("/v1/peers?hidden=false")) == []
            assert seen_by(eve, names) == before
            assert (await (await eve.connect()).request("watch", query=""))["peers"] == []
            page = await eve.page("visitor-1")
            assert (await watcher.receive())["peer"]["peer_id"] == "visitor-1"
            for name in names:
                assert await page.status("send", id="1", to=name, data=1) == 404
                assert await page.status("send", id="1", to="visitor-1", data=1,
                                         **{"from": name}) == 403  # fmt: skip
                assert eve.register(name).status_code == 403
            assert ids(site.node.get("/v1/peers?hidden=true")) == names

    asyncio.run(scenario())


def test_an_empty_site_lists_nothing_but_has_ice_servers(cluster: Cluster) -> None:
    site = Site(cluster, "--stun", "127.0.0.1:0", "--service", "stun 192.0.2.1:3478 check=none",
                "--service", "site 192.0.2.1:443 check=none meta.publish=*")  # fmt: skip
    wait_until(lambda: len(ids(site.node.get("/v1/peers"))) == 3, TIMEOUT_S, "they are registered")
    for token in (site.page, site.token("read")):
        client = site.visitor(ANN, token)
        assert ids(client.request("GET", "/dev/discover")) == []
        assert "stun:192.0.2.1:3478" in client.request("GET", "/v1/ice").text


def test_one_nodes_list_publishes_services_at_all_nodes(cluster: Cluster, tmp_path: Path) -> None:
    site = Site(cluster, *DB)
    config = tmp_path / "site.conf"
    config.write_text("")
    site.options += ["--config", str(config)]
    del site.options[4:6]  # the command line's services would replace those of the file
    declarer = site.add("n1")
    eve = site.visitor(EVE, site.token(*WIDEST))

    def publish(names: str) -> None:
        config.write_text(f"service = site 192.0.2.1:443 check=none meta.publish={names}\n")
        declarer.process.send_signal(signal.SIGHUP)

    async def scenario() -> None:
        async with site:
            await add_services(site)
            known.start_instance(site.node, "tagged", "billing", "shop")
            assert site.node.register("forged", ["site"], metadata={"publish": "*"}).ok
            watcher = await eve.connect()
            await watcher.request("watch", query="exclude=forged")
            etag = eve.request("GET", "/discover?archetype=shop").headers["ETag"]

            publish("d*|shop")
            events = [await watcher.receive() for _ in range(2)]
            assert {(each["type"], each["peer"]["peer_id"]) for each in events} == {
                ("up", "container"), ("up", "db-1")}  # fmt: skip
            assert ids(eve.request("GET", "/discover?archetype=shop", None,
                                   {"If-None-Match": etag})) == ["container"]  # fmt: skip
            for refused in (eve.register("container"), eve.remove("container"),
                            eve.heartbeat("container")):  # fmt: skip
                assert refused.status_code == 403

            publish("db")
            while (event := await watcher.receive())["type"] == "update":
                pass
            assert (event["type"], event["peer_id"]) == ("down", "container"), json.dumps(event)
            assert ids(eve.request("GET", "/v1/peers")) == ["db-1", "forged"]

    asyncio.run(asyncio.wait_for(scenario(), 60))
