# SPDX-License-Identifier: Apache-2.0
"""The benchmark of the time to connect measures every test, and gives a failed one no time."""

from __future__ import annotations

import os
import pathlib
import sys
from typing import Any

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import connect_bench  # noqa: E402

pytestmark = pytest.mark.extended("needs a browser, coturn and npm")


def test_only_tests_that_connect_have_a_time(tmp_path: pathlib.Path,
                                             monkeypatch: pytest.MonkeyPatch) -> None:  # fmt: skip
    if os.geteuid() != 0:
        pytest.skip("only root can make namespaces")
    plans = connect_bench.Visitors.plans

    def with_wrong_password(*arguments: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        timed, waiting = plans(*arguments)
        return {**timed, "password": timed["password"].upper()}, waiting

    monkeypatch.setattr(connect_bench.Visitors, "plans", with_wrong_password)
    rows = {}
    with pytest.raises(RuntimeError, match="^only port 443, password, run 1: [^;]*timed out[^;]*$"):
        for row in connect_bench.connect(tmp_path, None, connect_bench.Options(["443"], runs=1)):
            rows[row["what"].removeprefix("only port 443: ")] = row["value"], row["rival"]
    assert list(rows) == [
        test + figure for test in ("call", "new page", "client that only calls")
        for figure in (" (ms)", ", most allocations", ", signalling messages")]  # fmt: skip
    assert min(map(min, rows.values())) > 0, "a relayed call needs time, a relay and signals"
