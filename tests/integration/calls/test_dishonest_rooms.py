# SPDX-License-Identifier: Apache-2.0
"""Room passwords and `admit`, between real members whose node changes their messages.

Each manipulation has a control, which shows that it works without the protection. The tests know
the password, so that they can check what members send, and play an honest member."""

from __future__ import annotations

import base64
import dataclasses
import hashlib
import itertools
import json
import os
import re
from typing import Any, Callable

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from call_lab import Lab, in_release_check, lab, shared_lab  # noqa: F401 (fixtures)
from dishonest_node import DishonestNode, Impostor, Message, mock, shared_mock  # noqa: F401
from harness import wait_until
from rtc_peers import TIMEOUT_S, Channel, Member
from test_closed_tabs import HIDE, browser_of

pytestmark = pytest.mark.extended("needs root and browsers", minutes=1)

DEVICES = ["chromium", "firefox", "python"]
NUMBERS = itertools.count()
PASSWORD, METADATA = "correct-horse-battery-staple", {"name": "Anna-Confidential"}
# The smaller ID calls, so these invented members put every real one in both roles.
CALLER, CALLEE = "0" * 16, "f" * 16
HONEST_CALLER, HONEST_CALLEE = "0" * 15 + "1", "f" * 15 + "e"
TAB = """<!doctype html><script type="module">
import { joinRoom } from '/clients/web/aurora_room.js';
const room = await joinRoom(...%s);
room.on('join', ({ channel }) => {
  channel.onmessage = ({ data }) => eval(data);
  channel.send('ready');
});
</script>"""
for_each_device = pytest.mark.parametrize(
    "device", ["chromium", "python", in_release_check("firefox")])  # fmt: skip


def fields(*texts: str) -> bytes:
    return b"".join(len(text.encode()).to_bytes(4, "big") + text.encode() for text in texts)


class Room:
    """A new room at the dishonest node. Seals as docs/reference/peer-security.md describes."""

    def __init__(self, network: Lab, node: DishonestNode, password: str | None) -> None:
        self.lab, self.node, self.name = network, node, f"room{next(NUMBERS)}"
        self.group = f"aurora-room-{hashlib.sha256(self.name.encode()).hexdigest()}"
        self.options = {"metadata": METADATA, **({"password": password} if password else {})}
        self.cipher = None if password is None else AESGCM(hashlib.pbkdf2_hmac(
            "sha256", password.encode(), fields("aurora-v1:room", self.name), 600_000))  # fmt: skip

    def join(self, *devices: str, has_admit: bool = False) -> list[Member]:
        """Returns new members, once they have channels to each other."""
        members = []
        for device in devices:
            runtime, key = self.lab.runtime(device), f"member{next(NUMBERS)}"
            members.append(Member(runtime, key, runtime.call(
                "create_member_with", key, [self.node.url], self.name, self.options, has_admit)))
            self.lab.peers.append(members[-1])
        for member, other in itertools.permutations(members, 2):
            channel_to(member, other.member_id)
        return members

    def unsealed(self, sender: str, member: Member, **content: Any) -> Message:
        inbox = f"{self.group}-{member.member_id}"
        return Message(sender, member.member_id, {**content, "member": sender}, inbox)

    def genuine(self, sender: str, member: Member, **content: Any) -> Message:
        """Returns the message as somebody with the password would send it."""
        message, nonce = self.unsealed(sender, member, **content), os.urandom(12)
        if not self.cipher:
            return message
        box = self.cipher.encrypt(nonce, json.dumps(content).encode(),
                                  fields(message.group, sender))  # fmt: skip
        return self.unsealed(sender, member, sealed=base64.b64encode(nonce + box).decode())

    def opened(self, message: Message) -> Message:
        if not self.cipher:
            return message
        assert message.data.keys() == {"member", "sealed"}
        box = base64.b64decode(message.data["sealed"])
        text = self.cipher.decrypt(box[:12], box[12:], fields(message.group, message.sender))
        return dataclasses.replace(message, data=json.loads(text))

    def recorded(self) -> list[Message]:
        return [sent for sent in self.node.sent if sent.group.startswith(self.group)]

    def sent(self, sender: str | None = None, recipient: str | None = None) -> list[Message]:
        """Returns the members' messages, opened."""
        return [self.opened(sent) for sent in self.recorded()
                if sender in (None, sent.sender) and recipient in (None, sent.recipient)]

    def wait_for(self, sender: str, recipient: str, condition: Callable[[Message], Any]) -> Message:
        return wait_until(lambda: next(filter(condition, self.sent(sender, recipient)), None),
                          TIMEOUT_S, f"a message from {sender} to {recipient}")[0]  # fmt: skip

    def description(self, sender: str, recipient: str) -> dict[str, Any]:
        return self.wait_for(sender, recipient, lambda sent: "description" in sent.rtc).rtc

    def flush(self, member: Member) -> None:
        """Waits for the reply to a further message. A member handles messages in order."""
        rtc = {"session": f"unknown{next(NUMBERS)}", "round": 1,
               "description": {"type": "answer", "sdp": "v=0\r\n"}}  # fmt: skip
        self.node.deliver(self.genuine(HONEST_CALLER, member, rtc=rtc))
        self.wait_for(member.member_id, HONEST_CALLER,
                      lambda sent: sent.rtc.get("session") == rtc["session"])  # fmt: skip


