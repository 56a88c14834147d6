# SPDX-License-Identifier: Apache-2.0
"""`aurora public check` reports the packets that a real relay has sent and dropped."""

from __future__ import annotations

import contextlib
import json
import re
import socket
from pathlib import Path
from types import SimpleNamespace

import pytest

from public_lab import REQUIREMENTS, UP, Lab, PublicHost, public_lab
from turn_client import TurnClient

pytestmark = [pytest.mark.extended("needs root", minutes=1), *REQUIREMENTS]

PEERS, SO_RCVBUFFORCE = [f"192.0.2.{number}" for number in range(128, 192)], 33


class Sender:
    """Relays packets from and to the provider's router, so that the lab itself loses none."""

    def __init__(self, lab: Lab, host: PublicHost) -> None:
        host.gateway.ip("route add local 192.0.2.128/26 dev lo")
        with host.gateway.entered():
            self.sink = lab.cleanup.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.sink.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
        self.sink.bind(("", 0))
        self.sink.setblocking(False)
        login = json.loads(lab.request("/v1/ice")[1])["ice_servers"][-1]
        self.client = TurnClient(host.gateway, SimpleNamespace(public="10.0.0.2"), login)
        self.channels = [self.client.bind((peer, self.sink.getsockname()[1])) for peer in PEERS]

    def overload(self, channels: list[int]) -> tuple[int, int]:
        """Sends bursts until 100 packets are lost. Returns how many arrived, and how many not."""
        sent = received = 0
        while sent - received < 100:
            assert sent < 5000, "the relay has no limit"
            for channel in channels:
                self.client.send(channel, bytes(1000))
            sent += len(channels)
            self.client.bind((PEERS[0], 9))  # coturn responds after it has relayed the burst
            with contextlib.suppress(BlockingIOError):
                while self.sink.recv(2000):
                    received += 1
        return received, sent - received


def figures(output: str, flows: str) -> tuple[int, int]:
    ((sent, dropped),) = re.findall(rf"\n{flows} flows .* in (\d+) packets, dropped (\d+)", output)
    return int(sent), int(dropped)


def dropped_in_all(host: PublicHost) -> int:
    listing = host.sh("nft list counter inet aurora_public dropped")
    return int(re.findall(r"packets (\d+)", listing)[0])


def test_check_warns_only_of_small_flows_that_lose_packets(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host = lab.installed_host()
        host.public(f"{UP} --relay-limit 2")
        host.sh("systemctl stop aurora-public.timer")  # the test decides when it fires
        sender = Sender(lab, host)

        received, lost = sender.overload(sender.channels[:1] * 600)
        output = host.public("check")
        sent, dropped = figures(output, "all")
        assert sent >= received and dropped >= lost and "--relay-limit" not in output

        # The new table's counters start at their saved values, so none is below its last sample.
        host.sh("{ echo flush ruleset; nft -t list ruleset; } >/run/saved && nft -f /run/saved")
        assert host.hourly_run() == 0
        before = dropped_in_all(host)
        received, lost = sender.overload(sender.channels[1:] * 10)
        output = host.public("check")
        sent, dropped = figures(output, "small")
        assert sent >= received and lost <= dropped <= figures(output, "all")[1]
        assert figures(output, "all")[1] <= dropped_in_all(host) - before
        assert "--relay-limit" in output and lab.status("/public-health") == 200

        host.public("down")
        host.sh("test ! -e /run/aurora-public.traffic")
