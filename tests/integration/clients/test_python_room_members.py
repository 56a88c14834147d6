# SPDX-License-Identifier: Apache-2.0
"""What a Python member remembers about the others, and what it tells its message layer."""

import contextlib
from unittest import mock

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from test_python_rooms import GROUP, HANDS, LARGER, LARGEST, NAME, SMALLER, SMALLEST, WIRE
from test_python_rooms import assert_connected, clients, hear, hear_group, key_of, subscribe, tap
from test_python_rtc import offer, until
from aurora_p2p.room import room_contacts, room_members, room_outbox, room_unreachable, rooms

pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network")]

HELLO = {"hello": True}


@contextlib.asynccontextmanager
async def room_and_hand(node, **options):
    async with clients([node], [node]) as (client, hand):
        yield await client.join_room(NAME, **options), hand


def spy(owner, name):
    setattr(owner, name, mock.Mock(wraps=getattr(owner, name)))
    return getattr(owner, name)


def advance(monkeypatch, seconds):
    now_s = room_members.now_s
    monkeypatch.setattr(room_members, "now_s", lambda: now_s() + seconds)


async def test_introductions_go_only_to_inboxes_and_the_first_one_counts(node):
    async with clients([node], [node]) as (client, hand):
        everyone, inbox = await subscribe(hand, GROUP), await subscribe(hand, f"{GROUP}-{SMALLEST}")
        room = await client.join_room(NAME, metadata={"n": 1})
        assert await everyone.get() == HELLO
        for member, metadata in zip(SMALLER, ({"n": 2}, [], {"n": "x" * 1024})):
            hear_group(room, member, {"hello": True, "metadata": {"n": 0}})
            hear(room, member, {"hello": True, "metadata": metadata})
            hear(room, member, {"hello": True, "metadata": {"n": 3}})
        known = room._contacts._members.by_id
        assert [known[member].metadata for member in SMALLER[:3]] == [{"n": 2}, {}, {}]
        assert await inbox.get() == {"hello": True, "metadata": {"n": 1}, "greeted": True}
        hear(room, SMALLEST, offer("s", round=1))
        while "rtc" not in (answer := await inbox.get()):
            pass
        assert answer["metadata"] == {"n": 1}
        assert answer["rtc"]["features"] == ["messages", "requests", "load"]
        await room.leave()
        while await inbox.get() != {"goodbye": True}:
            pass


async def test_reordered_messages_count_and_replayed_ones_do_not(node, monkeypatch):
    async with room_and_hand(node) as (room, _):
        hellos = spy(room._contacts, "_receive_hello")

        def counts(number, deliver=hear):
            before = hellos.call_count
            deliver(room, SMALLEST, {"hello": True, "number": number})
            return hellos.call_count > before

        assert [counts(number) for number in (5, 3, 5, 3, 4)] == [True, True, False, False, True]
        assert not any(map(counts, (None, "6", 6.5, True, -1, 0, 2**53)))
        assert all(map(counts, range(100, 164)))
        assert not any(map(counts, (2, 5, 100))) and counts(99)
        assert len(room._contacts._members.by_id[SMALLEST]._numbers) == 64

        # Anybody with the link can forge a hello to the group, with any number.
        assert [counts(number, hear_group) for number in (1, 1, 9999, 2)] == [1, 0, 1, 0]
        assert counts(200)
        advance(monkeypatch, 30)
        assert counts(2, hear_group)


async def test_goodbye_counts_only_from_its_member_and_until_that_has_returned(node):
    async with room_and_hand(node) as (room, _):
        goodbyes = spy(room._messages, "receive_goodbye")
        hear(room, SMALLEST, HELLO)
        hear_group(room, SMALLEST, {"goodbye": True})
        goodbyes.assert_not_called()
        hear(room, SMALLEST, {"goodbye": True, "number": None})
        hear(room, SMALLEST, {"hello": True, "visit": 1})
        hear(room, SMALLEST, HELLO)
        hear(room, SMALLEST, {"goodbye": True, "number": None})
        goodbyes.assert_called_once_with(SMALLEST)
        hear(room, SMALLEST, {"goodbye": True, "number": None, "visit": 1})
        assert goodbyes.call_count == 2


