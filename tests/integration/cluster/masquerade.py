# SPDX-License-Identifier: Apache-2.0
"""Turns its network namespace into a home router: packets leave with the router's own address, and
only answers come in.

It does the same as these commands, but needs no package:

    nft add table ip nat
    nft add chain ip nat out '{ type nat hook postrouting priority 100; }'
    nft add rule ip nat out masquerade
    sysctl net.ipv4.ip_forward=1
"""

from __future__ import annotations

import os
import socket
import struct
from pathlib import Path

# All numbers are from linux/netlink.h, linux/netfilter.h and linux/netfilter/nf_tables.h.
NETLINK_NETFILTER, NFTABLES, NLMSG_ERROR = 12, 10, 2
BATCH_BEGIN, BATCH_END = 0x10, 0x11
NEW_TABLE, NEW_CHAIN, NEW_RULE = NFTABLES << 8, NFTABLES << 8 | 3, NFTABLES << 8 | 6
REQUEST, ACK, CREATE = 0x1, 0x4, 0x400
NESTED = 0x8000
POSTROUTING = 4


def attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("=HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)


def message(kind: int, flags: int = 0, *attributes: bytes) -> bytes:
    body = b"".join(attributes)
    family, resource = (socket.AF_INET, 0) if body else (socket.AF_UNSPEC, NFTABLES)
    head = struct.pack("=IHHIIBB", 20 + len(body), kind, REQUEST | flags, 0, 0, family, 0)
    return head + struct.pack(">H", resource) + body


def batch() -> bytes:
    """Returns the messages that create a table, a chain and a rule, all or none of them."""
    table, chain = attribute(1, b"nat\0"), b"out\0"
    hook = attribute(1, struct.pack(">I", POSTROUTING)) + attribute(2, struct.pack(">I", 100))
    expression = attribute(1 | NESTED, attribute(1, b"masq\0") + attribute(2 | NESTED, b""))
    chain_parts = attribute(3, chain), attribute(4 | NESTED, hook), attribute(7, b"nat\0")
    rule_parts = attribute(2, chain), attribute(4 | NESTED, expression)
    return (
        message(BATCH_BEGIN)
        + message(NEW_TABLE, CREATE, table)
        + message(NEW_CHAIN, CREATE, table, *chain_parts)
        + message(NEW_RULE, CREATE | ACK, table, *rule_parts)
        + message(BATCH_END)
    )


def masquerade() -> None:
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER) as kernel:
        kernel.send(batch())
        answer = kernel.recv(4096)
    kind, error = struct.unpack_from("=H10xi", answer, 4)
    if kind != NLMSG_ERROR or error != 0:
        raise OSError(-error, os.strerror(-error))


if __name__ == "__main__":
    masquerade()
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1", encoding="ascii")
