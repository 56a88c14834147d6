# SPDX-License-Identifier: Apache-2.0
"""Simulates a home router: its NAT rewrites the source of outgoing packets to the router's own
address, and lets in only replies."""

from __future__ import annotations

import fcntl
import ipaddress
import os
import selectors
import socket
import struct
import subprocess
import threading
from typing import Tuple

Address = Tuple[str, int]

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
UDP = 17
INNER = "192.168.1.2"  # the host's address behind the router, the same in many homes


def checksum(header: bytes) -> int:
    total = sum(struct.unpack(f">{len(header) // 2}H", header))
    total = (total & 0xFFFF) + (total >> 16)
    return ~(total + (total >> 16)) & 0xFFFF


def datagram(source: Address, target: Address, body: bytes) -> bytes:
    """Returns an IPv4 packet. UDP needs no checksum."""
    ends = ipaddress.IPv4Address(source[0]).packed + ipaddress.IPv4Address(target[0]).packed
    head = struct.pack(">BBHHHBBH", 0x45, 0, 28 + len(body), 0, 0, 64, UDP, 0) + ends
    head = head[:10] + struct.pack(">H", checksum(head)) + head[12:]
    return head + struct.pack(">HHHH", source[1], target[1], 8 + len(body), 0) + body


def parse(packet: bytes) -> tuple[Address, Address, bytes] | None:
    """Returns source, target and body of a UDP datagram, or None for any other packet."""
    if packet[0] >> 4 != 4 or packet[9] != UDP:
        return None
    start = (packet[0] & 15) * 4
    ports = struct.unpack(">HH", packet[start : start + 4])
    ends = [str(ipaddress.IPv4Address(packet[at : at + 4])) for at in (12, 16)]
    return (ends[0], ports[0]), (ends[1], ports[1]), packet[start + 8 :]


class HomeRouter(threading.Thread):
    """Connects a network namespace to the network of the thread that creates the router. `outer` is
    the router's address there. By default, each socket of the host is mapped to one outer port, as
    in most routers. With `is_symmetric`, it gets a different port for each destination."""

    def __init__(self, host: str, outer: str, is_symmetric: bool) -> None:
        super().__init__(daemon=True)
        self.outer = outer
        self.is_symmetric = is_symmetric
        self.ports: dict[tuple[int, Address | None], socket.socket] = {}
        self.asked: dict[socket.socket, set[Address]] = {}
        self.selector = selectors.DefaultSelector()
        self.device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        name = f"t{host}"
        fcntl.ioctl(
            self.device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI)
        )
        for words in (
            ["link", "set", name, "netns", host],
            ["-n", host, "addr", "add", f"{INNER}/24", "dev", name],
            ["-n", host, "link", "set", name, "up"],
            ["-n", host, "route", "add", "default", "dev", name],
        ):
            subprocess.run(["ip", *words], check=True)
        self.selector.register(self.device, selectors.EVENT_READ)
        self.ending, self.end = os.pipe()
        self.selector.register(self.ending, selectors.EVENT_READ)
        self.start()

    def port_for(self, source: Address, target: Address) -> socket.socket:
        key = (source[1], target if self.is_symmetric else None)
        if key not in self.ports:
            opened = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            opened.bind((self.outer, 0))
            opened.setblocking(False)
            self.ports[key], self.asked[opened] = opened, set()
            self.selector.register(opened, selectors.EVENT_READ, source)
        return self.ports[key]

    def send_out(self, packet: bytes) -> None:
        found = parse(packet)
        if found is not None:
            source, target, body = found
            port = self.port_for(source, target)
            self.asked[port].add(target)
            port.sendto(body, target)

    def let_in(self, port: socket.socket, inner: Address) -> None:
        body, source = port.recvfrom(2048)
        if source in self.asked[port]:
            os.write(self.device, datagram(source, inner, body))

    def run(self) -> None:
        while True:
            for key, _ in self.selector.select():
                if key.fd == self.ending:
                    return
                try:
                    if key.fd == self.device:
                        self.send_out(os.read(self.device, 2048))
                    elif isinstance(key.fileobj, socket.socket):
                        self.let_in(key.fileobj, key.data)
                except OSError:
                    continue  # an ICMP error for an earlier packet, or a full queue

    def close(self) -> None:
        os.write(self.end, b"x")
        self.join()
        for port in self.asked:
            port.close()
        for fd in (self.device, self.ending, self.end):
            os.close(fd)
        self.selector.close()
