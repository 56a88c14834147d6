#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Accepts TCP connections from other peers, such as client.py, and answers each message, until
Ctrl-C.

Usage: server.py [URL[,URL...] [PORT]]        (port 0: any free one)
"""

import os
import signal
import socket
import sys
import threading
from typing import Any, Dict

from aurora_p2p import AuroraError, AuroraP2PClient


def answer(sock: socket.socket, caller: Dict[str, Any]) -> None:
    """Answers the messages of one connection. Runs in its own thread."""
    print(f"connection from {caller['peer_id']}", flush=True)
    while True:
        data = sock.recv(4096)
        if not data:
            break
        print(f"received {data.decode()}", flush=True)
        sock.sendall(b"heard: " + data)
    print(f"{caller['peer_id']} disconnected", flush=True)


def main() -> None:
    url = sys.argv[1] if len(sys.argv) > 1 else os.environ.get("AURORA_NODE", "127.0.0.1:4780")
    port = int(sys.argv[2]) if len(sys.argv) > 2 else 9001
    client = AuroraP2PClient(url, archetypes=["answers"], port=port, check={}, auto_register=False)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that `with` deregisters
    with client:
        client.start_listener(handler=answer)  # first, because it may choose the port
        client.register()
        client.start_heartbeat()
        print(f"listening as {client.peer_id} on port {client.port}", flush=True)
        threading.Event().wait()


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        print("stopped")
    except AuroraError as error:
        sys.exit(f"server.py: {error}")
