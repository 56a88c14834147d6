# SPDX-License-Identifier: Apache-2.0
"""The libraries' guides try another instance when a connection fails, and send a request once."""

import contextlib
import http.server
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading

import pytest

import harness
from manual import example
from python_stage import CLIENT

pytestmark = pytest.mark.extended("needs Node.js")

PROGRAMS = {"python": (sys.executable, "main.py"), "javascript": ("node", "main.mjs")}
# The start of the example's call, and a line that connects once and then kills the node.
EARLIER_CALLS = {
    "python": ("connection = connect(", "connect('web').close(); os.kill({pid}, 9)\n"),
    "javascript": ("const options =",
                   "(await connect('web')).createConnection().end(); process.kill({pid}, 9);\n"),
}
# Code that blocks the program while the example connects. In Python, a full backlog keeps the
# connection pending until a slow signal handler interrupts it.
PAUSES = {
    "python": """import signal, socket, time
listener = socket.create_server(("127.0.0.1", PORT), backlog=0)
filler = socket.create_connection(listener.getsockname())
client.choose("web", cached=True)
signal.signal(signal.SIGALRM, lambda *_: (listener.listen(9), time.sleep(0.4)))
signal.setitimer(signal.ITIMER_REAL, 0.1)
connect("web")""",
    "javascript": """await once(net.createServer().listen(PORT, '127.0.0.1'), 'listening');
const original = net.connect;
net.connect = (...target) => {
  process.nextTick(Atomics.wait, new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
  return original(...target);
};
await connect('web');
process.exit(0);""",
}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.methods.append("GET")
        threading.Event().wait(0.5)  # a response may take longer than the connection timeout
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\nhello")

    def do_POST(self):
        """Closes the connection without a response, like a server that crashes."""
        self.server.methods.append("POST")


@pytest.fixture
def server():
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as made:
        made.methods = []
        threading.Thread(target=made.serve_forever, daemon=True).start()
        yield made
        made.shutdown()


@pytest.fixture
def failed_ports():
    """One port refuses connections. The other has a full backlog, so it is as silent as a host
    without power."""
    with contextlib.ExitStack() as stack:
        refusing = stack.enter_context(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        silent = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        stack.enter_context(socket.create_connection(silent.getsockname()))
        yield [one.getsockname()[1] for one in (refusing, silent)]


@pytest.mark.parametrize("language", PROGRAMS)
def test_example_retries_only_failed_connections(cluster, tmp_path, server, failed_ports, language):
    node = cluster.add("n0").wait_converged()
    shutil.copytree(harness.BUILD / "web", tmp_path / "node_modules" / "aurora-p2p")
    environment = {**os.environ, "AURORA_NODE": node.http, "PYTHONPATH": str(CLIENT)}

    def run(method, edit=("", "")):
        text = example(f"retry-{language}").replace("GET", method).replace(*edit)
        (tmp_path / PROGRAMS[language][1]).write_text(text)
        return subprocess.run(PROGRAMS[language], cwd=tmp_path, env=environment, timeout=40,
                              capture_output=True, text=True, check=False)  # fmt: skip

    for port in failed_ports:
        assert node.register(f"failed-{port}", ["web"], port, "127.0.0.1", weight=100).ok
    assert "no instance of web is reachable" in run("GET").stderr

    for name in ("web-1", "web-2"):
        assert node.register(name, ["web"], server.server_port, "127.0.0.1").ok
    done = run("GET")
    assert (done.returncode, done.stdout.strip()) == (0, "hello"), done.stderr
    assert run("POST").returncode != 0
    assert server.methods == ["GET", "POST"]

    # A program that has made one call keeps working without its node, despite failed instances.
    call, earlier_call = EARLIER_CALLS[language]
    done = run("GET", (call, earlier_call.format(pid=node.process.pid) + call))
    assert (done.returncode, done.stdout.strip()) == (0, "hello"), done.stderr
    assert node.process.wait(40) == -signal.SIGKILL
    node.kill()


@pytest.mark.parametrize("language", PROGRAMS)
def test_example_does_not_blame_its_own_pause_on_the_server(node, tmp_path, language):
    shutil.copytree(harness.BUILD / "web", tmp_path / "node_modules" / "aurora-p2p")
    port = harness.free_port()
    assert node.register("web-1", ["web"], port, "127.0.0.1").ok
    text = example(f"retry-{language}").partition(EARLIER_CALLS[language][0])[0]
    text += PAUSES[language].replace("PORT", str(port))
    (tmp_path / PROGRAMS[language][1]).write_text(text)
    harness.run(*PROGRAMS[language], cwd=tmp_path,
                env=harness.environment(AURORA_NODE=node.http, PYTHONPATH=str(CLIENT)))
