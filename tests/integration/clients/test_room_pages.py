# SPDX-License-Identifier: Apache-2.0
"""Tests rooms and call reports in Chromium's pages, also in its back/forward cache."""

import pytest

import pages
from test_web_pages import TIMEOUT_S, Tab, tab  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs a browser")

JOIN = """
    window.room = await create().joinRoom('secret');
    window.log = [];
    for (const name of ['join', 'leave']) room.on(name, () => log.push(name));
"""


def test_a_member_returns_after_back(tab, tmp_path_factory):  # noqa: F811
    other = Tab(tab.node)
    url = f"http://127.0.0.1:{other.server.server_port}/"
    with other.server, pages.shown(url, tmp_path_factory.mktemp("other")):
        assert other.results.get(timeout=TIMEOUT_S) == "loaded"
        for page in tab, other:
            assert page.run(JOIN) is None
        for page in tab, other:
            page.wait_for("room.members.size === 1")
        assert tab.run("return follow()") == "away"
        other.wait_for("room.members.size === 0")
        tab.back()
        for page in tab, other:
            page.wait_for("log.join() === 'join,leave,join'")
        other.server.shutdown()


def test_a_client_joins_again_before_it_has_left(tab):  # noqa: F811
    """React runs an effect twice, and cleans up the first run while the second one joins."""
    assert tab.run("""
        const client = create();
        window.rooms = await Promise.all([1, 2].map(() => client.joinRoom('secret')));
    """) is None
    tab.wait_for("rooms.every(({ members }) => members.size === 1)")
    assert tab.run("await rooms[0].leave(); rooms[0] = await create().joinRoom('secret')") is None
    tab.wait_for("rooms.every(({ members }) => members.size === 1)")
    assert tab.run("return create().joinRoom('').catch(({ field }) => field)") == "name"


def test_joining_outlasts_a_failed_attempt(tab):  # noqa: F811
    assert tab.run("""
        const client = create(), real = { fetch, WebSocket };
        window.fetch = () => Promise.reject(new TypeError('offline'));
        window.WebSocket = class { constructor() { setTimeout(() => this.onerror()); } close() {} };
        client.once('failover', () => Object.assign(window, real));
        return (await client.joinRoom('secret')).memberId.length;
    """) == 16


def test_reports_can_be_turned_off(tab):  # noqa: F811
    assert tab.run("""
        const sent = [], { send } = WebSocket.prototype;
        WebSocket.prototype.send = function (text) {
          if (JSON.parse(text).type === 'call') sent.push(text);
          send.call(this, text);
        };
        const clients = [await start('silent', { reportCalls: false }), await start('usual')];
        for (const client of clients) await client.connect('absent').catch(() => {});
        return sent.map((text) => JSON.parse(text));
    """) == [{"type": "call", "outcome": "failed", "reason": "unavailable"}]
