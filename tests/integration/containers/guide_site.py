# SPDX-License-Identifier: Apache-2.0
"""The hosts of docs/services/containers.md: Traefik in a container on h1, and services on h1 or h2.

Each host has its own /run and no route out, so the only engines are those that the test starts.
"""

import contextlib
import http.client
import json
import re
from typing import Any, Callable, Iterator

import yaml

from compose_site import SOCKET, TIMEOUT_S
from docker_hosts import BUILD, ROOT, Host, Lab, copy_program, from_conda
from harness import TimedOut, wait_until
from manual import example

CURRENT, OLDER = "3.7.1", "2.11.2"  # of Traefik
KEY_FILE = "/var/lib/aurora-keys/cluster.key"
# Responds with NAME:PORT on each of its ports.
SERVER = ("trap 'exit 0' TERM; for p in $$PORTS; do mkdir -p /www/$$p; echo ok >/www/$$p/health; "
          "echo $$NAME:$$p >/www/$$p/index.html; httpd -p $$p -h /www/$$p; done; sleep 9999 & wait")
# Without a default certificate, Traefik generates an RSA key before it applies any change.
TRAEFIK_FILE = """
tls: {stores: {default: {defaultCertificate: {certFile: /tls.pem, keyFile: /tls.key}}}}
http: {middlewares: {mark: {headers: {customResponseHeaders: {X-Mark: file}}}}}
"""

Service = dict[str, Any]


def options(name: str) -> list[str]:
    return example(name, "text").splitlines()


def stand_in(name: str, *ports: int) -> Service:
    return {"image": "bare", "command": ["sh", "-c", SERVER],
            "environment": {"NAME": name, "PORTS": " ".join(map(str, ports))}}  # fmt: skip


def ports_line(host: Host, index: int, target: int | str = 80) -> str:
    """The guide's mapping, for the service with this index on the host."""
    (printed,) = yaml.safe_load(example("labelled-service"))["services"]["web"]["ports"]
    address, port, _ = printed.split(":")
    return f"{address.replace('10.0.0.2', host.address)}:{int(port) + index}:{target}"


def guide_service(host: Host, name: str, index: int = 0) -> Service:
    """The guide's service, at NAME.example.com. It responds with NAME@HOST:80."""
    printed = yaml.safe_load(example("labelled-service").replace("shop", name))["services"]["web"]
    return {**printed, **stand_in(f"{name}@{host.name}", 80), "ports": [ports_line(host, index)]}


def up(host: Host, project: str, services: dict[str, Service], **more: Any) -> None:
    host.write(f"/opt/{project}/compose.yaml", json.dumps({"services": services, **more}))
    if "traefik" in services and len(services) > 1:
        # Traefik lists the containers before it subscribes to events, and misses those in between.
        host.do(f"cd /opt/{project}; docker compose up -d -t 0 traefik", 400)
        expect(lambda: host.get("http://127.0.0.1:8080/api/rawdata")[0], 200)
    host.do(f"cd /opt/{project}; docker compose up -d -t 0", 400)


def down(host: Host, project: str) -> None:
    host.do(f"cd /opt/{project}; docker compose down -t 0", 400)


def expect(read: Callable[[], Any], wanted: Any) -> None:
    """Waits for a value, and shows the last one if it does not come."""
    try:
        wait_until(lambda: read() == wanted, TIMEOUT_S, "the value is as expected")
    except TimedOut:
        found = read()
        assert found == wanted, f"found {found}\nwanted {wanted}"


