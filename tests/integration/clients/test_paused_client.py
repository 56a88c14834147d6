# SPDX-License-Identifier: Apache-2.0
"""A program that pauses for longer than its timeout does not blame the node."""

from __future__ import annotations

import signal
import socket
import sys
import threading

import pytest

from dialogue import Program
from harness import Node, free_port, run
from history_peers import peer_environment

pytestmark = pytest.mark.extended("needs Node.js")

NODE_JS = ["node", "--input-type=module", "-e"]
IMPORT = """const { DiscoveryClient } = await import(process.env.MODULE);
const endpoints = process.argv[1];
"""
LOOKUPS = {
    "python": [sys.executable, "-c", """import sys, aurora_p2p
aurora_p2p.AuroraP2PClient(sys.argv[1], auto_register=False, timeout=0.5).discover()"""],
    "web": [*NODE_JS, IMPORT + """await fetch('data:,');
await new DiscoveryClient({ endpoints, timeoutMs: 2000 }).discover();"""],
}
BLOCKED = IMPORT + """const options = { endpoints, timeoutMs: 2000, deadlineMs: 2500, port: 1 };
await new DiscoveryClient({ endpoints }).discover();
const start = () => [
  (client) => client.discover('db'),
  (client) => client.choose('db', { cached: true }),
  (client) => client.waitFor('db', { timeout: 2000 }),
  (client) => client.register(),
  (client) => client.startHeartbeat().then(() => client.publish('room', 1)),
].map((call) => {
  const client = new DiscoveryClient(options);
  client.on('failover', ({ error }) => error.code === 'timeout' && process.exit(3));
  return call(client);
});
const begun = start();
await new Promise(setImmediate);
const queued = start();
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2600);
await Promise.all([...begun, ...queued]);
process.exit(0);"""


@pytest.mark.parametrize("language, pause_s", [("python", 0.7), ("web", 2.2)])
def test_stopped_program_reads_the_response(language: str, pause_s: float) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30)
        address = f"127.0.0.1:{listener.getsockname()[1]}"
        with Program(*LOOKUPS[language], address, env=peer_environment()) as program:
            with listener.accept()[0] as connection:
                connection.recv(4096)
                program.process.send_signal(signal.SIGSTOP)
                threading.Event().wait(pause_s)  # the fault under test
                connection.sendall(b'HTTP/1.0 200 OK\r\n\r\n{"peers":[]}')
            assert program.ends(signal.SIGCONT) == 0, program.lines


@pytest.mark.parametrize("has_dead_node", [False, True])
def test_blocked_event_loop_fails_no_call(node: Node, has_dead_node: bool) -> None:
    assert node.register("db-1", ["db"]).ok
    dead = f"127.0.0.1:{free_port()}," if has_dead_node else ""
    run(*NODE_JS, BLOCKED, dead + node.http, env=peer_environment())
