# SPDX-License-Identifier: Apache-2.0
"""Both libraries use an access token in a node's URL, and never show it."""

from __future__ import annotations

import os
import pathlib
import subprocess
import sys

import pytest

from harness import Cluster
from test_base_url import secured

pytestmark = pytest.mark.extended("needs Node.js")

CLIENTS = pathlib.Path(__file__).resolve().parents[3] / "clients"
PYTHON = """
import logging, sys, traceback, aurora_p2p
logging.basicConfig(level=logging.DEBUG)
for url in sys.argv[1:]:
    try:
        client = aurora_p2p.AuroraP2PClient(url, auto_register=False)
        print("found", client.discover(), client.discovery_url, client)
    except aurora_p2p.AuroraError as error:
        print("failed", vars(error))
        traceback.print_exc()
"""
WEB = """
const { DiscoveryClient } = await import(process.env.MODULE);
for (const url of process.argv.slice(1)) {
  try {
    const client = new DiscoveryClient(url);
    console.log('found', await client.discover(), client.endpoints);
  } catch (error) {
    console.log('failed');
    console.error(error);
  }
}
"""


def test_token_in_url_is_used_and_never_shown(cluster: Cluster) -> None:
    node, token = secured(cluster)
    segment = f"/access_token={token}"
    url = node.url(f"/dev{segment}")
    good = [url, f"{url}/", f"{node.http}{segment}", f"{url},{node.url(segment)}"]
    bad = [f"{url}x", f"{url}?a", f"{url}/more", f"http://[{segment}",
           url.replace("http:", "https:"), node.url(f"/dev?access_token={token}"),
           *(node.url(typo + token) for typo in ("/dev/", "/devaccess_token=", "/access-token="))]
    environment = {**os.environ, "PYTHONPATH": str(CLIENTS / "python"),
                   "MODULE": str(CLIENTS / "web" / "aurora.js")}
    for command in ([sys.executable, "-c", PYTHON], ["node", "--input-type=module", "-e", WEB]):
        run = subprocess.run([*command, *good, *bad], env=environment, capture_output=True,
                             text=True, timeout=120, check=True)
        results = [word for word in run.stdout.split() if word in ("found", "failed")]
        assert results == ["found"] * len(good) + ["failed"] * len(bad), run.stderr
        assert not any(part[:20] in run.stdout + run.stderr for part in token.split("."))


def test_token_in_a_programs_own_text_is_kept() -> None:
    text = "sign in at https://example.net/?ticket=eyJhbGciOiJIUzI1NiJ9.e30.c2lnbmF0dXJl"
    python = f"""import aurora_p2p
print(aurora_p2p.AuroraRefused('http://node', 502, '{text}', 'failed', 'worker'))
print(aurora_p2p.AuroraError('{text}'))"""
    web = f"""import {{ AuroraError }} from '{(CLIENTS / "web" / "aurora.js").as_uri()}';
console.log(new AuroraError('failed', '{text}', {{ endpoint: 'http://node' }}).message);
console.log(new AuroraError('failed', '{text}').message);"""
    for command in ([sys.executable, "-c", python], ["node", "--input-type=module", "-e", web]):
        output = subprocess.check_output(command, cwd=CLIENTS / "python", text=True, timeout=120)
        assert output.count(text) == 2, output