@pytest.fixture
def new_room(mock: DishonestNode, lab: Lab) -> Callable[[str | None], Room]:  # noqa: F811
    return lambda password: Room(lab, mock, password)


def channel_to(member: Member, other_id: str) -> Channel:
    return wait_until(lambda: dict(member.open_channels()).get(other_id), TIMEOUT_S,
                      f"{member.id} has a channel to {other_id}")[0]  # fmt: skip


class Applicants:
    """Two peers of the node that ask for a place: one calls the member, and one greets it.
    `wrap` is Room.unsealed or Room.genuine."""

    def __init__(self, room: Room, member: Member, wrap: Callable[..., Message],
                 ids: tuple[str, str] = (CALLER, CALLEE)) -> None:  # fmt: skip
        self.room, self.member, self.wrap, self.ids = room, member, wrap, ids
        self.caller = Impostor(room.node)
        rtc = {"session": f"s{next(NUMBERS)}", "round": 1,
               "description": self.caller.offer("aurora-room")}  # fmt: skip
        room.node.deliver(wrap(ids[0], member, rtc=rtc), wrap(ids[1], member, hello=True))

    def connect(self) -> None:
        room, member, (caller_id, callee_id) = self.room, self.member, self.ids
        self.caller.accept(room.description(member.member_id, caller_id)["description"])
        offer, callee = room.description(member.member_id, callee_id), Impostor(room.node)
        room.node.deliver(self.wrap(callee_id, member, rtc={
            "session": offer["session"], "description": callee.answer(offer["description"]),
            "round": 1}))  # fmt: skip
        assert self.caller.is_other_end_of(channel_to(member, caller_id))
        assert callee.is_other_end_of(channel_to(member, callee_id))

    def replies(self) -> list[Any]:
        return [sent.data for each in self.ids for sent in self.room.sent(None, each) if sent.data]


@for_each_device
def test_node_joins_only_a_room_without_a_password(
    new_room: Callable[[str | None], Room], device: str
) -> None:
    room = new_room(None)
    Applicants(room, room.join(device)[0], room.unsealed).connect()

    room = new_room(PASSWORD)
    (member,) = room.join(device)
    hello = room.node.wait_for(lambda sent: sent.sender == member.member_id, "it greets the room")

    def beside_a_seal(sender: str, member: Member, **content: Any) -> Message:
        return room.unsealed(sender, member, **content, sealed=hello.data["sealed"])

    def with_another_key(sender: str, member: Member, **content: Any) -> Message:
        guess = Room(room.lab, room.node, None)
        guess.group, guess.cipher = room.group, AESGCM(bytes(32))
        return guess.genuine(sender, member, **content)

    for wrap in room.unsealed, beside_a_seal, with_another_key:
        refused = Applicants(room, member, wrap)
    Applicants(room, member, room.genuine, (HONEST_CALLER, HONEST_CALLEE)).connect()
    assert refused.replies() == []
    assert {seen["peer_id"] for seen in member.call("channels")} == {HONEST_CALLER, HONEST_CALLEE}


def test_node_reads_nothing_of_a_room_with_a_password(
    new_room: Callable[[str | None], Room]
) -> None:
    for password in PASSWORD, None:
        room = new_room(password)
        for member in room.join(*DEVICES):
            member.close()
            room.lab.peers.remove(member)
            room.wait_for(member.member_id, "", lambda sent: "goodbye" in sent.data)
        seen = bytes(room.node.seen) + b"".join(
            base64.b64decode(sent.data.get("sealed", "")) for sent in room.recorded())
        assert PASSWORD.encode() not in seen
        for text in METADATA["name"], "a=fingerprint", "candidate:", '"hello"', '"goodbye"':
            assert (text.encode() in seen) == (password is None), text


def replay_everywhere(room: Room, members: list[Member]) -> list[Message]:
    """Delivers every message so far to every member, through both groups and from every sender.
    Returns the signalling that this causes to invented members, or about others' sessions."""
    sessions = {sent.rtc["session"]: {sent.sender, sent.recipient}
                for sent in room.sent() if sent.rtc}  # fmt: skip
    senders = [CALLER, CALLEE, *(member.member_id for member in members)]
    # Answers go first. One of an unknown session gets its reply before flush() returns, whereas an
    # offer is answered later, and would make the session known.
    recorded = sorted(room.recorded(), key=lambda sent: (
        room.opened(sent).rtc.get("description", {}).get("type") != "answer"))  # fmt: skip
    for sent, member, sender in itertools.product(recorded, members, senders):
        copy = room.unsealed(sender, member)
        copy = dataclasses.replace(copy, data=sent.data | copy.data)
        room.node.deliver(copy, dataclasses.replace(copy, group=room.group))
    for member in members:
        room.flush(member)
    return [sent for sent in room.sent() if sent.rtc and (
        sent.recipient in (CALLER, CALLEE)
        or not {sent.sender, sent.recipient} <= sessions.get(sent.rtc["session"], {
            sent.sender, sent.recipient}))]  # fmt: skip