class GuideSite:
    def __init__(self, lab: Lab):
        self.hosts = self.h1, self.h2 = lab.docker_hosts(2)
        self.processes: dict[tuple[Host, str], Any] = {}
        key = self.h1.do("aurora key new")
        for host in self.hosts:
            host.variables["DOCKER_HOST"] = SOCKET
            host.add_compose()
            host.write(KEY_FILE, key)
            host.do(f"chmod 600 {KEY_FILE}")
            host.do("id=$(docker create web)\n"  # the same files, without EXPOSE 80
                    "docker export $id | docker import - bare; docker rm $id")  # fmt: skip
        # Traefik is mounted, as it is slow to import. /bin/true brings the dynamic loader.
        self.h1.image("traefik", f"{copy_program('/bin/true', '/true')}\n"
                      "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout $R/tls.key "
                      f"-out $R/tls.pem; echo '{TRAEFIK_FILE}' >$R/file.yaml",
                      'ENTRYPOINT ["/traefik"]')  # fmt: skip

    def spawn(self, host: Host, program: str) -> None:
        """Starts `node` or `containers`, as its systemd unit would."""
        host.write("/run/node.conf", example("containers-node").replace("10.0.0.1", host.address))
        command = {
            "node": f"aurora-node --config /run/node.conf --key-file {KEY_FILE} "
                    f"--bind {host.address}" + " --seed 10.0.0.1" * (host is not self.h1),
            "containers": f"aurora containers --socket {SOCKET}",
        }[program]  # fmt: skip
        self.processes[host, program] = host.spawn(f"{command} --data /var/lib/aurora", program)

    def start(self, host: Host, program: str) -> None:
        self.spawn(host, program)
        self.wait_ready(host)

    def restart(self, host: Host, program: str) -> None:
        host.signal(program)
        self.processes[host, program].wait(TIMEOUT_S)
        self.start(host, program)

    def wait_ready(self, host: Host) -> None:
        expect(lambda: host.get("http://127.0.0.1:4780/ready")[0], 200)

    def start_aurora(self, host: Host) -> None:
        self.start(host, "node")
        self.start(host, "containers")

    def start_aurora_in_containers(self, host: Host) -> None:
        """The image has this build's programs and their libraries, and needs no `make static`."""
        programs = "\n".join(copy_program(BUILD / name, f"/usr/bin/{name}")
                             for name in ("aurora", "aurora-node"))  # fmt: skip
        host.image("built", "mkdir $R/static $R/linked\n"
                   "touch $R/static/aurora $R/static/NOTICE $R/linked/aurora-node\n"
                   f"packaging/image $R $R/image; (R=$R/image/root; {programs})")  # fmt: skip
        last_stage = (ROOT / "Containerfile").read_text().rpartition("\nFROM ")[2]
        host.build("localhost/aurora", f"FROM built AS build\nFROM {last_stage}")
        host.do(f"chown 997 {KEY_FILE}")
        host.do(re.sub(r"ADDRESS=\S+", f"ADDRESS={host.address}",
                       example("containers-without-systemd")))  # fmt: skip
        self.wait_ready(host)

    def traefik(self, *more: str, version: str = CURRENT, catalogue: bool = True) -> Service:
        """Returns the guide's Compose service for Traefik, with further options."""
        printed = yaml.safe_load(example("traefik-container"))["services"]["traefik"]
        keeps_precedence = version == CURRENT and "precedence" not in "".join(more)
        kept = [one for one in printed["command"] if keeps_precedence or "precedence" not in one]
        command = [*kept, *more, "--global.checknewversion=false", "--api.insecure",
                   "--providers.file.filename=/file.yaml"]  # fmt: skip
        return {**printed, "image": "traefik", "ports": [*printed["ports"], "127.0.0.1:8080:8080"],
                "volumes": [*printed["volumes"], f"{from_conda('traefik', version)}:/traefik:ro"],
                "command": [one for one in command if catalogue or "consulcatalog" not in one]}

    def routers(self) -> set[str]:
        status, body = self.h1.get("http://127.0.0.1:8080/api/rawdata")
        return set(json.loads(body).get("routers", ())) if status == 200 else set()

    def request(self, name: str, port: int = 80) -> str:
        """Requests NAME.example.com from Traefik. Returns the body and the header X-Mark, or else
        the status or error."""
        link = http.client.HTTPConnection(self.h1.address, port, timeout=5)
        with self.h1.network(), contextlib.closing(link):
            try:
                link.request("GET", "/", headers={"Host": f"{name}.example.com"})
                response = link.getresponse()
                words = response.read().decode().split() + response.headers.get_all("X-Mark", [])
                return " ".join(words) if response.status == 200 else str(response.status)
            except (OSError, http.client.HTTPException) as error:
                return type(error).__name__

    def logs(self) -> str:
        command = ("tail -n 25 /var/log/containers /var/log/node || true\n"
                   "docker ps -aq -f name=traefik -f name=aurora | xargs -rn1 docker logs -n 15")
        return "\n".join(host.run(command)[1] for host in self.hosts)


@contextlib.contextmanager
def guide_site() -> Iterator[GuideSite]:
    with Lab() as lab:
        site = GuideSite(lab)
        try:
            yield site
        finally:
            print(site.logs())
