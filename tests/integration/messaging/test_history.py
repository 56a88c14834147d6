# SPDX-License-Identifier: Apache-2.0
"""The delivery guarantee holds under faults: one seed of history.py, and tests of its checker."""

import pytest

import history
from history_check import UNAVOIDABLE, History, Visit, check

pytestmark = pytest.mark.extended("needs root")

ONE, TWO, DIRECT = "m_cli_serve_1_", "m_cli_serve_2_", "m_direct_serve_1_"


def test_no_message_is_lost_reordered_or_handled_twice():
    if reason := history.why_not():
        pytest.skip(reason)
    has_passed, report = history.run_seed(1)
    print(report)
    assert has_passed, report


@pytest.mark.parametrize(
    "changes, finding",
    [
        ({}, None),
        ({"visits": [Visit("serve", [ONE])]}, "lost"),
        ({"visits": [Visit("serve", [TWO, ONE])]}, "out of order"),
        ({"visits": [Visit("serve", [ONE, TWO]), Visit("serve", [TWO])]}, "handled twice"),
        ({"visits": [Visit("serve", [ONE, TWO], True), Visit("serve", [ONE])]}, "handled twice"),
        ({"visits": [Visit("serve", [ONE, TWO], True), Visit("serve", [TWO])]}, UNAVOIDABLE),
        ({"visits": [Visit("web", [ONE, TWO])]}, "never sent to this recipient"),
        ({"visits": [Visit("serve", [TWO, ONE], rejected=[ONE])]}, None),
        ({"direct": {DIRECT: 200}}, None),
        ({"direct": {DIRECT: 503}, "visits": [Visit("serve", [ONE, TWO, DIRECT])]},
         "handled, although the sender got 503"),
        ({"accepted": {ONE: ()}}, "never accepted"),
        ({"states": [(ONE, "read", False)]}, "status read before it was handled"),
        ({"states": [(ONE, "unknown", True)]}, "status unknown"),
        ({"final_states": {ONE: "read"}}, "handled, but the final status is unknown"),
    ],
)
def test_checker_reports_each_violation(changes, finding):
    right = {
        "sent": {ONE, TWO},
        "accepted": {ONE: (), TWO: ()},
        "visits": [Visit("serve", [ONE, TWO])],
        "states": [(ONE, "waiting", False), (ONE, "read", True)],
        "final_states": {ONE: "read", TWO: "read"},
    }
    assert list(check(History(**{**right, **changes}))) == ([finding] if finding else [])
