# SPDX-License-Identifier: Apache-2.0
"""Stands in for a node of a later release, whose statements today's nodes cannot read."""

import os
import pathlib
import socket
import sys
import time

from nacl.bindings import crypto_aead_xchacha20poly1305_ietf_encrypt as encrypt

import harness

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "vectors"))

from basis import HOME, HOME_ID, TAG, hash_of, pack  # noqa: E402  (needs the path above)

NAME, RELEASE, PROTOCOL = "later", "9.0.0", 99
ALIVE, JOIN = 1, 6


def join_packet(cluster, port):
    """Returns a JOIN for a cluster that has no key file (protocol.md, "Packets and bytes")."""
    epoch = int(time.time())
    address = socket.inet_aton("127.0.0.1") + port.to_bytes(2, "big")
    body = pack([ALIVE, HOME_ID, epoch, 1, NAME, "", "", [address], PROTOCOL, PROTOCOL, RELEASE])
    signed = b"aurora-v1:alive\0" + hash_of("sign-scope", cluster)[:16] + body
    plain = pack([TAG, epoch, 0, 0]) + pack([JOIN, HOME.sign(signed).signature + body, 1, b""])
    key, nonce = hash_of("open-key", cluster), os.urandom(24)
    front = b"\xa1" + hash_of("seal-tag", key)[:4]
    return front + nonce + encrypt(plain, front + hash_of("seal-scope", cluster)[:16], nonce, key)


def join(node, udp):
    """Joins the node's cluster from this UDP socket. The new member answers no probes, so the
    cluster needs a long --suspicion-min."""
    host, port = node.gossip.rsplit(":", 1)
    udp.bind(("127.0.0.1", 0))
    packet = join_packet(node.status()["cluster"].encode(), udp.getsockname()[1])

    def has_joined():
        udp.sendto(packet, (host, int(port)))
        return node.status()["too_old"]

    harness.wait_until(has_joined, 15, f"{node.name} knows a member of a later release")
