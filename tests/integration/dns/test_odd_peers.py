# SPDX-License-Identifier: Apache-2.0
"""No registration that a node accepts makes Traefik, Prometheus, jq or nginx reject a list. Nothing
connects to the generated addresses. SEED=N repeats a run, and PEERS=N makes it longer."""

import json
import os
import random

import pytest

import conda
import manual
from harness import AURORA, wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from test_dns import Town
from traffic import VERSIONS

pytestmark = pytest.mark.extended("needs Traefik, Prometheus, jq and nginx")

TIMEOUT_S = 40
PIECES = [*"aZ09-_.,:;@#$%&*!?|/\\'\"`{}[]<>=~ \t\n\0\x7f\x80\x85\x9f\xa0éßİ",
          *"\u200b\u2028\u2029\ufeff\ufffd\ufffe\uffff\U0001f600\U0010ffff\ud800",
          "null", "true", "---", "...", "<<", "{{", "%25", "xn--", "tls", "web", "1e9", "x" * 60]
ADDRESSES = ["2001:db8:1:2:3:4:5::", "::2:3:4:5:6:7:8", "::ffff:192.0.2.1", "::192.0.2.1", "[::1]",
             "2001:DB8:0:0:0:0:192.0.2.1", "255.255.255.255", "0x7f.1", "fe80::1%lo", "-",
             "a\u2028---\u2028b", *(f"host{piece}.invalid" for piece in PIECES)]
VALUES = ["1e308", "-0", "1e-999", "9" * 299, "null", "[\r\n]", '"\\u0000"', '"\\/"',
          *("[" * depth + "]" * depth for depth in range(249, 254))]
TRAEFIK = ["--entrypoints.web.address=127.0.0.1:8003", "--global.checknewversion=false",
           "--providers.http.endpoint=http://127.0.0.1:4780/v1/traefik?domain=example.com"]
TRAEFIK_API = "http://127.0.0.1:8004/api/http"
PROMETHEUS = """scrape_configs:
  - job_name: all
    http_sd_configs: [{url: "http://127.0.0.1:4780/v1/prometheus"}]
    relabel_configs: [{source_labels: [__meta_aurora_peer_id], regex: good, action: keep}]
"""


def registrations(rng, count):
    """Yields request bodies: each known oddity alone, and then random combinations."""

    def text():
        return "".join(rng.choices(PIECES, k=rng.randint(1, 3)))

    def body(peer_id, address="192.0.2.1", archetype="other", key="", value="1", **more):
        fields = {"peer_id": peer_id, "address": address, "archetypes": ["web", archetype]}
        head = json.dumps({**fields, "port": 80, **more})[:-1]
        return f'{head},"metadata":{{{json.dumps(key)}:{value}}}}}'.encode(errors="surrogatepass")

    yield from (body(f"address-{i}", address) for i, address in enumerate(ADDRESSES))
    yield from (body(f"value-{i}", value=value) for i, value in enumerate(VALUES))
    yield from (body(f"name-{i}", archetype=piece) for i, piece in enumerate(PIECES))
    for _ in range(count):
        groups, at = [f"{rng.choice([0, 1, 0xFFFF]):x}" for _ in range(8)], rng.randrange(8)
        ipv6 = ":".join(groups[:at]) + "::" + ":".join(groups[at + rng.randint(1, 3):])
        string = json.dumps(text(), ensure_ascii=rng.random() < 0.5)
        yield body(text(), rng.choice([text(), ipv6, f"{ipv6}%{text()}", f"192.0.2.1%{text()}"]),
                   text(), rng.choice([text(), "scheme"]), rng.choice([string] * 20 + VALUES),
                   port=rng.choice([0, 1, 80, 65535]), weight=rng.choice([1, 1000]))


def start_script(town):
    """Runs the manual's script, with `nginx -t` but without a reload. Returns the accepted file."""
    folder = town.folder
    config = town.write(f"pid {folder}/pid; events {{}} "
                        f"http {{ access_log off; include {folder}/web-upstream.conf; }}")
    script = manual.example("upstreams-script")
    script = script.replace("/etc/nginx/conf.d", str(folder))
    script = script.replace("nginx -t", f"/usr/sbin/nginx -e stderr -c {config} -t")
    script = script.replace("nginx -s reload", f'cp "$file" {folder}/accepted')
    town.start(AURORA, "--node", town.node.http, "watch", "--archetype", "web", "--serving",
               "--exec", f"sh -e {town.write(script)}")
    return folder / "accepted"


@pytest.fixture(scope="session", name="traefik")
def traefik_program():
    """The wide scope makes the download happen before the test enters its network namespace."""
    return conda.program("traefik", VERSIONS["traefik"]) or pytest.skip("needs micromamba")


@pytest.mark.usefixtures("own_network")
def test_no_peer_hides_a_good_one(tmp_path, traefik):
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    print("seed", seed)
    town = Town(tmp_path)
    with town.stack:
        town.node = node = town.start_node("n0", ["--http", "127.0.0.1:4780"])
        bodies = list(registrations(random.Random(seed), int(os.environ.get("PEERS", 300))))
        accepted = sum(node.session.post(node.url("/register?wait=none"), data=body).ok
                       for body in bodies)
        assert accepted > len(bodies) / 4
        town.serve("good", "127.0.0.7")
        assert node.register("good", ["web", "good"], 8080, "127.0.0.7").ok
        town.start(traefik, *TRAEFIK, "--api.insecure", "--entrypoints.traefik.address=:8004")
        town.start("prometheus", "--web.listen-address=127.0.0.1:9090",
                   f"--storage.tsdb.path={tmp_path}/db", f"--config.file={town.write(PROMETHEUS)}")
        upstream = start_script(town)

        def wait_text(text, url, **headers):
            wait_until(lambda: text in node.session.get(url, headers=headers, timeout=5).text,
                       TIMEOUT_S, f"{url} has {text}")

        wait_until(lambda: upstream.exists() and "127.0.0.7:8080" in upstream.read_text(),
                   TIMEOUT_S, "nginx accepts the list")
        wait_text("good", "http://127.0.0.1:8003", Host="good.example.com")
        wait_text('"http://127.0.0.7:8080":"UP"', f"{TRAEFIK_API}/services/web@http")
        wait_text('"status":"enabled"', f"{TRAEFIK_API}/routers/web@http")
        wait_text("127.0.0.7:8080", "http://127.0.0.1:9090/api/v1/targets?state=active")
