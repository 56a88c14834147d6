# SPDX-License-Identifier: Apache-2.0
"""Tests the console's forms, lists and history in Chromium. See browser/forms.mjs."""

from collections.abc import Iterator

import pytest

import harness
from test_browser import Browser, browser  # noqa: F401

pytestmark = [pytest.mark.extended("needs a browser"), pytest.mark.xdist_group("console-forms")]


def new_token(node: harness.Node, can: str) -> str:
    return str(harness.aurora("token", "new", "--data", node.data, "--can", can)).strip()


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[harness.Cluster]:
    """One node that requires a token for every request."""
    folder = tmp_path_factory.mktemp("forms")
    key = harness.secret_file(folder / "key", harness.aurora("key", "new"))
    made = harness.Cluster(folder, ["--key-file", key, "--access", "all"])
    node = made.add("n0")
    headers = {"X-Api-Key": new_token(node, "read")}
    harness.wait_until(lambda: node.get("/v1/peers", headers=headers).ok, 30, "n0 lists peers")
    yield made
    made.close()


@pytest.mark.parametrize(
    "scenario",
    [
        "a_wrong_token_is_explained_and_replaces_nothing",
        "a_list_counts_all_pages_and_keeps_the_place",
        "bad_filters_get_an_error_beside_the_field",
        "metadata_keeps_its_digits_and_its_own_card",
    ],
)
def test_forms(browser: Browser, guarded: harness.Cluster, scenario: str) -> None:  # noqa: F811
    tokens = {can: new_token(guarded.nodes[0], can) for can in ("read", "register", "admin")}
    browser.run(scenario, guarded, tokens=lambda: tokens)
