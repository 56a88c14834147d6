# SPDX-License-Identifier: Apache-2.0
"""The real Traefik reads a node that requires a token and HTTPS, with the manual's settings for
each provider. Each test has its own network namespace, so it can use the printed port."""

import json
import pathlib
import re
import shlex
from typing import Any, Iterator

import pytest
import yaml

from certificates import Authority
from harness import aurora, secret_file
from manual import example, page
from own_network import own_network  # noqa: F401  (fixture)
from test_consul_clients import ADDRESSES, TRAEFIK, Site, program

pytestmark = [pytest.mark.extended("needs programs from conda-forge"), pytest.mark.uses_addons]

NAME = "host1.example.net"
EXAMPLES = {"consulCatalog": "traefik-catalogue", "http": "traefik-http"}
ROUTERS = "http: {routers: {shop: {rule: Host(`shop.example.com`), service: shop@http}}}"


class SecuredSite(Site):
    """Traefik connects to 127.0.0.1, which the certificate covers only by NAME. The test's own
    requests go to a second address."""

    def open(self) -> None:
        self.authority = Authority(self.folder / "authority")
        chain, key = self.authority.sign("node", f"DNS:{NAME},IP:127.0.0.9")
        options = ["--http", "127.0.0.9:4780", "--http", "127.0.0.1:4780", "--access", "all",
                   "--key-file", secret_file(self.folder / "key", "5e" * 32),
                   "--tls-cert", chain, "--tls-key", key, "--http-url", f"https://{NAME}:4780",
                   "--add-ons", "off", "--consul", "on"]  # fmt: skip
        self.node = self.start_node("host1", options, is_converged=False)
        words = shlex.split(example("traefik-token").removeprefix("sudo aurora "))
        self.token = aurora(*words, "--data", self.node.data)
        admin = aurora("token", "new", "--can", "admin", "--data", self.node.data)
        self.node.session.verify = str(self.authority.file)
        assert self.node.get("/discover").status_code == 401
        self.node.session.headers["X-Api-Key"] = admin
        self.node.wait_converged()
        for peer in "ab":
            self.serve(peer, ADDRESSES[peer])

    def start_providers(self, traefik: pathlib.Path, providers: Any, *variables: str) -> None:
        text = yaml.safe_dump({"providers": providers}).replace("TOKEN", self.token)
        text = text.replace("/etc/traefik/aurora-ca.pem", str(self.authority.file))
        path = self.write(text + TRAEFIK).rename(self.folder / "traefik.yml")
        self.start("unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec env -i "$@"',
                   self.write(f"127.0.0.1 {NAME}\n"), *variables, traefik, f"--configFile={path}")


@pytest.fixture(scope="module", name="traefik", params=["3.7.1", "2.11.2"])
def fixture_traefik(request: pytest.FixtureRequest) -> tuple[str, pathlib.Path]:
    return request.param, program("traefik", request.param)


@pytest.fixture(name="site")
def fixture_site(request: pytest.FixtureRequest, tmp_path: pathlib.Path) -> Iterator[SecuredSite]:
    request.getfixturevalue("own_network")
    site = SecuredSite(tmp_path)
    with site.stack:
        site.open()
        yield site


@pytest.mark.parametrize("issuer", ["private", "public"])
@pytest.mark.parametrize("provider", EXAMPLES)
def test_traefik_follows_changes_with_a_token_and_https(
    traefik: tuple[str, pathlib.Path], site: SecuredSite, provider: str, issuer: str
) -> None:
    version, path = traefik
    providers = yaml.safe_load(example(EXAMPLES[provider]))["providers"]
    settings = providers[provider]
    settings.update(yaml.safe_load(example(f"{EXAMPLES[provider]}-https")))
    if provider == "http":
        providers["file"] = {"filename": str(site.write(ROUTERS).rename(site.folder / "own.yml"))}
        if version.startswith("2."):
            del settings["headers"]
            settings["endpoint"] += re.findall(r"append `(\?.*?)`", page("traefik-http-https"))[0]
    variables = []
    if issuer == "public":
        del (settings if provider == "http" else settings["endpoint"])["tls"]
        variables.append(f"SSL_CERT_FILE={site.authority.file}")
    site.start_providers(path, providers, *variables)
    for peer in "ab":
        body = {**json.loads(example("labelled-peer")), "address": ADDRESSES[peer]}
        assert site.node.post("/register", body).ok
        site.wait_shares("shop.example.com", {peer: 2})
