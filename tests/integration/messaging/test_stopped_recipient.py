# SPDX-License-Identifier: Apache-2.0
"""A token reads only the queued messages of peers that it covers, also while they are stopped."""

import concurrent.futures
import json

import pytest
import requests

from harness import wait_until
from releases import PREVIOUS, TODAY, program
from running import Running
from test_access import shown, start, token_of  # noqa: F401  (start is a fixture)
from test_mailbox_guards import connect_with
from visitor_site import WIDEST, Site

PEER = "/v1/peers/billing-1"
MAILBOX = PEER + "/messages"


class Service:
    """A program whose token covers one archetype, and that uses the ID billing-1."""

    def __init__(self, node, archetype):
        self.archetype, self.token = archetype, token_of(node, f"register:{archetype}")
        self.headers, self.handled = {"X-Api-Key": self.token}, set()

    def register(self, node):
        body = {"peer_id": "billing-1", "port": 9000, "archetypes": [self.archetype]}
        response = node.post("/v1/peers", body, headers={"X-Api-Key": self.token})
        assert response.status_code == 200, response.text
        self.headers["Authorization"] = "Bearer " + response.json()["lease_token"]
        return self

    def stop(self, node, cluster):
        assert node.session.delete(node.url(PEER), headers=self.headers, timeout=5).ok
        cluster.wait_everywhere(lambda each: "billing-1" not in each.peers(), 10, "it has gone")

    def read(self, node, query="wait=2"):
        response = node.get(f"{MAILBOX}?{query}", headers=self.headers)
        assert response.status_code == 200, response.text
        messages = response.json()["messages"]
        ids = {"messages": [one["message"] for one in messages]}
        assert node.post(MAILBOX + "/ack", ids, headers=self.headers).status_code == 204
        new = [one["data"] for one in messages if one["message"] not in self.handled]
        self.handled.update(ids["messages"])  # delivery is at least once
        return new


def send(node, data):
    response = node.post(MAILBOX, data, **shown(token_of(node, "send")))
    assert response.status_code in (200, 202), response.text
    return response.json()["message"]


def stopped_billing(cluster, node):
    billing = Service(node, "billing").register(node)
    cluster.wait_everywhere(lambda each: "billing-1" in each.peers(), 10, "it is listed")
    billing.stop(node, cluster)
    return billing


def check_only_billing_reads(cluster, billing, home, reading_node, expected):
    """The intruder does get a later message, so its mailbox works."""
    web = Service(home, "web").register(home)
    cluster.wait_everywhere(lambda each: "billing-1" in each.peers(), 10, "it is listed")
    assert web.read(reading_node, "wait=1") == []
    send(cluster.nodes[0], "for web")
    assert web.read(reading_node, "wait=4") == ["for web"]
    web.stop(home, cluster)
    assert billing.register(home).read(reading_node, "wait=4") == expected


@pytest.mark.parametrize("home, reading", [(0, 0), (1, 1), (1, 0)])
def test_other_services_token_gets_no_queued_message(cluster, start, home, reading):  # noqa: F811
    nodes = start("write", 2)
    cluster.wait_all_alive()
    billing = stopped_billing(cluster, nodes[0])
    send(nodes[0], "invoice")
    check_only_billing_reads(cluster, billing, nodes[home], nodes[reading], ["invoice"])


def test_message_that_waits_for_a_mailbox_does_not_follow_the_id(cluster, start):  # noqa: F811
    """The node offers a message for some seconds, to whichever node becomes the ID's home."""
    first, second = start("write", 2)
    cluster.wait_all_alive()
    billing, web = Service(first, "billing").register(first), Service(first, "web")
    sender = shown(token_of(first, "send"))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        sent = pool.submit(requests.post, first.url(MAILBOX), json="invoice", timeout=30, **sender)
        wait_until(lambda: first.metric("aurora_messages_only_here"), 10, "it is queued")
        billing.stop(first, cluster)
        assert web.register(second).read(second) == []
        assert sent.result().ok
    web.stop(second, cluster)
    assert billing.register(second).read(second, "wait=4") == ["invoice"]


def test_restart_keeps_the_archetypes_of_messages_and_names(cluster, start):  # noqa: F811
    (node,) = start("write")
    billing = stopped_billing(cluster, node)
    send(node, "before")
    node.replace(node.program).wait_converged()
    send(node, "after")
    check_only_billing_reads(cluster, billing, node, node, ["before", "after"])


def test_node_that_never_saw_the_recipient_learns_its_archetypes(cluster, start):  # noqa: F811
    (node,) = start("write")
    billing = stopped_billing(cluster, node)
    new = cluster.add("new").wait_converged()
    cluster.wait_all_alive()
    send(new, "invoice")
    check_only_billing_reads(cluster, billing, node, node, ["invoice"])


