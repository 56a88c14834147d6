# SPDX-License-Identifier: Apache-2.0
"""The benchmark of requests works with each kind of worker. No figure is judged."""

from __future__ import annotations

import os
import pathlib
import sys
from typing import Any

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import requests_bench  # noqa: E402

pytestmark = pytest.mark.extended("needs a browser and npm")


def test_every_worker_is_measured_in_every_way(tmp_path: pathlib.Path,
                                               monkeypatch: pytest.MonkeyPatch) -> None:
    if os.geteuid() != 0:
        pytest.skip("only root can make namespaces")
    for name in ("BATCHES", "ROUNDS", "LARGE_ROUNDS", "MEGABYTES"):
        monkeypatch.setattr(requests_bench, name, 1)

    def measure(caller: Any) -> dict[str, int]:
        results = [requests_bench.round_trips_ms(caller), requests_bench.rates_mb_per_s(caller)]
        return {f"{size} {way}": len(figures) for size, result in zip(("small", "large"), results)
                for way, figures in result.items()}  # fmt: skip

    counts = {"small request": 1, "small bare": 1, "large request": 1, "large transfer": 1}
    measured = dict(requests_bench.with_each_worker(tmp_path, measure))
    assert measured == dict.fromkeys(requests_bench.WORKERS.values(), counts)
