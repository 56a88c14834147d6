# SPDX-License-Identifier: Apache-2.0
"""Serves clients/examples on localhost for demo.sh, and prints its URL.

Usage: demo_pages.py PORT NODE_URL...

The pages name the default ports, which are replaced if the demo's nodes have other ones.
"""

import functools
import http.server
import pathlib
import re
import socketserver
import sys

FOLDER = pathlib.Path(__file__).resolve().parents[1] / "clients" / "examples"
DEFAULT_URL = re.compile(rb"http://127\.0\.0\.1:478([012])\b")


class Pages(http.server.SimpleHTTPRequestHandler):
    def do_GET(self) -> None:  # noqa: N802
        file = pathlib.Path(self.translate_path(self.path))
        if file.suffix != ".html" or not file.is_file():
            super().do_GET()
            return
        page = DEFAULT_URL.sub(lambda url: sys.argv[2 + int(url[1])].encode(), file.read_bytes())
        self.send_response(200)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)


class Server(socketserver.ThreadingTCPServer):
    """Unlike http.server's, it does not wait for a DNS lookup when it starts."""

    allow_reuse_address = True
    daemon_threads = True


with Server(("127.0.0.1", int(sys.argv[1])), functools.partial(Pages, directory=FOLDER)) as server:
    print(f"http://127.0.0.1:{server.server_address[1]}", flush=True)
    server.serve_forever()
