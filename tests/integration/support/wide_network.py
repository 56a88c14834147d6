# SPDX-License-Identifier: Apache-2.0
"""Hosts in several regions, with delay and loss between the regions. Needs root.

Each host is a network namespace whose only link is a TUN device. A thread routes the IP packets
between these devices, so TCP and ICMP are delayed too, even if the kernel lacks netem.
"""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import heapq
import os
import random
import select
import socket
import struct
import threading
import time
from typing import Callable, ContextManager, Iterator

from harness import run
from home_router import IFF_NO_PI, IFF_TUN, TUNSETIFF
from own_network import CLONE_NEWNET, own_loopback

LIBC = ctypes.CDLL(None, use_errno=True)
NAMESPACE = "/proc/thread-self/ns/net"
POLL_S = 0.05  # how soon the thread notices a new host, or close()


@contextlib.contextmanager
def entered(namespace: int) -> Iterator[None]:
    """Sockets and processes that this thread creates in the block stay in the namespace."""
    with open(NAMESPACE, "rb") as before:
        if LIBC.setns(namespace, CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns")
        try:
            yield
        finally:
            LIBC.setns(before.fileno(), CLONE_NEWNET)


class Host:
    def __init__(self, address: str, region: str) -> None:
        self.address, self.region = address, region
        self.is_connected = True
        with own_loopback():
            self.device = os.open("/dev/net/tun", os.O_RDWR)
            self.namespace = os.open(NAMESPACE, os.O_RDONLY)
            request = struct.pack("16sH22x", b"eth0", IFF_TUN | IFF_NO_PI)
            fcntl.ioctl(self.device, TUNSETIFF, request)
            run("ip", "-batch", "-", input=f"address add {address}/24 dev eth0\n"
                "link set eth0 up\nroute add default dev eth0\n")  # fmt: skip

    def entered(self) -> ContextManager[None]:
        return entered(self.namespace)


class WideNetwork(threading.Thread):
    """`one_way_s` returns the delay between two regions, and `loss` is the share of the packets
    between regions that are dropped."""

    def __init__(self, one_way_s: Callable[[str, str], float], loss: float = 0, seed: int = 0):
        super().__init__(daemon=True)
        self.one_way_s, self.loss, self.random = one_way_s, loss, random.Random(seed)
        self.hosts: dict[bytes, Host] = {}
        self.cut_region: str | None = None
        self.crossed_bytes = 0  # sent between regions, with IP headers
        self.in_flight: list[tuple[float, int, bytes]] = []
        self.is_closed = False
        self.start()

    def add(self, address: str, region: str) -> Host:
        host = Host(address, region)
        self.hosts = {**self.hosts, socket.inet_aton(address): host}  # the thread reads the old one
        return host

    def route(self, source: Host, packet: bytes) -> None:
        target = self.hosts.get(packet[16:20]) if packet[0] >> 4 == 4 else None
        if target is None or not (source.is_connected and target.is_connected):
            return
        due_s = time.monotonic()
        if source.region != target.region:
            self.crossed_bytes += len(packet)
            is_cut = self.cut_region in (source.region, target.region)
            if is_cut or self.random.random() < self.loss:
                return
            due_s += self.one_way_s(source.region, target.region)
        heapq.heappush(self.in_flight, (due_s, target.device, packet))

    def run(self) -> None:
        while not self.is_closed:
            sources = {host.device: host for host in self.hosts.values()}
            idle_s = max(0, self.in_flight[0][0] - time.monotonic()) if self.in_flight else POLL_S
            for device in select.select(list(sources), [], [], idle_s)[0]:
                self.route(sources[device], os.read(device, 65536))
            while self.in_flight and self.in_flight[0][0] <= time.monotonic():
                os.write(*heapq.heappop(self.in_flight)[1:])

    def close(self) -> None:
        self.is_closed = True
        self.join()
        for host in self.hosts.values():
            os.close(host.device)
            os.close(host.namespace)
