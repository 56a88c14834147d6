# SPDX-License-Identifier: Apache-2.0
"""The benchmark of transfers works with real browsers, and notices damaged data."""

from __future__ import annotations

import os
import pathlib
import sys

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import transfers_bench  # noqa: E402

pytestmark = pytest.mark.extended("needs a browser and npm")

DAMAGE = """for (const way of Object.values(page.ways)) {
  const send = way.send.bind(way);
  way.send = (data) => send(data.map((byte, index) => byte ^ Number(index === data.length - 1)));
}"""


def test_every_way_is_measured_and_verified(tmp_path: pathlib.Path) -> None:
    if os.geteuid() != 0:
        pytest.skip("only root can make namespaces")
    with transfers_bench.connected_browsers(tmp_path) as (sender, receiver):
        for way in transfers_bench.WAYS:
            assert transfers_bench.megabytes_per_s(sender, receiver, way, 2) > 0
        sender.evaluate(transfers_bench.IMPORT + DAMAGE)
        for way in transfers_bench.WAYS:
            with pytest.raises(RuntimeError, match=f"{way}: the received bytes differ"):
                transfers_bench.megabytes_per_s(sender, receiver, way, 1)
