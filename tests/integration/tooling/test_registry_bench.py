# SPDX-License-Identifier: Apache-2.0
"""`make bench-registry` sends valid reads, and marks those that grow faster than their answers."""

import pathlib
import sys

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import registry_cost  # noqa: E402
from registry_cost import Cost  # noqa: E402

pytestmark = pytest.mark.extended("tests our own tools, and not the programs")


@pytest.mark.parametrize(
    ("last", "is_marked"), [(Cost(2, 50), False), (Cost(10, 500), False), (Cost(8, 50), True)]
)
def test_growth_is_relative_to_the_answer(last: Cost, is_marked: bool) -> None:
    flat = [Cost(1, 50)] * 3
    row = registry_cost.growth_row("/read", flat, [*flat[:2], last])
    assert (registry_cost.MARK in row["what"], row["holds"]) == (is_marked, not is_marked)


def test_every_read_gets_an_answer(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registry_cost, "ROUNDS", 1)
    rows = list(registry_cost.reads(tmp_path, None, sizes=(20, 40)))
    assert len(rows) == 3 * len(registry_cost.READS)
