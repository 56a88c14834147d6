# SPDX-License-Identifier: Apache-2.0
"""An instance for traffic_bench.py: an HTTP server that responds with its service and its name.

Usage: traffic_server.py SERVICE NAME PORT [library | library+check]

With the last argument, it registers itself through the Python library.
"""

import signal
import socket
import sys
import time

DRAIN_S = 5  # between the deregistration and the exit, as under `aurora run`


def serve(listener: socket.socket, body: str) -> None:
    while True:
        with listener.accept()[0] as connection:
            try:
                connection.settimeout(1)
                connection.recv(4096)
                connection.sendall(f"HTTP/1.0 200 OK\r\n\r\n{body}".encode())
            except OSError:
                pass


def main(service: str, name: str, port: str, kind: str = "") -> None:
    if not kind:
        serve(socket.create_server(("", int(port))), f"{service} {name}")
    # Imported late, because most instances do not need them, and hundreds start at once.
    import threading

    from aurora_p2p import AuroraP2PClient

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    listener = socket.create_server(("", int(port)))
    threading.Thread(target=serve, args=[listener, f"{service} {name}"], daemon=True).start()
    check = {"path": "/health"} if kind == "library+check" else None
    try:
        with AuroraP2PClient(peer_id=name, port=int(port), archetypes=[service],
                             check=check) as client:  # fmt: skip
            client.start_heartbeat()
            while True:
                signal.pause()
    finally:
        time.sleep(DRAIN_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
