# SPDX-License-Identifier: Apache-2.0
"""Two machines that run llama.cpp's own server look like a single server at each node."""

from __future__ import annotations

import contextlib
import json
import pathlib

import pytest

from harness import Cluster, Node, wait_until
from llama_cpp import llama, llama_program
from model_server import serving
from tiny_model import WIDTH, write_model

pytestmark = pytest.mark.extended("needs programs from conda-forge")

# Restricts the model to letters and spaces, because its random bytes would not be valid UTF-8.
LETTERS = {"grammar": "root ::= [a-z ]+"}


@pytest.fixture(name="program")
def fixture_program() -> str:
    path = llama_program()
    if path is None:
        pytest.skip("there is neither llama-server nor micromamba here")
    return path


def check_model(node: Node, name: str, peer: str) -> None:
    asked = {"model": name, "prompt": "the", "max_tokens": 3, **LETTERS}
    whole = node.post("/at/gpu/v1/completions", asked)
    assert whole.status_code == 200, whole.text
    assert (whole.headers["Aurora-Peer"], whole.json()["model"]) == (peer, name)
    parts = node.post("/at/gpu/v1/completions", {**asked, "stream": True}).text.split("\n\n")
    assert json.loads(parts[0][len("data: ") :])["model"] == name
    assert parts[-2:] == ["data: [DONE]", ""]
    meaning = node.post("/at/gpu/v1/embeddings", {"model": name, "input": "the"}).json()
    assert len(meaning["data"][0]["embedding"]) == WIDTH


def test_each_node_has_the_models_of_all_machines(
    cluster: Cluster, tmp_path: pathlib.Path, program: str
) -> None:
    nodes = cluster.start(2)
    model = tmp_path / "tiny.gguf"
    write_model(model)
    with contextlib.ExitStack() as stack:
        for node, name in zip(nodes, ("fox", "owl")):
            url = stack.enter_context(llama(program, model, name))
            stack.enter_context(serving(node, f"{name}-pc", url, "--archetype", "gpu"))
        for node in nodes:
            wait_until(lambda node=node: len(node.peers(archetype="gpu")) == 2, 5, "both are known")
            for name in ("fox", "owl"):
                check_model(node, name, f"{name}-pc")
            listed = node.get("/at/gpu/v1/models").json()["data"]
            assert sorted(each["id"] for each in listed) == ["fox", "owl"]
