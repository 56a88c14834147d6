# SPDX-License-Identifier: Apache-2.0
"""Thousands of mock members that speak docs/internals/protocol.md over UDP to one real node.

    mocks = MockCluster(1000)
    mocks.members[0].register("web-1", ["web"])         # the node pulls this when it joins
    with own_loopback(), mocks.serving():
        cluster.name = DEFAULT_CLUSTER
        node = cluster.add("real", seeds=[mocks.seed])
        mocks.leave(mocks.members[:500])

All members share one socket, and each has its own address in 127.0.0.0/8. That socket listens on
all addresses, so use a network namespace. The mocks repeat the node's own digests, so it never
compares tables with them. They neither store its records nor send probes."""

import bisect
import collections
import contextlib
import hashlib
import itertools
import os
import pathlib
import socket
import struct
import sys
import threading
import time

from nacl import bindings as nacl

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "vectors"))

from basis import hash_of, pack  # noqa: E402

PING, ACK, PING_REQUEST, NACK, NEWS, JOIN, JOIN_REPLY, MEMBERS_PULL, MEMBERS = range(1, 10)
SPREAD_BATCH, SPREAD_NEWS, HOP_ACKS, LOGS_LIST, PULL, RANGE, HEAD_PULL = 12, 13, 14, 17, 18, 19, 20
STREAM, STREAM_ACK, CONFIRM, CONFIRMED, REPEAT = 31, 32, 34, 35, 36
LIST_ASK, LIST_ANSWER, LIST_PAGE, LIST_MORE, LIST_END = 1, 2 | 4, 2 | 8 | 16, 32, 64

CLUSTER = b"aurora"
SIGN_SCOPE = hash_of("sign-scope", CLUSTER)[:16]
TAG_MAX = 2**64 - 1
PAGES = 8  # per request
PAGE_MEMBERS, PAGE_LOGS, PACKET_HEADS = 6, 32, 7
PAYLOAD_BYTES = 1050  # of the statements in one packet
QUORUM = 3
WINDOW = 64  # unacknowledged broadcasts
RETRANSMIT_S, BROADCAST_TIMEOUT_S = 0.5, 120
IP_PKTINFO, SO_RCVBUFFORCE = 8, 33


def unpack(data, at):
    """Decodes one MessagePack value, with strings as bytes. Returns it and the next offset."""
    marker, at = data[at], at + 1
    if marker < 0x80:
        return marker, at
    if marker in (0xC0, 0xC2, 0xC3):
        return None if marker == 0xC0 else marker == 0xC3, at
    if 0xA0 <= marker < 0xC0:
        return data[at : at + (marker & 31)], at + (marker & 31)
    number = marker & 15
    if marker >= 0xA0:
        size = {0xCC: 1, 0xCD: 2, 0xCE: 4, 0xCF: 8, 0xC4: 1, 0xC5: 2, 0xD9: 1, 0xDC: 2}[marker]
        number, at = int.from_bytes(data[at : at + size], "big"), at + size
    if marker in (0xC4, 0xC5, 0xD9):
        return data[at : at + number], at + number
    if 0xCC <= marker <= 0xCF:
        return number, at
    items = []
    for _ in range(number):
        item, at = unpack(data, at)
        items.append(item)
    return items, at


def log_root(leaves, bits=0):
    """Returns the root hash of a sorted list of (key, peer ID, signature)."""
    if len(leaves) <= 32 or bits == 32:
        return hash_of("aurora-root-leaf", b"".join(leaf[2] + b"\1" for leaf in leaves))
    parts = [[leaf for leaf in leaves if leaf[0] >> (30 - bits) & 3 == n] for n in range(4)]
    hashes = [log_root(part, bits + 2) if part else bytes(32) for part in parts]
    return hash_of("aurora-root-node", b"".join(hashes))


def now_ms():
    return int(time.time() * 1000)


class Member:
    """One mock's identity and log."""

    def __init__(self, number, epoch):
        seed = hashlib.sha256(b"%d" % number).digest()
        self.public, self.secret = nacl.crypto_sign_seed_keypair(seed)
        self.number, self.epoch = number, epoch
        self.tag = int.from_bytes(self.public[:8], "big")
        self.ip = bytes([127, 1, number >> 8, number & 255])
        self.records, self.leaves = [], []
        self.counter = itertools.count(1)
        self.root = self.signed_head = None
        self.is_silent = False

    def sign(self, domain, fields):
        body = pack(fields)
        signed = b"aurora-v1:" + domain + b"\0" + SIGN_SCOPE + body
        return nacl.crypto_sign(signed, self.secret)[:64] + body

    def register(self, peer_id, archetypes, address="192.0.2.7", port=9000, has_check=False):
        """Appends a new peer to the log, optionally with a TCP check that has passed. Returns the
        batch for MockCluster.broadcast."""
        version, now = len(self.records) + 1, now_ms()
        fields = [4, self.tag, self.epoch, version, peer_id, archetypes, address, port, "", 3600,
                  now * 1000 * 1024 + 2, now, None, None, None]  # fmt: skip
        if has_check:
            result = struct.pack(">QQHHB", self.tag, now, 1, port, 4)
            fields.append(result + socket.inet_aton(address))
        self.records.append(self.sign(b"record", fields))
        key = int.from_bytes(hash_of("aurora-root-key", peer_id.encode())[:4], "big")
        self.leaves.append((key, peer_id, self.records[-1][:64]))
        self.signed_head = None
        return self.batch(version - 1, version)

    def batch(self, after, through):
        records = self.records[after:through]
        return [self.tag, self.epoch, after, through, len(self.records), 0, records]

    def head(self):
        if self.signed_head is None:
            count, self.root = len(self.records), log_root(sorted(self.leaves))
            fields = [6, self.tag, self.epoch, count, count, self.root, now_ms()]
            self.signed_head = self.sign(b"head", fields)
        return self.signed_head

    def log_entry(self):
        self.head()
        count = len(self.records)
        return [self.tag, self.epoch, count, count, int.from_bytes(self.root[:8], "big")]


