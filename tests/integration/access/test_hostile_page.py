# SPDX-License-Identifier: Apache-2.0
"""In real browsers, a page of another site has no effect on a node with the default options."""

import asyncio
import contextlib
import html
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
import requests
import websockets

from harness import wait_until
from model_server import Handler, running, serving
from own_network import own_network  # noqa: F401  (a fixture)

pytestmark = pytest.mark.extended("needs a browser")

PAGE = pathlib.Path(__file__).resolve().parents[1] / "console" / "browser" / "hostile.html"
BROWSING_S = 300  # Firefox needs most of a minute on a moderately busy machine
SITE = "203.0.113.80"
REBOUND = "rebound.example"  # another site's name, which leads to this machine
# Browsers send Sec-Fetch-Site only to the first two.
HOSTS = ["127.0.0.1", "localhost", "0.0.0.0", "[::ffff:127.0.0.1]", socket.gethostname()]


# Both browsers may open windows and reach the local network, so that only the node protects itself.
def chromium(profile):
    return [
        "chromium", "--headless", "--no-sandbox", "--no-first-run", "--no-proxy-server",
        "--disable-gpu", "--disable-dev-shm-usage", "--remote-debugging-port=0",
        "--disable-popup-blocking", "--disable-features=LocalNetworkAccessChecks",
        "--disable-site-isolation-trials", "--disable-background-timer-throttling",
        f"--host-resolver-rules=MAP {HOSTS[-1]} 127.0.0.1,MAP {REBOUND} 127.0.0.1",
        f"--user-data-dir={profile}",
    ]  # fmt: skip


def firefox(profile):
    settings = {
        "dom.disable_open_during_load": False,
        "dom.min_background_timeout_value": 10,
        "dom.timeout.enable_budget_timer_throttling": False,
        "fission.autostart": False,
        "network.dns.localDomains": f"{HOSTS[-1]},{REBOUND}",
        "network.lna.enabled": False,
        "network.manage-offline-status": False,
        "network.proxy.type": 0,
        "network.socket.ip_addr_any.disabled": False,
    }
    lines = [f'user_pref("{name}", {json.dumps(value)});\n' for name, value in settings.items()]
    (profile / "user.js").write_text("".join(lines))
    program = "firefox-esr" if shutil.which("firefox-esr") else "firefox"
    return [program, "--headless", "--no-remote", "--remote-debugging-port=0",
            "--profile", str(profile)]  # fmt: skip


class Tab:
    """A new tab in a running browser, driven by WebDriver BiDi (Firefox) or DevTools (Chromium)."""

    async def open(self, profile):
        self.number, self.context = 0, None
        if (profile / "DevToolsActivePort").exists():
            port = (profile / "DevToolsActivePort").read_text().split()[0]
            tab = requests.put(f"http://127.0.0.1:{port}/json/new", timeout=30).json()
            self.socket = await websockets.connect(tab["webSocketDebuggerUrl"])
            return
        port = json.loads((profile / "WebDriverBiDiServer.json").read_text())["ws_port"]
        self.socket = await websockets.connect(f"ws://127.0.0.1:{port}/session")
        await self.call("session.new", capabilities={})
        self.context = (await self.call("browsingContext.create", type="tab"))["context"]

    async def call(self, method, **params):
        self.number += 1
        await self.socket.send(json.dumps({"id": self.number, "method": method, "params": params}))
        while (response := json.loads(await self.socket.recv())).get("id") != self.number:
            pass
        return response.get("result", {})  # a call fails if its page is being replaced

    async def enter(self, url):
        """Opens a URL as the address bar does."""
        if self.context:
            await self.call("browsingContext.navigate", context=self.context, url=url)
        else:
            await self.call("Page.navigate", url=url)

    async def run(self, script):
        """Runs a script as if the user had just clicked."""
        if self.context:
            done = await self.call("script.evaluate", expression=script, awaitPromise=False,
                                   target={"context": self.context}, userActivation=True)
        else:
            done = await self.call("Runtime.evaluate", expression=script, userGesture=True)
        return done.get("result", {}).get("value")

    async def wait_for(self, script):
        while not await self.run(script):
            pass

    async def click(self, text):
        link = f"[...document.links].find((link) => link.textContent === {json.dumps(text)})"
        await self.wait_for(f"document.readyState === 'complete' && Boolean({link})")
        await self.run(f"{link}.click()")


async def follow_links(profile, site, wiki, reached):
    """A link reaches the server only after the user has confirmed it. A typed URL does at once."""
    tab = Tab()
    await tab.open(profile)
    for path in ("/link?a=1&lt;b", "/redirected"):
        url = wiki + path
        href = url if "link" in path else f"/redirect?{urllib.parse.quote(url)}"
        await tab.enter(f"{site}/links?{urllib.parse.quote(href)}")
        await tab.click("Prize")
        await tab.wait_for(f"document.body.innerText.includes('GET /to/wiki{path}')")
        assert reached == []
        await tab.click("Continue")
        await tab.wait_for("document.title === 'Served'")
        assert reached == [path]
        reached.clear()
    await tab.enter(wiki + "/typed")
    await tab.wait_for("document.title === 'Served' && location.pathname.endsWith('/typed')")
    assert reached == ["/typed"]
    await tab.socket.close()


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
            elif path == "/links":
                link = f'<a href="{html.escape(urllib.parse.unquote(query))}">Prize</a>'
                self.say(200, link.encode(), "Content-Type: text/html")
            else:
                page = PAGE.read_bytes() if path == "/page" else b"<title>Served</title>"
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


@pytest.mark.parametrize(
    "browser", [chromium, pytest.param(firefox, marks=pytest.mark.release_check("starts Firefox"))]
)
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
        wait_until(lambda: "/done" in seen, BROWSING_S, "the page has tried everything")

        assert node.status()["load"]["http_requests"] - before > 4 * len(targets["gets"])
        assert reached == []
        assert [message["data"] for message in node.get(mailbox).json()["messages"]] == ["for mia"]
        assert set(node.peers()) == {"mia", "wiki"}

        links = follow_links(tmp_path / "profile", site, nodes[0] + "/to/wiki", reached)
        asyncio.run(asyncio.wait_for(links, BROWSING_S))


def test_links_need_confirmation_even_from_the_allowed_origin(cluster):
    """After a third site has redirected a link, Referer still names the site with the link."""
    app = "https://app.example"
    node = cluster.add("n0", ["--cors-origin", app])
    link = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document", "Sec-Fetch-User": "?1"}
    with recording_server("127.0.0.1") as (wiki, reached), serving(node, "wiki", wiki):
        reached.clear()
        for referer in ("", app + "/", app + ".evil.example/", "http://app.example/"):
            page = node.get("/to/wiki/", headers={**link, "Referer": referer})
            assert page.status_code == 403 and ">Continue</a>" in page.text
        assert page.headers["Cache-Control"] == "no-store"
        assert "frame-ancestors 'none'" in page.headers["Content-Security-Policy"]
        with node.dial() as client:  # requests would percent-encode the markup
            lines = "".join(f"{name}: {value}\r\n" for name, value in link.items())
            client.sendall(f'GET /at/<i>/?"<i> HTTP/1.0\r\n{lines}\r\n'.encode())
            assert b"GET /at/&#60;i&#62;/?&#34;&#60;i&#62;<" in client.makefile("rb").read()
        assert reached == []
        assert node.get("/to/wiki/", headers={"Origin": app}).status_code == 200
