# SPDX-License-Identifier: Apache-2.0
"""Follows docs/addons/models.md, exactly as printed, with a small server in place of Ollama."""

from __future__ import annotations

import json
import pathlib
import re
import shlex

import pytest

import manual
from harness import Cluster, aurora, secret_file, wait_until
from model_server import model_server
from own_network import own_network  # noqa: F401  (a fixture)
from running import Running
from test_agents_guide import done, home, running  # noqa: F401  (`home` is a fixture)

pytestmark = pytest.mark.extended("needs root")


def test_a_model_on_another_machine(home: pathlib.Path) -> None:  # noqa: F811
    serve, tell, ask = map(manual.example, ("models-serve", "models-base-url", "models-list"))
    ollama = model_server("llama3.2:latest", port=11434)
    with ollama, running(home, "aurora-node --data node") as node:
        node.says(" ready: ")
        with running(home, serve) as server:
            server.says("serves http://127.0.0.1:11434")

            def models() -> list[str]:
                heard = json.loads(done(home, tell + ask))
                return [each["id"] for each in heard.get("data", [])]

            assert wait_until(models, 5, "the model is there")[0] == ["llama3.2:latest"]
            assert "llama3.2" in done(home, "aurora peers --archetype llama3.2")


def test_the_tokens_of_the_guide_are_enough(cluster: Cluster) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys, "--access", "all"])
    text = "".join(block.text for block in manual.blocks("models-tokens"))
    commands = re.findall(r"\$\(sudo aurora (token new .*)\)", text)
    own, key = (aurora(*shlex.split(command), "--data", node.data) for command in commands)
    with model_server("llama3.2") as server:
        words = ["--id", "pc", "--archetype", "gpu", "--http", server.url, "--inference-only"]
        with Running([node], "--api-key", own, "serve", *words) as worker:
            worker.wait_line("pc serves", of="err")
            client = {"headers": {"Authorization": f"Bearer {key}"}}
            assert "llama3.2" in node.get("/at/gpu/v1/models", **client).text
            chat = {"model": "llama3.2", "messages": [{"content": "Hi"}]}
            assert "choices" in node.post("/at/gpu/v1/chat/completions", chat, **client).json()
            for path in ("/at/gpu/api/pull", "/v1/ask?archetype=review"):
                assert node.post(path, {}, **client).status_code == 403, path