class MockCluster:
    """`members` is sorted by tag. Set `is_isolated` to drop all packets from the node. `received`
    counts the node's messages by type, and its "packets"."""

    def __init__(self, count, key=hash_of("open-key", CLUSTER)):
        epoch = int(time.time()) - 3600  # recent epochs would look like a mass start
        self.members = sorted((Member(n + 1, epoch) for n in range(count)), key=lambda m: m.tag)
        self.by_tag = {member.tag: member for member in self.members}
        self.tags = list(self.by_tag)
        self.key = key
        self.prefix = b"\xa1" + hash_of("seal-tag", key)[:4]
        self.associated = self.prefix + hash_of("seal-scope", CLUSTER)[:16]
        self.digests = [0, 0]
        self.tokens = itertools.count(1)
        self.acknowledged = threading.Condition()

    @contextlib.contextmanager
    def serving(self):
        """Responds to one node during the block. All members begin alive, and claim the node's own
        release and protocol version. The node must join through the address in `seed`."""
        self.is_isolated, self.pending, self.received = False, {}, collections.Counter()
        with socket.socket(type=socket.SOCK_DGRAM) as self.udp:
            self.udp.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
            self.udp.bind(("0.0.0.0", 0))
            port = self.udp.getsockname()[1]
            self.seed = f"{socket.inet_ntoa(self.members[0].ip)}:{port}"
            for member in self.members:
                member.is_silent = False
                member.head()
            thread = threading.Thread(target=self.receive_all, daemon=True)
            thread.start()
            try:
                yield self
            finally:
                self.udp.sendto(b"", ("127.0.0.1", port))
                thread.join()

    # --- Sending ---

    def send(self, member, *messages):
        header = [member.tag, member.epoch, self.node_tag, next(member.counter)]
        nonce = os.urandom(24)
        plain = b"".join(map(pack, [header, *messages]))
        sealed = nacl.crypto_aead_xchacha20poly1305_ietf_encrypt(
            plain, self.associated, nonce, self.key
        )
        source = (socket.IPPROTO_IP, IP_PKTINFO, struct.pack("I4s4x", 0, member.ip))
        self.udp.sendmsg([self.prefix, nonce, sealed], [source], 0, self.node_address)

    def broadcast(self, sender, kind, payload, arc=None):
        """Sends a SPREAD_BATCH or SPREAD_NEWS, as fast as the node acknowledges them. Without an
        arc, the node is a leaf of the broadcast tree. Call flush() after the last one."""
        self.flush(WINDOW - 1)
        message = [kind, next(self.tokens), *(arc or (self.node_tag, self.node_tag + 1)), payload]
        with self.acknowledged:
            self.pending[message[1]] = sender, message
        self.send(sender, message)

    def flush(self, pending_max=0):
        """Retransmits until the node has acknowledged the broadcasts."""
        deadline = time.monotonic() + BROADCAST_TIMEOUT_S
        with self.acknowledged:
            while len(self.pending) > pending_max:
                if time.monotonic() > deadline:
                    raise RuntimeError("the node does not acknowledge broadcasts")
                if not self.acknowledged.wait(RETRANSMIT_S):
                    for sender, message in self.pending.values():
                        self.send(sender, message)

    def advertise_logs(self):
        """Makes the node resume any pulls that it has given up, as a comparison of logs would."""
        homes = [member for member in self.members if member.records]
        for first in range(0, len(homes), PAGE_LOGS):
            entries = [member.log_entry() for member in homes[first : first + PAGE_LOGS]]
            self.send(homes[first], [LOGS_LIST, LIST_ANSWER, 0, entries])

    def fail(self, members):
        """Silences these members, and has a quorum of the others accuse each of them."""
        self.flush()  # a silent sender would miss its acknowledgement
        for member in members:
            member.is_silent = True
        accusers = itertools.cycle([one for one in self.members if not one.is_silent])
        for member in members:
            for accuser in itertools.islice(accusers, QUORUM):
                fields = [3, accuser.tag, member.tag, member.epoch, 1, now_ms()]
                self.broadcast(accuser, SPREAD_NEWS, [accuser.sign(b"accuse", fields)])
        self.flush()

    def leave(self, members):
        self.flush()
        leaving = set(members)
        relays = itertools.cycle(m for m in self.members if not m.is_silent and m not in leaving)
        for member in members:
            member.is_silent = True
            left = member.sign(b"left", [2, member.tag, member.epoch, 1])
            self.broadcast(next(relays), SPREAD_NEWS, [left])
        self.flush()

    # --- Responding ---

    def receive_all(self):
        while True:
            packet, address = self.udp.recvfrom(2048)
            if not packet:
                return
            plain = nacl.crypto_aead_xchacha20poly1305_ietf_decrypt(
                packet[29:], self.associated, packet[5:29], self.key
            )
            header, at = unpack(plain, 0)
            self.node_tag, self.node_address = header[0], address
            member = self.by_tag.get(header[2], self.members[0])  # a JOIN has no receiver
            self.received["packets"] += 1
            while at < len(plain) and not member.is_silent and not self.is_isolated:
                (kind, *fields), at = unpack(plain, at)
                self.received[kind] += 1
                for response in self.responses(member, kind, fields):
                    self.send(member, response)

    def responses(self, member, kind, fields):
        if kind == PING:
            self.digests = fields[1:3]
            yield [ACK, fields[0], *self.digests]
        elif kind == PING_REQUEST:
            is_silent = self.by_tag[fields[1]].is_silent
            yield [NACK, fields[0]] if is_silent else [ACK, fields[0], *self.digests]
        elif kind == JOIN:
            alive, _ = unpack(fields[0], 64)
            self.protocol, self.release = alive[8], alive[10].decode()
            host, port = self.node_address
            seen = socket.inet_aton(host) + port.to_bytes(2, "big")
            yield [JOIN_REPLY, fields[1], 0, None, seen, self.alive(member)]
        elif kind == MEMBERS_PULL:
            yield from self.member_pages(fields[0])
        elif kind == LOGS_LIST and fields[0] & LIST_ASK:
            yield from self.log_pages(fields[1])
        elif kind == HEAD_PULL:
            heads = [self.by_tag[home].head() for home, _ in fields[0]]
            for first in range(0, len(heads), PACKET_HEADS):
                yield [NEWS, heads[first : first + PACKET_HEADS]]
        elif kind == PULL:
            yield from self.ranges(*fields[:6])
        elif kind in (SPREAD_BATCH, SPREAD_NEWS):
            yield [HOP_ACKS, [fields[0]]]
        elif kind in (CONFIRM, REPEAT):
            yield [CONFIRMED, fields[0], True, False, []]
        elif kind == STREAM:
            yield [STREAM_ACK, *fields[1:4], 0, WINDOW]
        elif kind == HOP_ACKS:
            with self.acknowledged:
                for token in fields[0]:
                    self.pending.pop(token, None)
                self.acknowledged.notify()

    def alive(self, member):
        address = member.ip + self.udp.getsockname()[1].to_bytes(2, "big")
        fields = [1, member.public, member.epoch, 1, f"mock-{member.number}", "", "", [address]]
        whole_at = min(1, len(member.records))  # as if it had restarted, which costs the node more
        return member.sign(b"alive", [*fields, self.protocol, 1, self.release, whole_at])

    def members_after(self, tag):
        return (self.members[n] for n in range(bisect.bisect(self.tags, tag), len(self.tags)))

    def member_pages(self, after):
        rest = self.members_after(after)
        for _ in range(PAGES):
            page = list(itertools.islice(rest, PAGE_MEMBERS))
            through = page[-1].tag if len(page) == PAGE_MEMBERS else TAG_MAX
            yield [MEMBERS, after, through, [[0, 0, [self.alive(member)]] for member in page]]
            if through == TAG_MAX:
                return
            after = through

    def log_pages(self, after):
        rest = (member for member in self.members_after(after) if member.records)
        for number in range(1, PAGES + 1):
            page = list(itertools.islice(rest, PAGE_LOGS))
            last = LIST_END if len(page) < PAGE_LOGS else LIST_MORE if number == PAGES else 0
            yield [LOGS_LIST, LIST_PAGE | last, after, [member.log_entry() for member in page]]
            if last:
                return
            after = page[-1].tag

    def ranges(self, request, tag, _epoch, after, window_bytes, is_reset):
        home, is_last = self.by_tag[tag], False
        while window_bytes > 0 and not is_last:
            through, size = after, 0
            while through < len(home.records) and size + len(home.records[through]) < PAYLOAD_BYTES:
                size += len(pack(home.records[through]))
                through += 1
            is_last = through == len(home.records)
            yield [RANGE, request, is_reset, is_last, home.batch(after, through)]
            after, window_bytes = through, window_bytes - size - 64
