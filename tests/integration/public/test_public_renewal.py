# SPDX-License-Identifier: Apache-2.0
"""`aurora public` revokes the token that it replaces only if no page can still be using it."""

import base64
import json
import subprocess
import time
from pathlib import Path

import pytest

from releases import ROOT

pytestmark = pytest.mark.extended("needs jq")

# Only token.bash is loaded, and the commands that would change this machine are replaced.
RENEW = """source "$0"; STATE=$1 can=read require_token= host=example.net
aurora() { echo "$2" >>"$STATE/commands"; }; edge_set() { :; }; file_write() { :; }; token_renew"""


@pytest.mark.parametrize("left_s, commands", [(86400, ["new"]), (-60, ["new", "revoke"])])
def test_replaced_token_is_revoked_if_it_has_expired(
    tmp_path: Path, left_s: int, commands: list[str]
) -> None:
    claims = json.dumps({"jti": "1", "exp": int(time.time()) + left_s}).encode()
    (tmp_path / "token").write_bytes(b"header." + base64.urlsafe_b64encode(claims) + b".signature")
    (tmp_path / "token.for").write_text("read\n")
    script = ROOT / "packaging/public/token.bash"
    subprocess.run(["bash", "-euc", RENEW, script, tmp_path], check=True)
    assert (tmp_path / "commands").read_text().split() == commands
