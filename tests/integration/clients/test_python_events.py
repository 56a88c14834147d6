# SPDX-License-Identifier: Apache-2.0
"""How programs get events from the Python client: callbacks, loops, waiting and errors."""

import asyncio
import copy
import pickle
import sys
import threading

import pytest

from python_stage import aside, no_thread_is_left, silent, takes
from aurora_p2p import (
    AsyncAuroraP2PClient,
    AuroraArgumentError,
    AuroraRefused,
    AuroraStopped,
    AuroraTimeout,
    AuroraUnavailable,
)

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def test_callbacks_come_and_go(node, made):
    node.register("p1")
    client, seen = made([node]), []

    @client.on("peer_discovered")
    def always(peer):
        seen.append("always")

    @client.once("peer_discovered")
    def once(peer):
        seen.append("once")

    client.discover()
    client.discover()
    client.off("peer_discovered", always)
    client.discover()
    assert seen == ["always", "once", "always"]
    client.on("on_peer_discovered", always)
    client.off("peer_discovered")
    client.discover()
    assert len(seen) == 3
    with pytest.raises(AuroraArgumentError):
        client.once("nothing", always)


def test_a_callback_that_calls_exit_ends_no_others(node, made):
    client, other, heard = made([node], "p1"), made([node], "p2"), threading.Event()
    client.on("message", lambda _, data: sys.exit() if data == "exit" else heard.set())
    for one in (client, other):
        one.register()
    other.send("p1", "exit")
    other.send("p1", "and then?")
    assert heard.wait(5)


def test_loops_over_messages_and_states_end_with_the_client(node, made):
    client, other = made([node], "p1"), made([node], "p2")
    messages, states = client.messages(), client.states()
    client.register()
    client.wait_registered(10)
    other.register()
    for number in range(3):
        other.send("p1", number)
        assert next(messages) == ("p2", number)
    rest = aside(list, messages)
    client.close()
    assert rest.result(5) == []
    assert [state for state, _ in states] == ["starting", "registered", "ending", "ended"]


def test_a_wait_has_one_deadline_for_all_nodes(cluster, made, server):
    urls = [server(silent).url for _ in range(3)]
    client = made(urls, "p1")
    client.start_heartbeat()
    with takes(0.5, 3), pytest.raises(AuroraTimeout, match="starting, not registered"):
        client.wait_registered(0.5)
    with pytest.raises(AuroraTimeout, match="starting, not ended"):
        client.wait_ended(0.1)


async def test_many_messages_at_once_wait_for_their_turn(node):
    async with AsyncAuroraP2PClient(node.url(""), "one", 0) as one:
        async with AsyncAuroraP2PClient(node.url(""), "two", 0) as two:
            heard = two.messages()
            await two.wait_registered(10)
            await asyncio.gather(*(one.send("two", number) for number in range(1000)))
            got = [(await heard.__anext__())[1] for _ in range(1000)]
            assert sorted(got) == list(range(1000))
        assert [one async for one in heard] == []


async def test_coroutines_hear_of_a_peer_in_order_and_of_others_meanwhile(node):
    there, told, goes_on = set(), [], asyncio.Event()
    async with AsyncAuroraP2PClient(node.url(""), auto_register=False) as client:

        @client.on("peer_up")
        async def up(peer):
            if peer.peer_id == "brief":
                await goes_on.wait()
            there.add(peer.peer_id)

        @client.on("peer_down")
        def down(peer, reason):
            there.discard(peer.peer_id)
            told.append(peer.peer_id)

        await client.start_watch("a")
        while node.metric("aurora_http_watchers") == 0:
            await asyncio.sleep(0.001)
        node.register("brief", ["a"])
        node.session.delete(node.url("/v1/peers/brief"))
        node.register("stays", ["a"])
        while there != {"stays"}:
            await asyncio.sleep(0.001)
        assert told == []
        goes_on.set()
        while told != ["brief"]:
            await asyncio.sleep(0.001)
        assert there == {"stays"}


def test_a_callback_for_a_state_may_use_the_client(node, made):
    made([node], "bob").start_heartbeat()
    alice, sent = made([node], "alice"), threading.Event()

    @alice.on("state")
    def greet(state, reason):
        if state == "registered":
            alice.send("bob", "hello")
            sent.set()

    alice.start_heartbeat()
    assert sent.wait(5)


def test_what_a_callback_asks_while_the_client_ends_is_refused(cluster, made):
    client, refused = made([cluster.add("n0")], "p1"), []

    @client.on("state")
    def ask(state, reason):
        if state == "ended":
            with pytest.raises(AuroraStopped):
                client.discover()
            refused.append(reason)

    client.register()
    client.close()
    no_thread_is_left()
    assert len(refused) == 1


def test_errors_go_to_other_processes():
    refused = AuroraRefused("http://n0", 404, "unknown peer")
    for copied in (pickle.loads(pickle.dumps(refused)), copy.copy(refused)):
        assert type(copied) is AuroraRefused and str(copied) == str(refused)
        assert (copied.url, copied.status, copied.reason) == ("http://n0", 404, "unknown peer")
    gone = AuroraUnavailable("none", [("http://n0", refused)])
    assert pickle.loads(pickle.dumps(gone)).attempts[0][1].status == 404
