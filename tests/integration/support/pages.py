# SPDX-License-Identifier: Apache-2.0
"""Serves web pages without a node, and shows them in Debian's Chromium."""

import contextlib
import functools
import http.server
import shutil
import subprocess
import threading


def headless_chromium():
    """Returns the program for Playwright to drive. The headless shell is Chromium without its user
    interface, and needs less than half of the CPU time."""
    program = shutil.which("chromium-headless-shell") or shutil.which("chromium")
    assert program, "chromium is missing: make packages"
    return program


@contextlib.contextmanager
def served(folder, port=0, on_request=lambda: None):
    """Serves a folder with a plain web server. Yields its URL."""

    class Handler(http.server.SimpleHTTPRequestHandler):
        def do_GET(self):
            on_request()
            super().do_GET()

    handler = functools.partial(Handler, directory=folder)
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@contextlib.contextmanager
def shown(url, folder):
    """Opens the URL in a browser with its profile in `folder`. Its pages may use loopback for
    WebRTC."""
    program = shutil.which("chromium")
    assert program, "chromium is missing: make packages"
    options = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"]
    options += ["--allow-loopback-in-peer-connection", "--no-first-run"]
    options += ["--disable-features=WebRtcHideLocalIpsWithMdns"]
    options += [f"--user-data-dir={folder / 'profile'}"]
    with open(folder / "chromium.log", "wb") as log:
        process = subprocess.Popen([program, *options, url], stdout=log, stderr=log)
    try:
        yield
    finally:
        process.terminate()
        process.wait(30)
