# SPDX-License-Identifier: Apache-2.0
"""Delays the gossip packets between nodes on loopback. Needs neither root nor netem, which many
kernels lack."""

from __future__ import annotations

import collections
import contextlib
import select
import socket
import threading
import time
from typing import Deque, Dict, Sequence, Tuple

from harness import Cluster, Node, free_port

Address = Tuple[str, int]
POLL_S = 0.05  # how soon the thread notices close()


class SlowNetwork(threading.Thread):
    """Each node advertises a socket of this relay. A packet is forwarded from the socket of its
    sender, so that replies also pass through the relay. Packets within a site are not delayed."""

    def __init__(self, cluster: Cluster, one_way_s: float) -> None:
        super().__init__(daemon=True)
        self.cluster, self.one_way_s = cluster, one_way_s
        self.fronts: Dict[Address, socket.socket] = {}  # by the address that the node binds
        self.sites: Dict[Address, str] = {}
        self.delayed: Deque[Tuple[float, socket.socket, bytes, Address]] = collections.deque()
        self.is_closed = False
        self.start()

    def add(self, name: str, options: Sequence[str] = (), site: str = "") -> Node:
        """Starts a node, by default at a site of its own."""
        front = socket.socket(type=socket.SOCK_DGRAM)
        front.bind(("127.0.0.1", 0))
        bound = ("127.0.0.1", free_port())
        seeds = ["%s:%d" % one.getsockname() for one in self.fronts.values()]
        self.sites[bound] = site or name
        self.fronts = {**self.fronts, bound: front}  # a copy, since the thread iterates over it
        addresses = ["--bind", "%s:%d" % bound, "--advertise", "%s:%d" % front.getsockname()]
        return self.cluster.add(name, [*addresses, *options], seeds)

    def passes(self, packet: bytes, is_within_site: bool) -> bool:
        """Subclasses override this to count or drop packets."""
        return True

    def receive(self, front: socket.socket, target: Address) -> None:
        packet, source = front.recvfrom(65536)
        if source not in self.fronts:
            return
        is_within_site = self.sites[source] == self.sites[target]
        if not self.passes(packet, is_within_site):
            return
        if is_within_site:
            self.fronts[source].sendto(packet, target)
        else:
            self.delayed.append((time.monotonic() + self.one_way_s, self.fronts[source], packet,
                                 target))

    def run(self) -> None:
        while not self.is_closed:
            targets = {front: bound for bound, front in self.fronts.items()}
            idle_s = max(0, self.delayed[0][0] - time.monotonic()) if self.delayed else POLL_S
            for front in select.select(list(targets), [], [], idle_s)[0]:
                with contextlib.suppress(OSError):
                    self.receive(front, targets[front])
            while self.delayed and self.delayed[0][0] <= time.monotonic():
                _, front, packet, target = self.delayed.popleft()
                with contextlib.suppress(OSError):
                    front.sendto(packet, target)

    def close(self) -> None:
        self.is_closed = True
        self.join()
        for front in self.fronts.values():
            front.close()
