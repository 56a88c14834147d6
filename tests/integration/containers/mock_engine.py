# SPDX-License-Identifier: Apache-2.0
"""The part of Docker Engine's API that `aurora containers` uses, on a socket of the test's own.

Responses have the fields and about the size of those of Docker Engine 20.10. As there, the list has
its ports in a random order and a status that changes with time.
"""

import contextlib
import datetime
import hashlib
import http.server
import itertools
import json
import os
import pathlib
import queue
import random
import socket
import socketserver
import subprocess
import tempfile
import threading
import time
from typing import Any, Iterator

from harness import AURORA, Node, environment, wait_until

Json = dict[str, Any]
SERIAL = itertools.count()
TIMEOUT_S = 20


def now_text() -> str:
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def compose_labels(project: str, service: str) -> dict[str, str]:
    values = {"project": project, "service": service, "oneoff": "False", "version": "5.5.0",
              "config-hash": "c" * 64, "image": "sha256:" + "d" * 64, "container-number": "1",
              "depends_on": "", "project.working_dir": f"/srv/{project}",
              "project.config_files": f"/srv/{project}/compose.yaml"}  # fmt: skip
    return {f"com.docker.compose.{key}": value for key, value in values.items()}


class Container:
    """A container whose published ports are really open, so that the node's checks pass."""

    def __init__(self, name: str, labels: dict[str, str], ports: tuple[int, ...], config: Json):
        self.id = hashlib.sha256(str(next(SERIAL)).encode()).hexdigest()
        self.name, self.labels, self.ports, self.config = name, labels, ports, config
        self.created = self.started = now_text()
        self.status, self.exit_code, self.pid = "created", 0, 0
        self.restart_count = 0
        self.more_state: Json = {}
        self.health: str | None = None
        self.listeners: dict[int, socket.socket] = {}
        self.addresses = config.pop("addresses", ("0.0.0.0", "::"))
        self.exposed = config.pop("exposed", ())  # ports that are not published
        self.host_config = config.pop("HostConfig", {})

    def published(self, port: int = 80) -> int:
        return self.listeners[port].getsockname()[1]

    def close_ports(self) -> None:
        while self.listeners:
            self.listeners.popitem()[1].close()

    def networks(self) -> Json:
        return {"bridge": {"IPAMConfig": None, "Links": None, "Aliases": None, "DriverOpts": None,
                           "NetworkID": self.id[::-1], "EndpointID": self.id, "IPPrefixLen": 16,
                           "Gateway": "172.17.0.1", "IPAddress": "172.17.0.2", "IPv6Gateway": "",
                           "GlobalIPv6Address": "", "MacAddress": "02:42:ac:11:00:02"}}  # fmt: skip

    def entry(self) -> Json:
        ports = [{"IP": ip, "PrivatePort": port, "PublicPort": self.published(port), "Type": "tcp"}
                 for port in self.listeners for ip in self.addresses]  # fmt: skip
        random.shuffle(ports)
        status = f"Up {int(time.monotonic())} seconds" + (f" ({self.health})" * bool(self.health))
        return {"Id": self.id, "Names": ["/" + self.name], "Image": "web", "Command": "httpd -f",
                "ImageID": "sha256:" + "d" * 64, "Created": 1, "Ports": ports, "Mounts": [],
                "Labels": self.labels, "State": self.status, "Status": status,
                "HostConfig": {"NetworkMode": "default"},
                "NetworkSettings": {"Networks": self.networks()}}  # fmt: skip

    def inspection(self) -> Json:
        state = {"Status": self.status, "Paused": self.status == "paused", "Pid": self.pid,
                 "ExitCode": self.exit_code, "StartedAt": self.started, **self.more_state,
                 **({"Health": {"Status": self.health}} if self.health else {})}  # fmt: skip
        ports = {f"{port}/tcp": [{"HostIp": ip, "HostPort": str(self.published(port))}
                                 for ip in self.addresses] for port in self.listeners}
        fixed = {key: entries[:1] for key, entries in ports.items()}
        ports.update({f"{port}/tcp": [] for port in self.exposed})
        return {"Id": self.id, "Name": "/" + self.name, "Created": self.created, "State": state,
                "Image": "sha256:" + "d" * 64, "Config": {"Labels": self.labels, **self.config},
                "RestartCount": self.restart_count,
                "HostConfig": {"NetworkMode": "default", "PortBindings": fixed, **self.host_config},
                "NetworkSettings": {"Ports": ports, "Networks": self.networks()}}  # fmt: skip


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Server"

    def log_message(self, *_: Any) -> None:
        pass

    def send(self, status: int, body: object) -> None:
        data = json.dumps(body, separators=(",", ":")).encode() if status != 204 else b""
        with contextlib.suppress(OSError):
            self.send_response(status)
            self.send_header("Content-Length", str(len(data)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(data)

    def stream(self, events: "queue.Queue[bytes]") -> None:
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()
        with contextlib.suppress(OSError):
            while line := events.get():
                self.wfile.write(line[:50])  # an event may arrive in pieces
                self.wfile.write(line[50:])

    def do_GET(self) -> None:
        engine = self.server.engine
        engine.requests.append(self.path)
        path = self.path.removeprefix("/v4.0.0/libpod")
        kind, name = (path.split("?")[0].split("/") + [""])[1:3]
        if name in engine.hanging:
            engine.hanging[name].wait(60)
        if name in engine.faults:
            self.send(*engine.faults[name])
        elif kind == "events":
            events: "queue.Queue[bytes]" = queue.Queue()
            engine.streams.append(events)
            self.stream(events)
        elif kind == "images":
            self.send(200, {"Id": name, "Config": engine.image_config})
        else:
            self.send(*engine.look_up(name, "all=1" in path))

    def do_POST(self) -> None:
        path, _, number = self.path.partition("/kill?signal=")
        self.server.engine.signals.append((path.split("/")[2], int(number), time.monotonic()))
        self.send(204, None)


class Server(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True
    engine: "MockEngine"


class ProxyHandler(Handler):
    """Allows what a read-only socket proxy for Traefik does."""

    def do_GET(self) -> None:
        if self.path.startswith(("/containers/", "/events")):
            super().do_GET()
        else:
            self.send(403, "Forbidden")

    def do_POST(self) -> None:
        self.send(403, "Forbidden")


class Proxy(http.server.ThreadingHTTPServer):
    def __init__(self, engine: "MockEngine"):
        super().__init__(("127.0.0.1", 0), ProxyHandler)
        self.engine, self.url = engine, f"tcp://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class MockEngine:
    def __init__(self, path: pathlib.Path):
        self.path = path
        self.containers: dict[str, Container] = {}
        self.lock = threading.RLock()
        self.streams: list["queue.Queue[bytes]"] = []
        self.requests: list[str] = []
        self.signals: list[tuple[str, int, float]] = []  # container ID, number, time
        self.image_config: Json = {}
        self.is_silent = False  # sends no events
        # By container ID, or "json" for the list, or "" for the events:
        self.faults: dict[str, tuple[int, object]] = {}
        self.hanging: dict[str, threading.Event] = {}
        self.listen()

    def listen(self) -> None:
        self.server = Server(str(self.path), Handler)
        self.server.engine = self
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def close_socket(self) -> None:
        """Accepts no more requests, but keeps sending events, like an engine that shuts down."""
        self.server.shutdown()
        self.server.server_close()
        self.path.unlink(missing_ok=True)

    def end_streams(self) -> None:
        while self.streams:
            self.streams.pop().put(b"")

    def look_up(self, name: str, lists_all: bool = False) -> tuple[int, object]:
        with self.lock:
            if name == "json":
                return 200, [one.entry() for one in self.containers.values()
                             if lists_all or one.status in ("running", "paused")]  # fmt: skip
            if name in self.containers:
                return 200, self.containers[name].inspection()
        return 404, {"message": f"No such container: {name}"}

    def inspections(self) -> int:
        return sum(path.endswith("/json") and path != "/containers/json" for path in self.requests)

    def emit(self, one: Container, action: str, **more: str) -> None:
        event = {"Type": "container", "Action": action, "timeNano": time.time_ns(),
                 "Actor": {"ID": one.id, "Attributes": {**one.labels, "name": one.name, **more}}}
        self.broadcast(event)

    def broadcast(self, event: Json) -> None:
        for stream in [] if self.is_silent else self.streams:
            stream.put(json.dumps(event).encode() + b"\n")

    # --- What users do ---

    def run(self, name: str, labels: dict[str, str], ports: tuple[int, ...] = (80,),
            health: str | None = None, pid: int = 0, **config: object) -> Container:  # fmt: skip
        one = Container(name, labels, ports, config)
        one.health, one.pid = health, pid
        self.start(one)
        return one

    def start(self, one: Container) -> None:
        with self.lock:
            opened = {port: socket.create_server(("127.0.0.1", 0), backlog=4096)
                      for port in one.ports}  # fmt: skip
            one.close_ports()
            one.status, one.started, one.listeners = "running", now_text(), opened
            self.containers[one.id] = one
        self.emit(one, "start")

    def change(self, one: Container, action: str, **fields: object) -> None:
        with self.lock:
            vars(one).update(fields)
        self.emit(one, action)

    def kill(self, one: Container, number: int) -> None:
        self.emit(one, "kill", signal=str(int(number)))

    def exit(self, one: Container, code: int) -> None:
        with self.lock:
            one.status, one.exit_code = "exited", code
            one.close_ports()
        self.emit(one, "die", exitCode=str(code))

    def exit_and_restart(self, one: Container, code: int) -> None:
        """As with `restart: always`. Docker counts the restart before it reports the exit."""
        with self.lock:
            one.status, one.exit_code = "restarting", code
            one.restart_count += 1
            one.more_state["FinishedAt"] = now_text()
            one.close_ports()
        self.emit(one, "die", exitCode=str(code))
        self.start(one)

    def stop(self, one: Container) -> None:
        self.kill(one, 15)
        self.exit(one, 143)

    def remove(self, one: Container) -> None:
        with self.lock:
            self.containers.pop(one.id).close_ports()
        self.emit(one, "destroy")


@contextlib.contextmanager
def mock_engine() -> Iterator[MockEngine]:
    """Uses a folder of its own, because the path of a socket has at most 107 bytes."""
    with tempfile.TemporaryDirectory(prefix="engine.") as folder:
        engine = MockEngine(pathlib.Path(folder) / "socket")
        try:
            yield engine
        finally:
            engine.close_socket()
            engine.end_streams()
            for one in engine.containers.values():
                one.close_ports()


class Command:
    """A running `aurora containers`, which always gets the mock engine's socket."""

    def __init__(self, node: Node, engine: MockEngine, *options: str,
                 program: pathlib.Path = AURORA, proxy: Proxy | None = None):  # fmt: skip
        self.log_path = node.folder / f"containers-{next(SERIAL)}.log"
        words = [program, "--data", node.data, "containers"]
        words += [] if proxy else ["--socket", engine.path]
        variables = {**environment(), "DOCKER_HOST": proxy.url if proxy else str(engine.path)}
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen([*map(str, words), *options], stderr=log,
                                            env=variables)  # fmt: skip

    def lines(self, *words: str) -> list[str]:
        lines = self.log_path.read_text(errors="replace").splitlines()
        return [line for line in lines if all(word in line for word in words)]

    def wait_line(self, *words: str) -> str:
        return wait_until(lambda: self.lines(*words), TIMEOUT_S, f"a line with {words}")[0][0]

    def peak_memory_mb(self) -> float:
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) * 1024 / 1e6

    def cpu_seconds(self) -> float:
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().split(")")[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


def fill(engine: MockEngine, count: int) -> None:
    """Starts Compose services with five containers each, and the usual labels for Traefik."""
    for number in range(count):
        name = f"app{number // 5}"
        engine.run(f"shop-{name}-{number % 5 + 1}", {
            **compose_labels("shop", name), "traefik.enable": "true",
            f"traefik.http.routers.{name}.rule": f"Host(`{name}.example.com`)",
            f"traefik.http.routers.{name}.entrypoints": "websecure",
            f"traefik.http.services.{name}.loadbalancer.server.port": "80",
        }, health="healthy")  # fmt: skip