async def test_websocket_gets_only_covered_messages(cluster, start):  # noqa: F811
    (node,) = start("write")
    stopped_billing(cluster, node)
    send(node, "invoice")
    web = await connect_with(node, token_of(node, "register:web"))
    await web.say("register", peer_id="billing-1", port=0, archetypes=["web"])
    await web.hears("registered")
    send(node, "for web")
    assert (await web.hears("message"))["data"] == "for web"


async def test_visitor_gets_only_the_messages_of_visitors(cluster):
    async with Site(cluster) as site:
        node, visitor = site.node, site.visitor("198.51.100.7", site.token(*WIDEST))
        billing = stopped_billing(cluster, node)
        send(node, "before")
        intruder = await visitor.page("billing-1", archetypes=["billing"])
        send(node, "after")
        assert await intruder.status("heartbeat") == 200 and intruder.messages == []
        await intruder.request("goodbye")
        wait_until(lambda: "billing-1" not in node.peers(), 10, "the visitor has gone")
        assert billing.register(node).read(node) == ["before", "after"]

        page = await visitor.page("visitor-1")
        assert node.post("/v1/peers/visitor-1/messages", "hello").ok
        assert json.loads(await page.socket.recv())["data"] == "hello"


def test_agent_neither_reads_nor_takes_over_the_mailbox(cluster, start):  # noqa: F811
    """Reading lists the ID as an agent, which must not decide who gets later messages."""
    (node,) = start("write")
    billing, agent = stopped_billing(cluster, node), Service(node, "agent")
    send(node, "before")
    assert agent.read(node, "wait=1") == []
    send(node, "after")
    assert agent.read(node, "wait=1") == []
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
            "params": {"name": "read_messages", "arguments": {}}}  # fmt: skip
    response = node.post("/mcp/billing-1", call, headers=agent.headers)
    assert response.json()["result"]["content"][0]["text"].startswith("No new messages")
    agent.stop(node, cluster)
    assert billing.register(node).read(node) == ["before", "after"]


def test_listening_under_the_id_leaves_later_messages_to_the_service(cluster, start):  # noqa: F811
    (node,) = start("write")
    billing = stopped_billing(cluster, node)
    with Running([node], "--access-token", token_of(node, "admin"), "listen", "billing-1"):
        wait_until(lambda: "billing-1" in node.peers(), 10, "it listens")
    wait_until(lambda: "billing-1" not in node.peers(), 30, "it has stopped")
    send(node, "invoice")
    assert billing.register(node).read(node) == ["invoice"]


def test_other_token_can_neither_acknowledge_nor_reject_a_message(cluster, start):  # noqa: F811
    (node,) = start("write")
    billing = stopped_billing(cluster, node)
    message_id, web = send(node, "invoice"), Service(node, "web").register(node)
    assert web.read(node, f"had={message_id}") == []
    for action in "reject", "ack":
        body = {"messages": [message_id], "delay": 3600}
        assert node.post(f"{MAILBOX}/{action}", body, headers=web.headers).status_code == 204
    web.stop(node, cluster)
    assert billing.register(node).read(node) == ["invoice"]


def test_recent_messages_stay_hidden_from_other_tokens(cluster, start):  # noqa: F811
    (node,) = start("write")
    stopped_billing(cluster, node)
    send(node, "invoice")
    admin, agent = Service(node, "*"), Service(node, "agent")
    assert admin.read(node) == ["invoice"]
    assert agent.read(node, "recent=true") == []
    assert "invoice" in node.get(MAILBOX + "?recent=true", headers=admin.headers).text


@pytest.mark.parametrize("permission", ["register", "register:*/billing-1", "admin"])
def test_wider_token_reads_for_a_stopped_peer(cluster, start, permission):  # noqa: F811
    (node,) = start("write")
    stopped_billing(cluster, node)
    send(node, "invoice")
    page = node.get(MAILBOX + "?wait=2", **shown(token_of(node, permission))).json()
    assert [one["data"] for one in page["messages"]] == ["invoice"]


@pytest.mark.extended("builds the previous release")
def test_messages_cross_an_upgrade_and_a_rollback(cluster, start):  # noqa: F811
    previous, today = program(PREVIOUS), program(TODAY)
    cluster.program = previous
    first, second = start("write", 2)
    cluster.wait_all_alive()
    billing = stopped_billing(cluster, first)
    send(first, "queued by the previous release")
    first.replace(today).wait_converged()
    cluster.wait_all_alive()
    assert billing.register(first).read(first) == ["queued by the previous release"]
    billing.stop(first, cluster)

    for data in 1, 2:
        send(first, data)
    assert billing.register(second).read(second, "wait=4") == [1, 2]
    billing.stop(second, cluster)

    assert billing.register(first).read(first, "wait=0") == []
    wait_until(lambda: "billing-1" in second.peers(), 10, "it is listed")
    send(first, "lent")
    assert billing.read(second, "wait=4") == ["lent"]
    billing.stop(first, cluster)

    send(first, "rolled back")
    first.replace(previous).wait_converged()
    assert billing.register(first).read(first, "wait=4") == ["rolled back"]
    assert not first.said("journal.damaged")
