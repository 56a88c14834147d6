# SPDX-License-Identifier: Apache-2.0
"""Tests the network and the comparison of `make bench-regions`."""

import contextlib
import pathlib
import socket
import sys
import time

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import regions  # noqa: E402
from own_network import own_network  # noqa: E402, F401 (fixture)
from wide_network import WideNetwork  # noqa: E402

pytestmark = pytest.mark.extended("tests our own tools, and not the programs")


@pytest.mark.usefixtures("own_network")
def test_packets_between_regions_are_delayed_and_counted() -> None:
    with contextlib.ExitStack() as stack:
        network = stack.enter_context(contextlib.closing(WideNetwork(regions.one_way_s)))

        def socket_at(address: str, region: str) -> socket.socket:
            with network.add(address, region).entered():
                made = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            made.bind((address, 0))
            made.settimeout(30)
            return made

        sender = socket_at("10.0.0.1", "eu")
        for recipient, delay_s, crossed_bytes in (
            (socket_at("10.0.0.2", "eu"), 0, 0),
            (socket_at("10.0.2.1", "ap"), 0.1, 128),
        ):
            began = time.monotonic()
            sender.sendto(bytes(100), recipient.getsockname())
            assert recipient.recv(200) == bytes(100)
            assert time.monotonic() - began >= delay_s
            assert network.crossed_bytes == crossed_bytes


def test_each_row_shows_the_better_profile() -> None:
    usual = dict.fromkeys(regions.TITLES, 2.0)
    measured = {"Aurora": [usual], "LAN": [{**usual, "write": 1}], "WAN": [{**usual, "idle": 1}]}
    rivals = {row["what"]: row["of"] for row in regions.rows_of(measured, {})}
    assert rivals[regions.TITLES["write"]] == "LAN"
    assert rivals[regions.TITLES["idle"]] == "WAN"
