# SPDX-License-Identifier: Apache-2.0
"""In real browsers, a page of another site has no effect on a node with the default options."""

import contextlib
import http.server
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import urllib.parse

import pytest

from harness import wait_until
from model_server import Handler, running, serving
from own_network import own_network  # noqa: F401  (a fixture)

PAGE = pathlib.Path(__file__).resolve().parents[1] / "console" / "browser" / "hostile.html"
SITE = "203.0.113.80"
# Browsers send Sec-Fetch-Site only to the first two.
HOSTS = ["127.0.0.1", "localhost", "0.0.0.0", "[::ffff:127.0.0.1]", socket.gethostname()]


# Both browsers may open windows and reach the local network, so that only the node protects itself.
def chromium(profile):
    return [
        "chromium", "--headless", "--no-sandbox", "--no-first-run", "--no-proxy-server",
        "--disable-gpu", "--disable-dev-shm-usage", "--remote-debugging-port=0",
        "--disable-popup-blocking", "--disable-features=LocalNetworkAccessChecks",
        "--disable-site-isolation-trials", "--disable-background-timer-throttling",
        f"--host-resolver-rules=MAP {HOSTS[-1]} 127.0.0.1", f"--user-data-dir={profile}",
    ]  # fmt: skip


def firefox(profile):
    settings = {
        "dom.disable_open_during_load": False,
        "dom.min_background_timeout_value": 10,
        "dom.timeout.enable_budget_timer_throttling": False,
        "fission.autostart": False,
        "network.dns.localDomains": HOSTS[-1],
        "network.lna.enabled": False,
        "network.manage-offline-status": False,
        "network.proxy.type": 0,
        "network.socket.ip_addr_any.disabled": False,
    }
    lines = [f'user_pref("{name}", {json.dumps(value)});\n' for name, value in settings.items()]
    (profile / "user.js").write_text("".join(lines))
    return ["firefox-esr", "--headless", "--no-remote", "--profile", str(profile)]


@contextlib.contextmanager
def recording_server(address, targets=None, is_prefetched=None):
    """Yields the server's URL and the list of paths that were requested."""
    seen = []

    class Site(Handler):
        def do_GET(self):  # noqa: N802
            self.body()
            seen.append(self.path)
            path, _, query = self.path.partition("?")
            if path == "/redirect":
                self.say(307, b"", f"Location: {urllib.parse.unquote(query)}")
            elif path == "/targets.json":
                self.say_json(targets)
            elif path == "/wait":
                wait_until(is_prefetched, 60, "the prefetching is done")
                self.say(204, b"")
            else:
                page = PAGE.read_bytes() if path == "/page" else b""
                self.say(200, page, "Content-Type: text/html")

        do_POST = do_GET  # noqa: N815

    server = http.server.ThreadingHTTPServer((address, 0), Site)
    server.handle_error = lambda *_: None  # browsers reset their connections
    with running(server):
        yield f"http://{address}:{server.server_port}", seen


@contextlib.contextmanager
def browsing(browser, url, profile):
    profile.mkdir()
    command = browser(profile)
    assert shutil.which(command[0]), f"{command[0]} is missing: make packages"
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    variables = {"HOME": str(profile), "PATH": os.defpath}
    with subprocess.Popen([*command, url], env=variables, process_group=0, **quiet) as process:
        try:
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)


@pytest.mark.parametrize("browser", [chromium, firefox])
def test_a_page_of_another_site_has_no_effect(
    own_network, cluster, tmp_path, browser  # noqa: F811
):
    subprocess.run(["ip", "address", "add", f"{SITE}/32", "dev", "lo"], check=True)
    node = cluster.add("n0")
    nodes = [f"http://{host}:{node.http.rpartition(':')[2]}" for host in HOSTS]
    mailbox = "/v1/peers/mia/messages"
    with contextlib.ExitStack() as stack:
        wiki, reached = stack.enter_context(recording_server("127.0.0.1"))
        control, prefetched = stack.enter_context(recording_server("127.0.0.1"))
        targets = {
            "gets": [url + path for url in nodes for path in (mailbox, "/to/wiki/")],
            "posts": [url + path for url in nodes for path in (mailbox, "/to/wiki/", "/register")],
            # Navigations are slow, so there is one for each host and kind of target.
            "visits": [
                nodes[0] + mailbox,
                *(url + "/to/wiki/" for url in nodes),
                nodes[-1] + mailbox,
            ],
            "last": control + "/prefetched",
        }

        def is_prefetched():
            return browser is firefox or prefetched  # Firefox has no speculation rules

        site, seen = stack.enter_context(recording_server(SITE, targets, is_prefetched))
        stack.enter_context(serving(node, "wiki", wiki))
        node.get(mailbox)
        assert node.post(mailbox, "for mia").status_code == 200
        reached.clear()
        before = node.status()["load"]["http_requests"]

        stack.enter_context(browsing(browser, site + "/page", tmp_path / "profile"))
        wait_until(lambda: "/done" in seen, 120, "the page has tried everything")

        assert node.status()["load"]["http_requests"] - before > 4 * len(targets["gets"])
        assert reached == []
        assert [message["data"] for message in node.get(mailbox).json()["messages"]] == ["for mia"]
        assert set(node.peers()) == {"mia", "wiki"}
