# SPDX-License-Identifier: Apache-2.0
"""Two hosts that each have a Docker Engine, a node and `aurora containers`, and Traefik on the
second one. Its options and the Compose service are those that the manual prints.

Each host has its own /run, so the engine's socket is always the one that the test has started.
"""

import collections
import concurrent.futures
import contextlib
import http.client
import json
import re
import threading
import time
from typing import Any, Callable, Iterator

from docker_hosts import Host, Lab, from_conda
from harness import wait_until
from manual import example
from traffic import VERSIONS

SOCKET = "unix:///run/docker.sock"
PORT = 8000
REQUEST_EVERY_S = 0.02
TIMEOUT_S = 60
RULE = "Host(`shop.example.com`)"


def traefik_options() -> list[str]:
    """The guide's providers, for a Traefik that runs outside a container."""
    text = re.sub(r"--providers\.precedence.*", example("traefik-precedence"),
                  example("traefik-container"))  # fmt: skip
    return [f"--providers.docker.endpoint={SOCKET}",
            *re.findall(r"--providers\.\S+", text.replace("10.0.0.1", "127.0.0.1"))]  # fmt: skip


def compose_file(host: Host, image: str = "web", rule: str = RULE, drains: bool = True,
                 label: str = "") -> str:  # fmt: skip
    """The guide's service, at ports that the engine chooses, so that it can be scaled."""
    text = example("labelled-service").replace("10.0.0.2:8081:", f"{host.address}::")
    assert RULE in text and "image: shop" in text and "stop_signal" in text
    text = text.replace(RULE, rule).replace("image: shop", f"image: {image}")
    text = text.replace("labels:", f"labels:\n      {label}")
    return text if drains else re.sub(r".*stop_signal.*\n", "", text)


