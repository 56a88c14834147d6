# SPDX-License-Identifier: Apache-2.0
"""Environment variables configure a node, also those that the container image sets."""

from __future__ import annotations

import json
import pathlib
import re
import subprocess
from typing import Any

import pytest

from harness import NODE, environment, run

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

ROOT = pathlib.Path(__file__).resolve().parents[3]
ANY_PORTS = ["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"]


def run_until_ready(*words: Any, **variables: Any) -> str:
    """Returns the log up to that point."""
    command = [str(word) for word in (NODE, *ANY_PORTS, *words)]
    env = environment(**{name: str(value) for name, value in variables.items()})
    with subprocess.Popen(command, env=env, stderr=subprocess.PIPE, text=True) as process:
        try:
            log = ""
            for line in process.stderr or []:
                log += line
                if " ready: " in line:
                    return log
            raise AssertionError(f"it has exited: {log}")
        finally:
            process.terminate()


def config_with(folder: pathlib.Path, text: str) -> pathlib.Path:
    (folder / "node.conf").write_text(text)
    return folder / "node.conf"


def test_aurora_data_alone_selects_the_directory(tmp_path: pathlib.Path) -> None:
    run_until_ready(AURORA_DATA=tmp_path / "data")
    assert (tmp_path / "data/identity").exists()


@pytest.mark.parametrize("text, host", [("http = 127.0.0.1", "127.0.0.1"), ("", "0.0.0.0")])
def test_variables_of_the_image_do_not_override_http_in_a_file(
    tmp_path: pathlib.Path, text: str, host: str
) -> None:
    last_stage = (ROOT / "Containerfile").read_text().rpartition("\nFROM ")[2]
    variables = environment(**dict(re.findall(r"(AURORA_\w+)=(\S+)", last_stage)))
    settings = run(NODE, "--settings", "--config", config_with(tmp_path, text), env=variables)
    assert json.loads(settings)["http"] == [{"host": host, "port": 4780}]