async def test_silent_member_is_forgotten_although_its_inbox_has_a_subscriber(node, monkeypatch):
    monkeypatch.setattr(room_contacts, "CONNECT_TIMEOUT_S", 0.05)
    monkeypatch.setattr(room_contacts, "retry_s", lambda _: 0)
    monkeypatch.setattr(room_unreachable, "LEAVING_S", 0)
    monkeypatch.setattr(room_unreachable, "PRESENCE_S", 0.01)
    async with room_and_hand(node) as (room, hand):
        await subscribe(hand, f"{GROUP}-{LARGEST}")
        replay = WIRE.seal(HANDS[LARGEST], key_of(room), HELLO)
        room._unseal(WIRE.destination(key_of(room)), replay)
        await until(room._contacts.unreachable)
        advance(monkeypatch, 180)
        room._unseal(WIRE.destination(key_of(room)), replay)
        hear(room, LARGEST, {"goodbye": True, "number": None})
        await until(lambda: not room._contacts._tasks)
        assert not room._contacts.unreachable()
        hear(room, LARGEST, HELLO)
        await until(room._contacts.unreachable)


async def test_invented_members_are_bounded_and_displace_each_other_first(node, monkeypatch):
    monkeypatch.setattr(room_members, "MEMBERS_MAX", 4)
    async with room_and_hand(node) as (room, hand):
        real = await hand.join_room(NAME)
        await assert_connected(room, real)
        known = room._contacts._members.by_id
        hear(room, SMALLEST, offer("s", round=1))
        for member in LARGER:
            hear_group(room, member)
        assert list(known) == [real.member_id, SMALLEST, *LARGER[-2:]]
        for member in SMALLER[1:]:
            hear(room, member, HELLO)
        assert list(known) == list(room._contacts._contacts) == [real.member_id, *SMALLER[-3:]]
        assert not room._calls.sessions_with(SMALLEST)
        await assert_connected(room, real)


async def test_messages_that_wait_for_a_busy_loop_are_bounded(node):
    async with room_and_hand(node) as (room, _):
        sent, unseal = tap(room._rooms._client), spy(room, "_unseal")
        for _ in range(rooms.WAITING_MAX + 10):
            room._rooms._relay({"group": GROUP, "data": None})
        await until(lambda: sent)  # a hello, because a genuine message may have been dropped
        assert unseal.call_args_list.count(mock.call(GROUP, None)) == rooms.WAITING_MAX


async def test_message_layer_learns_who_was_present(node):
    with mock.patch.object(room_outbox.Outbox, "expect") as expect:
        async with clients([node], [node]) as (client, hand):
            await subscribe(hand, GROUP)
            room = await client.join_room(NAME, admit=lambda one: one.peer_id != LARGEST)
            expect.assert_called_once_with(1)
            added = spy(room._messages, "add_recipient")
            removed = spy(room._messages, "remove_recipient")
            hear(room, SMALLER[2], HELLO)
            for member in SMALLEST, SMALLER[1], LARGEST:
                hear(room, member, {"hello": True, "greeted": True})
            hear(room, SMALLER[1], {"refused": True})
            await until(lambda: removed.call_count == 2)
            assert added.call_args_list == list(map(mock.call, (SMALLEST, SMALLER[1], LARGEST)))
            assert removed.call_args_list == list(map(mock.call, (SMALLER[1], LARGEST)))


@pytest.mark.parametrize("is_caller", [True, False], ids=["caller", "callee"])
async def test_join_says_whether_the_member_has_dropped_messages(node, monkeypatch, is_caller):
    monkeypatch.setattr(room_contacts, "retry_s", lambda _: 0.05)
    drops, joins = {}, []
    monkeypatch.setattr(room_outbox.Outbox, "drops_of", lambda _, to: drops.get(to, 0))
    async with room_and_hand(node) as (room, hand):
        sender, recipient = sorted([room, await hand.join_room(NAME)],
                                   key=lambda one: one.member_id, reverse=not is_caller)
        recipient.on("join", joins.append)

        def is_connected():
            channel = sender.members.get(recipient.member_id)
            return channel and joins and joins[-1]._session == channel._session

        async def reconnect(count):
            """Returns how many joins of the recipient have `missed`."""
            drops[recipient.member_id] = count
            joins.clear()
            sender._contacts.disconnect(recipient.member_id)
            await until(is_connected)
            return sum(channel.missed for channel in joins)

        await until(is_connected)
        assert joins[0].missed is False
        assert [await reconnect(count) for count in (1, 1, 3)] == [1, 0, 1]

        # A drop after the introduction needs another call, whose introduction has it.
        add = sender._contacts._add

        def drop_and_add(*arguments):
            drops[recipient.member_id] = 4
            add(*arguments)

        sender._contacts._add = drop_and_add
        assert await reconnect(3) == 1
