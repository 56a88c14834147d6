# SPDX-License-Identifier: Apache-2.0
"""The console and /demo, behind a proxy that adds a public token to requests without a token.

networks/test_firewall_probe.py runs the demo's firewall test against a real firewall.
"""

from __future__ import annotations

import socket
import subprocess
from pathlib import Path
from typing import Callable

import pytest

from coturn import Coturn, coturn  # noqa: F401 (a fixture)
from harness import Cluster, aurora, free_port, secret_file
from test_browser import Browser, browser  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs a browser, HAProxy and coturn")

PROXY = """listen site
    mode http
    bind fd@{socket}
    option forwardfor
    acl has_token req.hdr(X-Api-Key) -m found
    acl has_token req.hdr(Authorization) -m sub eyJ
    acl has_token url -m sub access_token=
    http-request set-header X-Api-Key {token} unless has_token
    server node {node}
"""


def test_visitors_use_the_demo_and_operators_log_in(
    browser: Browser, cluster: Cluster, coturn: Callable[[str], Coturn], tmp_path: Path  # noqa
) -> None:
    closed_port = free_port()
    node = cluster.add("n0", [
        "--key-file", secret_file(tmp_path / "keys", aurora("key", "new")), "--access", "all",
        "--turn-secret-file", secret_file(tmp_path / "turn", "north"),
        "--trust-proxy", "127.0.0.1", "--cors-origin", "*",
        "--service", f"turn 127.0.0.1:{coturn('north').port} check=none",
        "--service", f"turn 127.0.0.1:{closed_port} archetype=turn-tls check=none"])  # fmt: skip

    def new_token(*can: str) -> str:
        return aurora("token", "new", "--data", node.data, *(f"--can={one}" for one in can)).strip()

    public = new_token("public", "read", "register:browser/visitor-*", "send:browser")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        config = tmp_path / "haproxy.cfg"
        config.write_text(PROXY.format(socket=listener.fileno(), token=public,
                                       node=node.url("").removeprefix("http://")))  # fmt: skip
        site = {"url": f"http://127.0.0.1:{listener.getsockname()[1]}",
                "token": new_token("read"), "closed_port": closed_port}  # fmt: skip
        with subprocess.Popen(["haproxy", "-db", "-n", "100", "-f", config],
                              pass_fds=[listener.fileno()]) as proxy:  # fmt: skip
            try:
                browser.run("visitors_use_the_demo_and_operators_log_in", cluster,
                            site=lambda: site)  # fmt: skip
            finally:
                proxy.kill()
