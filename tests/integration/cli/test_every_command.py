# SPDX-License-Identifier: Apache-2.0
"""Every command explains the problem, and never crashes, if there is no node, the server is not a
node, the node is too old, or the user has no permission."""

import concurrent.futures
import os
import re

import pytest

from harness import aurora, wait_until
from hosts import STRANGER, connected_hosts

pytestmark = [
    pytest.mark.extended("needs root"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]

INVITATION = "127.0.0.1:4780/Zk1vPqTq2bYc0H5x3nR7Ag"
COMMANDS = [
    "members", "members --all", "peers", "register p", "heartbeat p --token t",
    "deregister p --token t", "listen p", "send p hello", "read p", "publish g hello",
    "ask a hello", "serve --archetype a -- cat", "watch", "status", "status --wait", "why p",
    "key status", "token list", "token new --can read", "token revoke 6b4f817caa07a64056f1655c",
    "mcp", "invite", f"accept {INVITATION}", "join 10.0.0.2", "leave", "drain", "forget n",
    "health p unhealthy --token t", "maintenance p on --token t", "reset", "uninstall",
    "services", "weight p 5 --token t", "run -- sh -c 'sleep 4; exit 1'",
    "containers --socket /run/no-engine.sock", "problems", "public check",
]  # fmt: skip
MCP_INPUT = """{"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": {}}
{"jsonrpc": "2.0", "id": 2, "method": "tools/call", "params": {"name": "find_peers"}}"""
USUAL_EXCEPTIONS = {
    "uninstall": "apt-get remove",
    "public": "needs an installed node",
    "reset": "does not belong to a cluster",
    "mcp": r'"id":2,.*"(error":.*"message":"\w|isError":true)',
}

# A server at the node's HTTP port that gives the same response to everything, and a control socket
# that knows no command, as an old release does with new ones.
SERVER = r"""
import http.server, json, os, socketserver, sys, threading
status, body = int(sys.argv[1]), sys.argv[2].encode()
class Http(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)
    do_POST = do_PUT = do_DELETE = do_GET
class Control(socketserver.StreamRequestHandler):
    def handle(self):
        error = f"command: {json.loads(self.rfile.readline())['command']} is not valid"
        self.wfile.write(json.dumps({"ok": False, "error": error}).encode())
socketserver.TCPServer.request_queue_size = 64
server = socketserver.ThreadingTCPServer(("127.0.0.1", 4780), Http)
if status == 404:
    control = socketserver.UnixStreamServer("/var/lib/aurora/control.sock", Control)
    threading.Thread(target=control.serve_forever).start()
open("/run/ready", "w")
server.serve_forever()
"""


@pytest.fixture(name="host")
def stopped_host(tmp_path):
    with connected_hosts(tmp_path, 1) as (host,):
        host.install_like_the_packages()
        host.sh("systemctl stop aurora")
        yield host


def serve(host, status, body):
    (host.folder / "run/server.py").write_text(SERVER)
    host.sh(f"python3 /run/server.py {status} '{body}' >/dev/null 2>&1 &")
    wait_until((host.folder / "run/ready").exists, 60, "the server listens")


def check_all(host, explanation, user="root", exceptions=None):
    """`exceptions` maps a command to the output expected instead, whatever its status."""
    exceptions = {**USUAL_EXCEPTIONS, **(exceptions or {})}

    def fault_of(command):
        name = command.split()[0]
        line = f"echo '{MCP_INPUT}' |" if name == "mcp" else ""
        said = host.sh(f"{line} timeout 60 aurora --timeout 1 {command} 2>&1; echo $?", user)
        text, _, status = said.rstrip().rpartition("\n")
        is_explained = re.search(exceptions.get(name, explanation), text)
        if is_explained and int(status) in range(0 if name in exceptions else 1, 8):
            return None
        return f"aurora {command}: status {status}: {text}"

    setup = [one for one in COMMANDS if one.split()[0] in ("accept", "reset", "leave", "drain")]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        faults = list(pool.map(fault_of, [one for one in COMMANDS if one not in setup]))
    faults += map(fault_of, setup)  # these exclude each other, or stop the node
    assert not any(faults), "\n".join(filter(None, faults))


def test_the_table_has_every_command():
    listed = set(re.findall(r"^  ([a-z]+) +[A-Z]", aurora("--help"), re.M))
    assert listed == {command.split()[0] for command in COMMANDS}


def test_the_service_is_stopped(host):
    check_all(host, "no node|not run|cannot reach")


def test_no_node_is_installed(host):
    host.sh("rm -r /var/lib/aurora /etc/aurora")
    check_all(host, "no node|--data DIR is missing|cannot reach")


@pytest.mark.parametrize("body", ["{}", "<html>"])
def test_another_server_has_the_port(host, body):
    serve(host, 200, body)
    check_all(host, "an Aurora node|no node|cannot reach a node")


def test_the_node_is_too_old(host):
    serve(host, 404, '{"error": "no such path; GET /v1 lists the available routes"}')
    check_all(host, "too old")


def test_the_user_has_no_permission(host):
    host.sh("echo access = all >>/etc/aurora/node.conf; systemctl start aurora")
    check_all(host, "sudo", STRANGER, {"reset": "try sudo"})
    for command in ("invite", "join 10.0.0.2", "leave", "drain", "token new --can read"):
        host.sh(f"aurora {command}", STRANGER, status=3)
