# SPDX-License-Identifier: Apache-2.0
"""Runs the header directives of each example in the manual that puts a proxy in front of nodes."""

import contextlib
import http.client
import json
import re
import socket
import subprocess

import pytest

import manual
import site_templates
from harness import free_port, wait_until
from visitor_site import Site, description

pytestmark = pytest.mark.extended("needs HAProxy and nginx")

EXAMPLES = [
    pytest.param(block, id=f"{path.stem}-{block.language}")
    for path, text in manual.pages().items()
    for block in manual.parse(text)
    if re.search(r"(?m)^ *(server|proxy_pass|reverse_proxy) .*:4780\b", block.text)
]
TEMPLATE = site_templates.render("haproxy.cfg", STATE="", RUN="")
EXAMPLES.append(pytest.param(manual.Block("", "haproxy", TEMPLATE), id="public-site-template"))
CDN, UNTRUSTED = "127.0.0.2", "127.0.0.3"
ANN, EVE = "198.51.100.1", "198.51.100.2"
CONFIGS = {
    "haproxy": """
listen site
    mode http
    bind 127.0.0.1:%(port)d
    timeout connect 30s
    timeout client 30s
    timeout server 30s
    %(directives)s
    server node %(node)s
""",
    "nginx": """
daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log off;
    server {
        listen 127.0.0.1:%(port)d;
        location / {
            proxy_pass http://%(node)s;
            %(directives)s
        }
    }
}
""",
}


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def proxy_from(block, node, folder):
    """Yields the proxy's port."""
    directives = "\n".join(re.findall(r"(?im)^.*(?:forward|x-real-ip).*$", block.text))
    config = folder / "proxy.conf"
    command = {
        "haproxy": ["haproxy", "-db", "-n", "50", "-f", config],
        "nginx": ["nginx", "-e", "stderr", "-p", folder, "-c", config],
    }[block.language]
    port = free_port()
    values = {"port": port, "directives": directives, "node": node.http}
    config.write_text(CONFIGS[block.language] % values)
    with subprocess.Popen(command) as process:
        try:
            wait_until(lambda: is_listening(port), 30, "the proxy listens")
            yield port
        finally:
            process.kill()


def test_the_examples_are_found():
    assert {"networking-haproxy", "webrtc-nginx"} < {example.id for example in EXAMPLES}


@pytest.mark.parametrize("block", EXAMPLES)
def test_only_trust_proxy_decides_who_a_visitor_is(cluster, block):
    site = Site(cluster, "--trust-proxy", CDN)

    def status(source, forwarded_for, method, path, body=None):
        headers = {"X-Api-Key": site.page, "X-Forwarded-For": forwarded_for}
        headers |= {"Forwarded": f"for={ANN}", "X-Real-IP": ANN}
        connection = http.client.HTTPConnection("127.0.0.1", port, 30, (source, 0))
        with contextlib.closing(connection):
            connection.request(method, path, body, headers)
            return connection.getresponse().status

    with proxy_from(block, site.node, cluster.folder) as port:
        assert status(CDN, ANN, "POST", "/register", json.dumps(description("visitor-1"))) == 200
        removal = ("DELETE", "/v1/peers/visitor-1")
        assert status(CDN, EVE, *removal) == 401, "visitors behind a CDN are separate clients"
        for forged in (ANN, f"{ANN}, {CDN}", f'{ANN}, "', "unknown"):
            assert status(CDN, f"{forged}, {EVE}", *removal) == 401
            assert status(UNTRUSTED, forged, *removal) == 401
        assert status(CDN, f"{EVE}, {ANN}", *removal) == 200
