# SPDX-License-Identifier: Apache-2.0
"""`aurora mcp` survives late and silent nodes, and never repeats what a node may have received."""

import contextlib
import json
import socket
import socketserver
import threading

import pytest
import requests

from dialogue import Program
from harness import AURORA

MODERN = {
    "io.modelcontextprotocol/protocolVersion": "2026-07-28",
    "io.modelcontextprotocol/clientCapabilities": {},
}
STREAM = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n"
PROXY_ERROR = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 5\r\n\r\nreset"
PONG = b'HTTP/1.1 200 OK\r\nContent-Length: 36\r\n\r\n{"jsonrpc":"2.0","id":1,"result":{}}'


class Client(Program):
    def __init__(self, *urls, timeout="10"):
        options = ["--name", "mia", "--node", ",".join(urls), "--timeout", timeout]
        super().__init__(AURORA, "mcp", *options, stderr=None)

    def send(self, method, **params):
        self.tell(json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))

    def response(self):
        return json.loads(self.says("jsonrpc"))

    def request(self, method, **params):
        self.send(method, **params)
        return self.response()


@contextlib.contextmanager
def failing_node(last_bytes):
    """Responds to pings. After a tool call, sends these bytes and closes the connection. Yields its
    URL and the headers of the tool calls that it has received."""
    calls = []

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            while self.rfile.readline():
                lines = iter(lambda: self.rfile.readline().decode().strip(), "")
                headers = dict(line.split(": ", 1) for line in lines)
                if b"tools/call" in self.rfile.read(int(headers["Content-Length"])):
                    calls.append(headers)
                    self.wfile.write(last_bytes)
                    return
                self.wfile.write(PONG)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}", calls
        finally:
            server.shutdown()


@pytest.mark.parametrize("last_bytes", [b"", STREAM, STREAM + b"0\r\n\r\n", PROXY_ERROR])
@pytest.mark.parametrize("tool", ["ask", "send_message"])
def test_a_request_that_may_have_arrived_is_not_repeated(tool, last_bytes):
    with failing_node(last_bytes) as (url, calls), Client(url, url) as client:
        client.request("ping")  # leaves a connection that curl would reuse
        error = client.request("tools/call", name=tool)["error"]["message"]
    assert "was not sent again" in error
    assert ["Idempotency-Key" in headers for headers in calls] == [tool == "send_message"]


def test_a_silent_node_is_left(node):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with Client(url, node.url(""), timeout="2") as client:
            assert "content" in client.request("tools/call", name="list_peers")["result"]


def test_a_late_node_costs_no_tools(node):
    def expected(method, **params):
        message = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        headers = {"MCP-Protocol-Version": "2026-07-28", "Mcp-Method": method}
        headers = headers if "_meta" in params else {}
        result = requests.post(node.url("/mcp/mia"), json=message, headers=headers, timeout=60)
        return method, params, result.json()["result"]

    openings = [
        expected("initialize", protocolVersion="2025-06-18"),
        expected("initialize", protocolVersion="2001-01-01"),
        expected("tools/list"),
        expected("server/discover", _meta=MODERN),
        expected("tools/list", _meta=MODERN),
    ]
    node.kill()
    node.options = [*node.options, "--http", node.http]
    with Client(node.url(""), timeout="60") as client:
        for method, params, result in openings:
            offline = client.request(method, **params)["result"]
            assert {**offline, "ttlMs": 0} == {**result, "ttlMs": 0}
        client.send("tools/call", name="send_message", arguments={"to": "x", "text": "x"})
        node.start()
        assert "There is no peer named x" in str(client.response()["result"])


def test_a_node_that_stays_down_is_named(node):
    node.kill()
    with Client(node.url(""), timeout="0.3") as client:
        error = client.request("tools/call", name="ask")["error"]["message"]
    assert node.url("") in error and "may have" not in error


@pytest.mark.parametrize(
    "tool, arguments", [("ask", {"to": "x", "text": "x"}), ("read_messages", {"wait": True})]
)
def test_every_request_gets_a_response_after_the_input_ends(node, tool, arguments):
    calls = {2: (tool, arguments), 3: ("list_peers", {}), 4: ("read_messages", {})}
    with Client(node.url(""), timeout="60") as client:
        node.freeze()
        try:
            for number, (name, given) in calls.items():
                call = {"method": "tools/call", "params": {"name": name, "arguments": given}}
                client.tell(json.dumps({"jsonrpc": "2.0", "id": number, **call}))
            client.process.stdin.close()
            cancelled = client.response()
        finally:
            node.thaw()
        responses = [client.response(), client.response()]
        assert client.ends() == 0
    assert cancelled["id"] == 2 and "input has ended" in cancelled["error"]["message"]
    assert {response["id"] for response in responses if "result" in response} == {3, 4}