def request(name: str = "shop.example.com", timeout_s: float = 5) -> tuple[int, str]:
    """Sends a request to the Traefik of this thread's network. The status is 0 after an error."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PORT, timeout_s)) as link:
        try:
            link.request("GET", "/", headers={"Host": name})
            response = link.getresponse()
            return response.status, response.read().decode().strip()
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)


class Load(threading.Thread):
    """Requests through a host's Traefik, without retries, for as long as a `with` block lasts.

    Busybox's listen queue holds nine connections, and a busy machine would fill it. So only a few
    requests run at once, and each waits longer than Traefik, which reports a lost container.
    Without the drain (`may_hang`), requests do get lost, and must not delay the others."""

    def __init__(self, host: Host, may_hang: bool = False):
        super().__init__(daemon=True)
        self.host, self.done = host, threading.Event()
        self.thread_count, self.timeout_s = (200, 5) if may_hang else (6, TIMEOUT_S)
        self.results: list[tuple[float, int, str]] = []  # time, status, the container's short ID

    def run(self) -> None:
        """The pool's threads inherit this one's network."""
        with self.host.network(), concurrent.futures.ThreadPoolExecutor(self.thread_count) as pool:
            while not self.done.wait(REQUEST_EVERY_S):
                pool.submit(self.send)
            pool.shutdown(cancel_futures=True)

    def send(self) -> None:
        status, body = request(timeout_s=self.timeout_s)
        self.results.append((time.time(), status, body))

    def __enter__(self) -> "Load":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.done.set()
        self.join()

    def failures(self) -> "collections.Counter[int]":
        return collections.Counter(status for _, status, _ in self.results if status != 200)

    def counts(self) -> tuple[int, int]:
        return sum(self.failures().values()), len(self.results)

    def first_use(self, container: str) -> float:
        return next(at for at, _, body in self.results if body == container)

    def wait_served_by(self, containers: set[str]) -> None:
        """Waits until the latest requests have gone to these containers, and to no others."""
        count, first = 8 * len(containers), len(self.results)
        wait_until(lambda: {body for _, _, body in self.results[first:][-count:]} == containers
                   and len(self.results) >= first + count,
                   TIMEOUT_S, f"{containers} get the requests")  # fmt: skip


class Site:
    def __init__(self, lab: Lab):
        self.hosts = self.h1, self.h2 = lab.docker_hosts(2)
        self.nodes: dict[str, Any] = {}
        key = self.h1.do("aurora key new")
        for host in self.hosts:
            host.add_compose()
            host.build("web2", "FROM web\nENV RELEASE=2")
            host.do("umask 077; cat >/run/keys", input=key)
            self.start_node(host)
        for host in self.hosts:
            self.start_command(host)
        self.start_traefik(self.h2, *traefik_options())

    def start_node(self, host: Host) -> None:
        self.nodes[host.name] = host.spawn(
            f"aurora-node --data /var/lib/aurora --bind {host.address} --key-file /run/keys "
            "--access write --seed 10.0.0.1 --seed 10.0.0.2", "node")  # fmt: skip

    def stop_node(self, host: Host) -> None:
        host.signal("node")
        self.nodes[host.name].wait(TIMEOUT_S)

    def start_command(self, host: Host) -> None:
        wait_until(lambda: host.get("http://127.0.0.1:4780/ready")[0] == 200, TIMEOUT_S, "ready")
        host.spawn(f"aurora containers --socket {SOCKET}", "containers")

    def start_traefik(self, host: Host, *options: str) -> None:
        program = from_conda("traefik", VERSIONS["traefik"])
        # Without a default certificate, Traefik generates an RSA key before it applies any change.
        host.do("openssl req -x509 -newkey ed25519 -nodes -subj /CN=shop -keyout /run/tls.key "
                "-out /run/tls.pem")  # fmt: skip
        host.write("/run/tls.yaml", "tls: {stores: {default: {defaultCertificate: "
                   "{certFile: /run/tls.pem, keyFile: /run/tls.key}}}}")  # fmt: skip
        options += ("--providers.file.filename=/run/tls.yaml",)
        host.spawn(f"{program} --entrypoints.web.address=127.0.0.1:{PORT} "
                   f"--global.checknewversion=false {' '.join(options)}", "traefik")  # fmt: skip
        wait_until(lambda: host.get(f"http://127.0.0.1:{PORT}/")[0], TIMEOUT_S, "Traefik listens")

    def start_rival(self) -> None:
        """Starts Traefik with its own Docker provider on h1, with the same general options."""
        shared = [option for option in traefik_options() if "consulcatalog" not in option.lower()]
        self.start_traefik(self.h1, *shared)

    def compose(self, host: Host, words: str) -> str:
        return host.do(f"cd /opt/shop; docker compose {words}")

    def deploy(self, host: Host, count: int, **changes: Any) -> None:
        host.write("/opt/shop/compose.yaml", compose_file(host, **changes))
        self.compose(host, f"up -d --wait --scale web={count}")

    def running(self, *hosts: Host) -> set[str]:
        return {one for host in hosts or self.hosts for one in host.do(
            "docker ps -q --filter label=com.docker.compose.project=shop").split()}  # fmt: skip

    def ask(self, path: str) -> Any:
        return json.loads(self.h2.get(f"http://127.0.0.1:4780{path}")[1])

    def losses(self) -> dict[str, int]:
        return {row["name"]: row["lost"] for row in self.ask("/v1/services")["services"]
                if row["lost"]}  # fmt: skip

    def wait_routed(self, host: Host, name: str = "shop.example.com") -> None:
        with host.network():
            wait_until(lambda: request(name)[0] == 200, TIMEOUT_S, f"{name} is routed")

    def reset(self, counts: tuple[int, int], **changes: Any) -> None:
        """Replaces all containers with this many instances on each host."""
        for host in self.hosts:
            host.do("docker ps -aq | xargs -r docker rm -f")
        wait_until(lambda: not self.ask("/discover")["peers"], TIMEOUT_S, "no peer is listed")
        with self.h2.network():
            wait_until(lambda: request()[0] == 404, TIMEOUT_S, "Traefik has no route")
        for host, count in zip(self.hosts, counts, strict=True):
            if count:
                self.deploy(host, count, **changes)
        with Load(self.h2) as load:  # the Docker provider has a route before the catalogue does
            load.wait_served_by(self.running())

    def logs(self) -> str:
        command = "cd /var/log; tail -n 25 containers node traefik"
        return "\n".join(host.run(command)[1] for host in self.hosts)


@contextlib.contextmanager
def compose_site() -> Iterator[Site]:
    with Lab() as lab:
        yield Site(lab)


# --- Operations, which all start and end with two drained instances on h1, and one on h2 ---


def scale(site: Site, load: Load) -> None:
    for count in 4, 1, 2:
        site.deploy(site.h1, count)
        load.wait_served_by(site.running())


def roll(site: Site, load: Load, **changes: Any) -> None:
    for host, count in (site.h1, 2), (site.h2, 1):
        site.deploy(host, count, **changes)
        load.wait_served_by(site.running())


def change_image(site: Site, load: Load) -> None:
    roll(site, load, image="web2")


def change_rule(site: Site, load: Load) -> None:
    roll(site, load, rule=f"{RULE} || Host(`new.example.com`)")
    site.wait_routed(site.h2, "new.example.com")


def maintain_host(site: Site, load: Load) -> None:
    site.h1.do("aurora maintenance --machine on --wait")
    site.h1.stop_engine()
    site.h1.signal("containers")
    site.stop_node(site.h1)
    site.start_node(site.h1)
    site.start_command(site.h1)
    site.h1.start_engine()
    site.compose(site.h1, "start --wait")
    load.wait_served_by(site.running(site.h2))
    site.h1.do("aurora maintenance --machine off")
    load.wait_served_by(site.running())


OPERATIONS: dict[str, Callable[[Site, Load], None]] = {
    "scaling up and down": scale,
    "a rolling change of the image": change_image,
    "a rolling change of the rule": change_rule,
    "host maintenance": maintain_host,
}


def seconds_to_traffic(site: Site, loads: list[Load], count: int) -> list[float]:
    """Adds an undrained instance on h1. Returns for each load the time from the engine's event that
    it is healthy to its first response."""
    before, since = site.running(site.h1), time.time()
    site.deploy(site.h1, count, drains=False)
    (new,) = site.running(site.h1) - before
    event = site.h1.do(f"docker events --since {since} --until {time.time()} "
                       f"--filter container={new} --filter event=health_status "
                       "--format '{{.TimeNano}}'")  # fmt: skip
    for load in loads:
        load.wait_served_by(before | {new})
    return [load.first_use(new) - int(event.split()[0]) / 1e9 for load in loads]


def undrained_rounds(site: Site, rounds: int) -> tuple[list[Load], list[list[float]]]:
    """Starts and stops a second instance on h1, without the drain, while requests go through both
    Traefiks. Returns Aurora's load and the rival's, and each round's seconds_to_traffic."""
    site.reset((1, 0), drains=False)
    site.wait_routed(site.h1)
    delays = []
    with Load(site.h2, may_hang=True) as ours, Load(site.h1, may_hang=True) as theirs:
        for _ in range(rounds):
            delays.append(seconds_to_traffic(site, [ours, theirs], 2))
            site.deploy(site.h1, 1, drains=False)
            for load in ours, theirs:
                load.wait_served_by(site.running(site.h1))
    return [ours, theirs], delays
