# SPDX-License-Identifier: Apache-2.0
"""The console's counts of pages, calls and refused credentials. See browser/site.mjs."""

import pytest

from test_browser import QUICK, browser  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs a browser")


def test_the_overview_adds_up_the_pages_and_calls_of_all_nodes(browser, cluster):  # noqa: F811
    cluster.options = QUICK
    cluster.start(3)
    browser.run("the_overview_adds_up_the_pages_and_calls_of_all_nodes", cluster)


def test_the_overview_charts_refused_credentials(browser, cluster):  # noqa: F811
    cluster.start(1)
    browser.run("the_overview_charts_refused_credentials", cluster)