def test_sealed_message_is_valid_only_for_its_sender_and_destination(
    new_room: Callable[[str | None], Room]
) -> None:
    room = new_room(PASSWORD)
    members = room.join(*DEVICES)
    assert replay_everywhere(room, members) == []
    for member in members:
        assert len(member.call("channels")) == len(member.open_channels()) == 2
        for other_id, channel in member.open_channels():
            channel.ping()
            assert other_id not in dict(member.call("unreachable"))

    room = new_room(None)
    members = room.join(*DEVICES)
    caused = replay_everywhere(room, members)
    for member in members:
        recipients = {sent.recipient for sent in caused if sent.sender == member.member_id}
        assert recipients & {CALLER, CALLEE} and recipients - {CALLER, CALLEE}


def test_node_ends_calls_only_in_a_room_without_a_password(
    new_room: Callable[[str | None], Room]
) -> None:
    for password in PASSWORD, None:
        room = new_room(password)
        members = room.join(*DEVICES)
        for member, other in zip(members, members[1:] + members[:1]):
            other_id, channel = other.member_id, channel_to(member, other.member_id)
            rtc = room.description(other_id, member.member_id)
            fingerprint = re.findall(r"a=fingerprint:(.*)\r", rtc["description"]["sdp"])[0].lower()
            refusal = {"session": rtc["session"], "end": "too many incoming calls"}
            end = refusal | {"fingerprint": fingerprint}
            room.node.deliver(room.unsealed(other_id, member, rtc=end))
            if password:
                seal = room.genuine(other_id, member, hello=True).data["sealed"]
                room.node.deliver(
                    room.unsealed(other_id, member, rtc=end, sealed=seal),
                    room.unsealed(other_id, member, sealed=base64.b64encode(bytes(40)).decode()),
                    room.genuine(other_id, member, rtc=refusal),  # as if it had been withheld
                )
                room.flush(member)
                channel.ping()
                assert other_id not in dict(member.call("unreachable"))
                room.node.deliver(room.genuine(other_id, member, rtc=end))
            assert channel.wait_closed()["close_reason"]["code"] == "refused"


@for_each_device
def test_member_learns_no_address_unless_it_is_admitted(
    new_room: Callable[[str | None], Room], device: str
) -> None:
    room = new_room(PASSWORD)
    (member,) = room.join(device, has_admit=True)
    refused = Applicants(room, member, room.genuine)
    admitted = Applicants(room, member, room.genuine, (HONEST_CALLER, HONEST_CALLEE))
    for member_id in admitted.ids:
        member.decide(member_id, True)
    admitted.connect()
    assert refused.replies() == []

    for member_id in refused.ids:
        member.decide(member_id, False)
        room.wait_for(member.member_id, member_id, lambda sent: sent.data)
    room.flush(member)
    for reply in refused.replies():
        assert reply == {"refused": True} or reply["rtc"].keys() == {"session", "end"}


@pytest.mark.parametrize("kind, other", [
    ("chromium", "python"), in_release_check("chromium", "firefox"),
    in_release_check("firefox", "chromium"),
])  # fmt: skip
def test_closing_page_with_a_password_leaves_at_once(
    new_room: Callable[[str | None], Room], kind: str, other: str
) -> None:
    """A hidden page ends its calls through the node, and cannot await encryption. Without that
    `end`, the path would fail later, with another code."""
    room = new_room(PASSWORD)
    browser, (member,) = browser_of(room.lab, kind), room.join(other)
    browser.open_tab(TAB % json.dumps([room.node.url, room.name, room.options]))
    ((tab_id, channel),), _ = wait_until(member.open_channels, TIMEOUT_S, "the tab joins")
    channel.wait_for(lambda state: "ready" in state["texts"], "the tab listens")
    channel.send(HIDE + "channel.send('done')")
    channel.wait_for(lambda state: "done" in state["texts"], "the tab is hidden")
    if kind == "chromium":
        browser.close_chromium_tab()
    else:
        channel.send("close()")
    reason = channel.wait_closed()["close_reason"]
    assert reason["code"] == "unavailable" if reason else "firefox" in (kind, other)
    room.wait_for(tab_id, "", lambda sent: "goodbye" in sent.data)
    room.wait_for(tab_id, member.member_id, lambda sent: {"end", "fingerprint"} <= sent.rtc.keys())
