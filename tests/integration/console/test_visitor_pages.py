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
from site_templates import narrow_permissions, plain_haproxy
from test_browser import Browser, browser  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs a browser, HAProxy and coturn")


def test_visitors_use_the_demo_and_operators_log_in(
    browser: Browser, cluster: Cluster, coturn: Callable[[str], Coturn], tmp_path: Path  # noqa
) -> None:
    run_at_site("visitors_use_the_demo_and_operators_log_in", browser, cluster, coturn, tmp_path)


def test_the_demo_makes_no_refused_request(
    browser: Browser, cluster: Cluster, coturn: Callable[[str], Coturn], tmp_path: Path  # noqa
) -> None:
    run_at_site("the_demo_makes_no_refused_request", browser, cluster, coturn, tmp_path)


def run_at_site(scenario: str, browser: Browser, cluster: Cluster,  # noqa: F811
                coturn: Callable[[str], Coturn], tmp_path: Path) -> None:  # noqa: F811 # fmt: skip
    closed_port = free_port()
    node = cluster.add("n0", [
        "--key-file", secret_file(tmp_path / "keys", aurora("key", "new")), "--access", "all",
        "--turn-secret-file", secret_file(tmp_path / "turn", "north"),
        "--trust-proxy", "127.0.0.1", "--cors-origin", "*",
        "--service", f"turn 127.0.0.1:{coturn('north').port} check=none",
        "--service", f"turn 127.0.0.1:{closed_port} archetype=turn-tls check=none"])  # fmt: skip

    def new_token(*options: str) -> str:
        return aurora("token", "new", "--data", node.data, *options).strip()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        config = tmp_path / "haproxy.cfg"
        config.write_text(plain_haproxy(tmp_path, f"fd@{listener.fileno()}", node.http,
                                        new_token(*narrow_permissions())))  # fmt: skip
        site = {"url": f"http://127.0.0.1:{listener.getsockname()[1]}",
                "token": new_token("--can=read"), "closed_port": closed_port}  # fmt: skip
        with subprocess.Popen(["haproxy", "-db", "-n", "100", "-f", config],
                              pass_fds=[listener.fileno()]) as proxy:  # fmt: skip
            try:
                browser.run(scenario, cluster, site=lambda: site)
            finally:
                proxy.kill()
