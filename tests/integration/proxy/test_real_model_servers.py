# SPDX-License-Identifier: Apache-2.0
"""Ollama and llama.cpp, with different models on two nodes, look like one server to the official
clients. Every request is sent to the node that lacks its model."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import signal
import subprocess
from typing import Iterator, NamedTuple, Optional

import pytest
import requests

import conda
import npm
from harness import Cluster, Node, aurora, free_port, secret_file, wait_until
from llama_cpp import llama, llama_program
from model_server import model_server, serving
from own_network import own_network  # noqa: F401 (a fixture)
from running import Running
from tiny_model import write_model

pytestmark = [
    pytest.mark.extended("needs programs from conda-forge"),
    pytest.mark.release_check("installs and runs Ollama"),
]

SOURCES = pathlib.Path(__file__).resolve().parent / "models"
WORDS = {"the", "quick", "brown", "fox"}
LONG_NAME = "hf.co/somebody/A-Model-With-A-Long-Name-24B-Instruct-2506-GGUF:UD-Q4_K_XL"


class Programs(NamedTuple):
    ollama: pathlib.Path
    llama: str
    clients: pathlib.Path


@pytest.fixture(scope="module", name="programs")
def installed_programs() -> Programs:
    """Installs everything before a test moves to a network of its own."""
    ollama, server = conda.program("ollama", "0.24.0"), llama_program()
    if ollama is None or server is None:
        pytest.skip("Ollama and llama.cpp are installed with micromamba, which is missing")
    return Programs(ollama, server, npm.installed(SOURCES))


def command(program: pathlib.Path, home: pathlib.Path, url: str, *words: str) -> str:
    environment = {"HOME": str(home), "OLLAMA_HOST": url}
    done = subprocess.run([program, *words], env=environment, cwd=home, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=60)  # fmt: skip
    assert done.returncode == 0, done.stderr
    return done.stdout


def is_up(url: str) -> bool:
    with contextlib.suppress(requests.ConnectionError):
        return requests.get(url, timeout=5).ok
    return False


@contextlib.contextmanager
def ollama_with(program: pathlib.Path, home: pathlib.Path, name: str) -> Iterator[str]:
    """Runs an Ollama server with one tiny model. Yields its URL."""
    home.mkdir()
    write_model(home / "tiny.gguf")
    (home / "Modelfile").write_text(
        "FROM ./tiny.gguf\nTEMPLATE {{ .Prompt }}\n"
        "PARAMETER num_predict 3\nPARAMETER num_thread 1\n"
    )
    url = f"http://127.0.0.1:{free_port()}"
    environment = {"HOME": str(home), "OLLAMA_HOST": url, "OLLAMA_NO_CLOUD": "1"}
    with open(home / "log", "wb") as log, subprocess.Popen(
        [program, "serve"], env=environment, stdout=log, stderr=log, start_new_session=True
    ) as process:
        try:
            wait_until(lambda: is_up(url), 60, "Ollama is up")
            command(program, home, url, "create", name)
            yield url
        finally:
            os.killpg(process.pid, signal.SIGKILL)  # includes the processes that run its models


def peer_for(node: Node, model: str) -> Optional[str]:
    response = node.post("/at/gpu/v1/completions", {"model": model, "prompt": "a", "max_tokens": 1})
    return response.headers.get("Aurora-Peer") if response.ok else None


def wait_for_peers(cluster: Cluster, count: int) -> None:
    cluster.wait_everywhere(lambda node: len(node.peers(archetype="gpu")) == count, 5, "known")


@pytest.mark.usefixtures("own_network")
def test_official_clients_reach_each_model_at_the_other_node(
    programs: Programs, cluster: Cluster, tmp_path: pathlib.Path
) -> None:
    one, other = cluster.start(2)
    write_model(tmp_path / "tiny.gguf")
    with contextlib.ExitStack() as stack:
        enter = stack.enter_context
        first = enter(ollama_with(programs.ollama, tmp_path / "first", "llama3.2"))
        second = enter(ollama_with(programs.ollama, tmp_path / "second", "qwen3:8b"))
        third = enter(llama(programs.llama, tmp_path / "tiny.gguf", "owl,bird"))
        for node, peer, url in ((one, "first", first), (other, "second", second),
                                (other, "third", third)):  # fmt: skip
            enter(serving(node, peer, url, "--archetype", "gpu"))
        wait_for_peers(cluster, 3)

        cases = [(other, "llama3.2", "first"), (other, "library/Llama3.2", "first"),
                 (one, "qwen3:8b", "second"), (one, "owl", "third"),
                 (one, "bird", "third")]  # fmt: skip
        calls = [[node.url("/at/gpu"), model, peer != "third"] for node, model, peer in cases]
        lines = subprocess.run(["node", "official.mjs", json.dumps(calls)], cwd=programs.clients,
                               env={"PATH": os.environ["PATH"]}, stdout=subprocess.PIPE,
                               timeout=120, check=True).stdout.splitlines()  # fmt: skip
        assert len(lines) == len(cases)
        for (_, model, peer), seen in zip(cases, map(json.loads, lines)):
            assert seen["peers"] == [peer], model
            for call, text in seen["texts"].items():
                assert text.split() and set(text.split()) <= WORDS, (model, call)
            assert len(seen["lists"]["openai"]) == 3
            for names in seen["lists"].values():
                assert {"llama3.2:latest", "qwen3:8b"} <= set(names)

        def ollama(node: Node, *words: str) -> str:
            return command(programs.ollama, tmp_path, node.url("/at/gpu"), *words)

        for node, model in ((other, "llama3.2"), (one, "qwen3:8b")):
            assert set(ollama(node, "run", model, "the").split()) & WORDS
            assert "architecture" in ollama(node, "show", model)
            for listing in (ollama(node, "list"), ollama(node, "ps")):
                assert "llama3.2:latest" in listing and "qwen3:8b" in listing

        ollama(other, "cp", "llama3.2", LONG_NAME)
        assert peer_for(other, LONG_NAME) == "first"
        ollama(other, "rm", LONG_NAME)
        assert LONG_NAME not in ollama(other, "list")

        (tmp_path / "Modelfile").write_text("FROM ./tiny.gguf\n")
        ollama(other, "create", "made")
        assert peer_for(other, "made") == "first"
        ollama(one, "stop", "qwen3:8b")
        wait_until(lambda: "qwen3:8b" not in ollama(one, "ps"), 10, "it is unloaded")


def test_the_ollama_command_takes_a_token_in_its_url(
    programs: Programs, cluster: Cluster, tmp_path: pathlib.Path
) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys, "--access", "write"])
    admin, token = (aurora("token", "new", "--can", right, "--data", node.data)
                    for right in ("admin", "send:gpu"))  # fmt: skip
    with model_server("fox:latest") as server, Running(
        [node], "--api-key", admin, "serve", "--archetype", "gpu", "--http", server.url
    ):
        url = node.url(f"/at/gpu/access_token={token}")
        wait_until(lambda: is_up(url), 10, "the worker is up")
        assert not is_up(node.url("/at/gpu"))
        assert command(programs.ollama, tmp_path, url, "ps").startswith("NAME")


@pytest.mark.usefixtures("own_network")
def test_llama_cpp_restarted_with_another_model_is_followed(
    programs: Programs, cluster: Cluster, tmp_path: pathlib.Path
) -> None:
    one, other = cluster.start(2)
    model, port = tmp_path / "tiny.gguf", free_port()
    write_model(model)
    with contextlib.ExitStack() as stack:
        enter = stack.enter_context
        fox = enter(llama(programs.llama, model, "fox"))
        enter(serving(one, "first", fox, "--archetype", "gpu"))
        with llama(programs.llama, model, "owl", port) as url:
            enter(serving(other, "second", url, "--archetype", "gpu"))
            wait_for_peers(cluster, 2)
            assert peer_for(one, "owl") == "second"
        down = one.post("/at/gpu/v1/completions", {"model": "owl", "prompt": "a", "max_tokens": 1})
        assert (down.status_code, down.headers["Retry-After"]) == (503, "2")
        with llama(programs.llama, model, "cat", port):
            wait_until(lambda: peer_for(one, "cat") == "second", 5, "the new model is routed")
            assert peer_for(other, "fox") == "first"
