# SPDX-License-Identifier: Apache-2.0
"""When `aurora public` revokes a token that it replaces, and repeats a certificate request."""

import base64
import json
import os
import subprocess
import time
from pathlib import Path

import pytest

from certificates import Authority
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


# The authority's response is the exit status $2.
REQUEST = """source "$0"; STATE=$1 status=$2 acme=authority name=example.net host=example.net
acme_folder() { echo "$STATE"; }; warn() { :; }
certificate_request() { echo requested >&3; return "$status"; }; certificate_renew 3>&1 || :"""


def test_failing_certificate_requests_slow_down_to_one_a_day(tmp_path: Path) -> None:
    """Let's Encrypt forgives one failure a day, and pauses a name that keeps failing more often."""

    def requests_after(hours: int, status: int = 1, unit: str = "aurora-public.timer") -> bool:
        for file in tmp_path.iterdir():
            os.utime(file, (file.stat().st_mtime - hours * 3600,) * 2)
        words = ["bash", "-euc", REQUEST, str(ROOT / "packaging/public/certificate.bash"),
                 str(tmp_path), str(status)]  # fmt: skip
        return bool(subprocess.check_output(words, env={**os.environ, "TRIGGER_UNIT": unit}))

    assert [requests_after(hours) for hours in (0, 0, 1, 22, 2, 20, 2, 1, 23)] == [
        True, False, True, True, False, False, True, False, True]  # fmt: skip
    assert requests_after(0, status=0, unit=""), "a user need not wait"
    assert requests_after(1) and requests_after(1), "a success ends the series"


# Prints which of the three tests pass for the certificate $1.
THRESHOLDS = """source "$0/certificate.bash"; source "$0/check.bash"; file=$1
name=example.net host=example.net behind_proxy= TRIGGER_UNIT=aurora-public.timer
timeout() { cat "$file"; }
touch -d '25 hours ago' "$file.failing"; touch -d '3 hours ago' "$file.log"
certificate_is_current "$file" && echo current
probe_certificate >/dev/null && echo passes
certificate_must_wait "$file.log" "$file.failing" "$file" && echo waits; :"""


@pytest.mark.parametrize("lifetime, renewal, failure", [
    (6, 2, 0.93), (45, 15, 7), (64, 21.3, 9.96), (90, 30, 14), (398, 30, 14)])  # fmt: skip
def test_certificate_thresholds_follow_from_its_lifetime(
    tmp_path: Path, lifetime: int, renewal: float, failure: float
) -> None:
    authority = Authority(tmp_path)

    def verdict(left: float) -> set[str]:
        file, _ = authority.sign("site", "DNS:example.net", begins=left - lifetime, ends=left)
        words = ["bash", "-uc", THRESHOLDS, str(ROOT / "packaging/public"), file]
        return set(subprocess.check_output(words, text=True).split())

    waits = {"waits"} if lifetime > 6 else set()
    assert verdict(renewal + 0.1) == {"current", "passes"} | waits
    assert verdict(renewal - 0.1) == verdict(failure + 0.1) == {"passes"} | waits
    assert verdict(failure - 0.1) == waits
    assert verdict(-1) == {"waits"}
