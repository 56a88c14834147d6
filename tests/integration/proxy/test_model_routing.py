# SPDX-License-Identifier: Apache-2.0
"""Requests to /at/ are routed by model, state, preference, load and conversation, and lists of
models are merged. The servers are imitations; test_real_model_servers.py has real ones."""

from __future__ import annotations

import base64
import concurrent.futures
import contextlib
import gzip
import http.client
import json
import signal
import subprocess
import threading
import time
import zlib
from typing import Any, Dict, Iterator, List, Optional

import pytest
import requests

import releases
from harness import Cluster, Node, aurora, free_port, secret_file, wait_until
from model_server import Handler, Models, running
from own_network import own_network  # noqa: F401 (a fixture)
from running import Running

pytestmark = pytest.mark.extended("builds the previous release", minutes=2)

CHAT = "/at/gpu/v1/chat/completions"


class Server(Models):
    """Holds back its responses to requests that have "hold", until `release` is set."""

    request_queue_size = 64  # a burst overflows the default of 5, which delays a list by 1 s

    def __init__(self, *models: str) -> None:
        super().__init__(*models)
        self.RequestHandlerClass = Responder
        self.extra: Dict[str, Any] = {}  # further members of each model in the list
        self.fixed: Dict[str, Any] = {}  # path -> (status, JSON)
        self.current: Any = None  # (status, JSON) of the lists that a node asks for, not a worker
        self.drops = 0  # how many POSTs on reused connections get no response
        self.closes = False  # does not keep connections open
        self.holds_list = False  # /v1/models also waits for `release`
        self.hangs_up = False
        self.hang_up_delay_s = 0.0
        self.release = threading.Event()
        self.seen: List[str] = []


class Responder(Handler):
    server: Server
    is_reused = False

    def answer(self) -> None:
        server, body = self.server, self.body()
        server.seen.append(self.path)
        if server.drops > 0 and self.is_reused and self.command == "POST":
            server.drops -= 1
            self.close_connection = True
            return
        self.is_reused = True
        if server.hangs_up:
            server.release.wait(server.hang_up_delay_s)
            self.close_connection = True
            return
        if b'"hold"' in body:
            server.waiting += 1
            server.release.wait(30)
        if server.holds_list and self.path == "/v1/models":
            server.release.wait(30)
        status, said = 200, {"id": f"resp_{server.server_port}_{len(server.seen)}"}
        if server.is_loading:
            status = 503
        elif server.current and self.command == "GET" and "X-Forwarded-Host" in self.headers:
            status, said = server.current
        elif self.path in server.fixed:
            status, said = server.fixed[self.path]
        elif self.path == "/v1/models":
            said = {"data": [{"id": name, **server.extra} for name in server.models]}
        elif self.path in ("/api/tags", "/api/ps"):
            said = {"models": [{"name": name} for name in server.models]}
        if server.closes:
            self.say(status, json.dumps(said).encode(), "Connection: close")
        elif "gzip" in self.headers.get("Accept-Encoding", ""):
            self.say(status, gzip.compress(json.dumps(said).encode()), "Content-Encoding: gzip")
        else:
            self.say(status, json.dumps(said).encode())

    do_GET = do_POST = do_DELETE = answer  # noqa: N815


class Machines:
    """Two nodes, and the servers that a test adds to them."""

    def __init__(self, nodes: List[Node], stack: contextlib.ExitStack) -> None:
        self.nodes, self.stack = nodes, stack
        self.workers: Dict[str, Running] = {}
        self.pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(16))

    def add(self, at: int, peer: str, server: Server, *words: str, kind: str = "gpu") -> Server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.stack.callback(server.server_close)
        self.stack.callback(server.shutdown)
        words = ("serve", "--id", peer, "--archetype", kind, "--http", server.url, *words)
        self.workers[peer] = self.stack.enter_context(Running([self.nodes[at]], *words))
        self.stack.callback(server.release.set)
        self.workers[peer].wait_line(f"{peer} serves", of="err")
        wait_until(lambda: all(peer in node.peers() for node in self.nodes), 5, "it is known")
        return server

    def peers(self, body: Optional[Dict[str, Any]], path: str = CHAT) -> set[Optional[str]]:
        """Sends the request twice to each node. Returns the peers that have responded."""
        return {peer_of(node, body, path) for node in self.nodes * 2}

    def hold(self, at: int, body: Dict[str, Any], path: str = CHAT) -> Any:
        url = self.nodes[at].url(path)
        return self.pool.submit(requests.post, url, json={**body, "hold": 1}, timeout=30)


def peer_of(node: Node, body: Optional[Dict[str, Any]], path: str = CHAT) -> Optional[str]:
    response = node.get(path) if body is None else node.post(path, body)
    return response.headers.get("Aurora-Peer") if response.ok else None


def is_unavailable(response: requests.Response) -> bool:
    return response.status_code == 503 and int(response.headers["Retry-After"]) > 0


def chat(*texts: str) -> Dict[str, Any]:
    roles = ("user", "assistant") * len(texts)
    return {"model": "fox", "messages": [{"role": r, "content": t} for r, t in zip(roles, texts)]}


def listed(node: Node, path: str = "/at/gpu/v1/models") -> List[str]:
    said = node.get(path).json()
    return sorted(each.get("id") or each["name"] for each in said.get("data") or said["models"])


@pytest.fixture(name="machines")
def two_machines(cluster: Cluster) -> Iterator[Machines]:
    with contextlib.ExitStack() as stack:
        yield Machines(cluster.start(2), stack)


def test_names_match_as_their_server_matches_them(machines: Machines) -> None:
    long_name = "hf.co/somebody/" + "x" * 200 + ":Q4"
    many = [f"model{i}:8b" for i in range(100)]
    strict = Server("Fox", "model0:8B")
    strict.extra = {"owned_by": "llamacpp", "aliases": ["bird"]}
    machines.add(0, "strict", strict)
    machines.add(1, "ollama", Server("llama3.2:latest", *many, long_name))
    machines.add(0, "lower", Server("fox"))
    for peer, names in (
        ("ollama", ["llama3.2", "LLAMA3.2:Latest", "registry.ollama.ai/library/llama3.2"]),
        ("ollama", ["llama3.2:local", "model1:8b:local", "llama3.2: local "]),
        ("ollama", ["llama3.2\r\n", "\tllama3.2\u00a0\u2003"]),
        ("ollama", ["x://registry.ollama.ai/library/llama3.2"]),
        ("ollama", [many[0], many[-1], long_name]),
        ("strict", ["Fox", "bird", "BIRD"]),
        ("lower", ["fox"]),
    ):
        for name in names:
            assert machines.peers({"model": name}) == {peer}, name
    assert machines.peers({}, "/at/llama3.2:latest/x") == {"ollama"}


def test_the_model_is_read_from_body_form_path_or_query(machines: Machines) -> None:
    machines.add(0, "first", Server("fox"))
    machines.add(1, "second", Server("org/owl"))
    padding = "x" * 600_000
    for path, body in (
        (CHAT, {"metadata": {"model": "fox"}, "a": [{"model": "fox"}] * 20, "model": "org/owl"}),
        (CHAT, {"a": padding, "model": "org/owl", "z": padding}),
        (CHAT, {"Model": "org/owl"}),
        (CHAT, {"MODEL": "org/owl", "model": "org/owl"}),
        ("/at/gpu/pooling", {"model": "org/owl"}),
        ("/at/gpu/api/show", {"model": "", "name": "org/owl"}),
        ("/at/gpu/v1/models/org%2Fowl", None),
        ("/at/gpu/props?a=b&model=org/owl", None),
    ):
        assert machines.peers(body, path) == {"second"}, path
    form = [("file", ("model", b"fox")), ("model", (None, "org/owl"))]
    url = machines.nodes[0].url("/at/gpu/v1/audio/transcriptions")
    assert requests.post(url, files=form, timeout=5).headers["Aurora-Peer"] == "second"


def zstd_frame(*blocks: bytes, repeat: int = 0) -> bytes:
    """Writes raw blocks, followed by `repeat` blocks of 128 KiB of spaces (RFC 8878)."""
    parts = [(len(block) << 3).to_bytes(3, "little") + block for block in blocks]
    parts += [(1 << 20 | 2).to_bytes(3, "little") + b" "] * repeat
    return bytes.fromhex("28b52ffd0058") + b"".join(parts) + b"\1\0\0"


def test_a_model_is_read_in_any_encoding_or_the_request_is_refused(machines: Machines) -> None:
    plain = b'{"model":"cat"}'
    compressed = bytes.fromhex(  # by the zstd command
        "28b52ffd04586d010044027b226d6f64656c223a202262657461222c2022696e707574223a202268656c6c6f"
        "20227d01003a257f790211b9c225"
    )
    bomb = gzip.compress(plain) + gzip.compress(b" " * 1000000) * 33
    members = b"{" + b'"a":1,' * 5000 + plain[1:]
    cases = [
        ("", b"\xef\xbb\xbf" + plain, 200), ("", b'{"mod\\u0065l":"c\\u0061t"}', 200),
        ("identity", plain, 200), ("GZIP", gzip.compress(plain), 200),
        ("gzip", gzip.compress(plain[:5]) + gzip.compress(plain[5:]), 200),
        ("deflate", zlib.compress(plain), 200), ("zstd", compressed, 200),
        ("zstd", zstd_frame(plain[:5]) + zstd_frame(plain[5:], repeat=2), 200),
        ("br", plain, 415), ("gzip, gzip", gzip.compress(gzip.compress(plain)), 415),
        ("gzip", plain, 400), ("gzip", gzip.compress(plain)[:-9], 400),
        ("zstd", compressed[:-9], 400), ("gzip", bomb, 413),
        ("zstd", zstd_frame(plain, repeat=250), 413), ("", members, 400),
        *(("", plain.decode().encode(name), 400) for name in ("utf-16", "utf-16-le", "utf-32-be")),
        ("", b'{"model":["cat"]}', 400), ("", b'{"model":"%b"}' % (b"a" * 1025), 400),
        ("", gzip.compress(plain), 400), ("", b'{"model":"owl","MODEL":"cat"}', 400),
        ("", b'{"model":"owl"}' + plain, 400),
    ]  # fmt: skip

    def send(path: str, encoding: str, body: bytes) -> requests.Response:
        headers = {"Content-Encoding": encoding or None, "Content-Type": "application/json"}
        return requests.post(machines.nodes[1].url(path), body, headers=headers, timeout=10)

    owl = machines.add(0, "owl", Server("owl"))
    assert send(CHAT, "br", plain).status_code == 415
    machines.add(0, "cat", Server("cat", "beta"))
    owl.seen.clear()
    for encoding, body, status in cases:
        for path in (CHAT, CHAT, "/to/owl/v1/responses", "/to/owl/pooling"):
            expected = 404 if status == 200 and path != CHAT else status
            assert send(path, encoding, body).status_code == expected, (path, encoding, body[:40])
    for empty in (b'""', b"null"):
        assert send(CHAT, "", b'{"model":%b,"name":"cat"}' % empty).status_code == 400
    assert send("/to/owl/v1/realtime?model=cat", "", b"").status_code == 404
    assert set(owl.seen) <= {"/v1/models"}
    assert send("/to/owl/api/v1/models/download", "", plain).ok
    assert requests.put(machines.nodes[1].url("/to/owl/file"), bomb, timeout=10).ok


def test_management_reaches_the_right_ollama_or_is_refused(machines: Machines) -> None:
    one = machines.add(0, "one", Server("fox:latest"))
    two = machines.add(1, "two", Server("fox:latest", "owl:latest"))
    for node in machines.nodes:
        for path, zero in (("/api/generate", "0s"), ("/api/chat", 0)):
            one.seen, two.seen = [], []
            stop = {"model": "fox", "prompt": "", "keep_alive": zero}
            assert node.post("/at/gpu" + path, stop).ok
            assert path in one.seen and path in two.seen
        one.seen, two.seen = [], []
        assert node.post("/at/gpu/api/generate", {**stop, "prompt": "a"}).ok
        assert (one.seen + two.seen).count("/api/generate") == 1
        url = node.url("/at/gpu/api/delete")
        deleted = requests.delete(url, json={"model": "owl"}, timeout=5)
        assert deleted.headers["Aurora-Peer"] == "two"
        refused = requests.delete(url, json={"model": "fox"}, timeout=5)
        assert refused.status_code == 409 and "/to/" in refused.json()["error"]
        refused = node.post("/at/gpu/api/create", {"model": "owl", "files": {"a": "sha256:1"}})
        assert refused.status_code == 409 and "/to/two" in refused.json()["error"]
    assert machines.peers({}, "/at/gpu/api/blobs/sha256:1") == {"one"}
    assert machines.peers({"model": "new", "files": {"a": "b"}}, "/at/gpu/api/create") == {"one"}
    one.fixed["/api/generate"] = 404, {}
    assert machines.peers({"model": "owl", "keep_alive": 0}, "/at/gpu/api/generate") == {"two"}
    one.fixed["/api/generate"] = 500, {}
    assert machines.peers({"model": "fox", "keep_alive": 0}, "/at/gpu/api/generate") == {None}


def test_management_does_not_depend_on_the_lists_of_the_workers(machines: Machines) -> None:
    one = machines.add(0, "one", Server("fox:latest"))
    two = machines.add(1, "two", Server("owl:latest"))
    node = machines.nodes[0]

    def delete(model: str) -> requests.Response:
        return requests.delete(node.url("/at/gpu/api/delete"), json={"model": model}, timeout=10)

    # Workers read only /v1/models, which keeps the old names.
    two.fixed["/api/tags"] = 200, {"models": [{"name": "fox:latest"}, {"name": "new:latest"}]}
    assert [delete(model).status_code for model in ("fox", "owl")] == [409, 404]
    assert "/api/delete" not in one.seen + two.seen
    assert delete("new").headers["Aurora-Peer"] == "two"
    one.fixed["/api/tags"] = 500, {}
    assert delete("new").status_code == 409
    assert "/to/" not in delete("unknown").json()["error"]
    del one.fixed["/api/tags"]
    assert node.post("/to/two/api/create", {"model": "new", "files": {"a": "b"}}).ok
    assert machines.peers({"source": "new", "destination": "copy"}, "/at/gpu/api/copy") == {"two"}


def test_a_copy_does_not_give_one_name_to_two_models(machines: Machines) -> None:
    one = machines.add(0, "one", Server("fox:latest", "both:latest"))
    two = machines.add(1, "two", Server("owl:latest", "cat:latest", "both:latest"))
    for path, source, target in (("copy", "source", "destination"), ("create", "from", "model")):
        url, node = f"/at/gpu/api/{path}", machines.nodes[0]
        for name in ("fox", "FOX:latest", "both"):
            refused = node.post(url, {source: "owl", target: name})
            assert refused.status_code == 409 and "/to/one" in refused.json()["error"], name
        one.current = 500, {}
        refused = node.post(url, {source: "owl", target: "fox"})
        assert refused.status_code == 409 and "/to/two" in refused.json()["error"]
        one.current = None
        assert f"/api/{path}" not in one.seen + two.seen
        for old, new in (("owl", "cat"), ("both", "cat"), ("elsewhere", "cat"), ("owl", path)):
            assert machines.peers({source: old, target: new}, url) == {"two"}, (old, new)
        assert machines.peers({"model": path}) == {"two"}


def test_a_new_name_is_checked_against_current_lists_of_all_servers(machines: Machines) -> None:
    one = machines.add(0, "one", Server("fox:latest"))
    two = machines.add(1, "two", Server("owl:latest"))
    other = Server("cat")
    other.extra, other.fixed["/api/tags"] = {"owned_by": "vllm"}, (404, {})
    machines.add(1, "vllm", other)
    two.current = 200, {"data": [{"id": "new:latest"}], "models": [{"name": "new:latest"}]}
    for name, holder in (("cat", "/to/vllm"), ("new", "/to/two")):
        for path, body in (
            ("copy", {"source": "fox", "destination": name}),
            ("create", {"model": name, "files": {"a": "sha256:1"}}),
        ):
            refused = machines.nodes[0].post(f"/at/gpu/api/{path}", body)
            assert refused.status_code == 409 and holder in refused.json()["error"], (name, path)
    for path in ("/api/%63opy", "/api%2Fdelete", "/%61pi/create", "/v1/chat/c%6Fmpletions"):
        # The library `requests` would decode the path.
        with contextlib.closing(http.client.HTTPConnection(machines.nodes[0].http)) as client:
            client.request("POST", "/at/gpu" + path, '{"source":"owl","destination":"fox"}')
            assert client.getresponse().status == 400, path
    assert not {"/api/copy", "/api/create"} & set(one.seen + two.seen + other.seen)
    assert machines.peers({"model": "fox", "files": {"a": "b"}}, "/at/gpu/api/create") == {"one"}


def test_a_new_node_does_not_replace_a_stopped_model(machines: Machines, cluster: Cluster) -> None:
    fox = machines.add(0, "fox", Server("fox"))
    machines.add(1, "owl", Server("owl"))
    machines.workers["owl"].process.terminate()
    wait_until(lambda: all("owl" not in node.peers() for node in machines.nodes), 10, "it is gone")
    new = cluster.add("new").wait_converged()
    wait_until(lambda: peer_of(new, {"model": "fox"}) == "fox", 10, "the new node is in use")
    fox.seen.clear()
    for path in (CHAT, "/to/fox/v1/chat/completions"):
        assert new.post(path, {"model": "owl"}).status_code == 404, path
    assert "/v1/chat/completions" not in fox.seen
    assert [peer_of(new, {"model": name}) for name in ("unknown", "gpu")] == [None, "fox"]
    # The ID returns with another model, at a node that has never had its old list.
    machines.add(0, "owl", Server("cat"))
    for node in (*machines.nodes, new):
        assert node.post(CHAT, {"model": "owl"}).status_code == 404


@pytest.mark.parametrize("sender", ["node", "worker"])
def test_inference_is_repeated_if_an_idle_connection_fails(
    machines: Machines, tmp_path: Any, sender: str
) -> None:
    key = "--server-key-file", secret_file(tmp_path / "key", "a")  # prevents lending
    server = machines.add(0, "one", Server("fox"), *(key if sender == "worker" else ()))
    for node in machines.nodes:
        assert machines.peers(chat("a")) == {"one"}
        server.drops = 1
        assert peer_of(node, chat("a")) == "one" and server.drops == 0
        server.drops = 1
        assert node.post("/at/gpu/api/pull", {"model": "fox"}).status_code == 502


def test_a_large_request_fails_over(machines: Machines) -> None:
    path, body = "/at/gpu,laptop,spare/api/chat", {"model": "fox", "images": ["A" * 2000000]}
    first = machines.add(0, "first", Server("fox"), "--inference-only")
    second = machines.add(0, "second", Server("fox"), "--inference-only", kind="laptop")
    third = machines.add(0, "third", Server("fox"), kind="spare")
    third.release.set()
    held = machines.hold(1, body, path)
    wait_until(lambda: first.waiting == 1, 10, "the first server has the request")
    second.hangs_up = True
    machines.workers["first"].process.kill()
    assert held.result().headers["Aurora-Peer"] == "third"


@pytest.mark.usefixtures("own_network")
def test_servers_are_not_down_while_their_link_is_congested(machines: Machines) -> None:
    for peer in ("one", "two"):
        machines.add(0, peer, Server("fox"))
    machines.add(1, "spare", Server("fox"), kind="laptop")
    port = machines.nodes[1].gossip.rpartition(":")[2]

    def has_channel() -> bool:
        assert peer_of(machines.nodes[1], chat("a")) is not None
        return bool(subprocess.check_output(["ss", "-Htn", f"dport = :{port}"]))

    wait_until(lambda: has_channel() and has_channel(), 10, "replies use a TCP connection")
    chain = f"type filter hook input priority 0; tcp dport {port} drop;"
    rule = "table ip t { chain c { " + chain + " }; }"
    subprocess.run(["nft", rule], check=True)  # probes still pass, since they use UDP
    url = machines.nodes[1].url("/at/gpu,laptop/v1/chat/completions")
    assert requests.post(url, json=chat("b"), timeout=30).headers["Aurora-Peer"] in ("one", "two")


def test_a_web_server_behind_a_port_that_accepts_and_closes_is_down(machines: Machines) -> None:
    servers = [Server(), Server()]
    for server, kind in zip(servers, ("main", "spare")):
        server.fixed["/v1/models"] = 404, {}
        machines.add(0, kind, server, kind=kind)
    assert machines.peers(None, "/at/main,spare/page") == {"main"}
    servers[0].hangs_up = True
    assert machines.peers(None, "/at/main,spare/page") == {"spare"}
    assert is_unavailable(machines.nodes[1].get("/to/main/page"))
    servers[0].hangs_up = False
    wait_until(lambda: machines.peers(None, "/at/main,spare/page") == {"main"}, 10, "it is back")


def test_a_port_that_closes_after_a_delay_is_down(machines: Machines) -> None:
    slow = machines.add(0, "slow", Server("fox"), "--inference-only")
    machines.add(0, "spare", Server("fox"), kind="laptop")
    slow.hang_up_delay_s, slow.hangs_up = 0.7, True
    assert peer_of(machines.nodes[0], chat("a"), "/at/gpu,laptop/v1/chat/completions") == "spare"


def test_a_moved_model_is_noticed_while_a_request_is_running(machines: Machines) -> None:
    first = machines.add(0, "first", Server("fox", "cat"))
    second = machines.add(1, "second", Server("owl"))
    held = machines.hold(0, {"model": "owl"})
    wait_until(lambda: second.waiting == 1, 5, "the request is running")
    first.models, second.models = ("fox",), ("owl", "cat")
    wait_until(lambda: list(machines.nodes[0].peers(archetype="cat")) == ["second"], 5, "noticed")
    assert machines.peers({"model": "cat"}) == {"second"}
    second.release.set()
    assert held.result().status_code == 200


def refusals(machines: Machines, prefix: str, model: str) -> set[int]:
    """Returns the statuses from both nodes, and checks that no server has responded."""
    path = f"{prefix}/v1/chat/completions"
    responses = [node.post(path, {"model": model}) for node in machines.nodes]
    assert not any("Aurora-Peer" in each.headers for each in responses), (prefix, model)
    return {each.status_code for each in responses}


@pytest.mark.parametrize("name", ["fox", "/models/" + "x" * 100])
def test_no_other_model_answers_for_one_that_is_elsewhere(machines: Machines, name: str) -> None:
    machines.add(0, "first", Server(name))
    machines.add(1, "second", Server("owl"), "--archetype", "laptop")
    for prefix in ("/at/laptop", "/at/owl", "/at/OWL", "/to/second"):
        assert refusals(machines, prefix, name) == {404}
        assert machines.peers({"model": "owl"}, f"{prefix}/v1/completions") == {"second"}
    machines.workers["first"].process.terminate()
    wait_until(lambda: all("first" not in n.peers() for n in machines.nodes), 5, "it has left")
    for prefix in ("/at/gpu", "/to/second"):
        assert refusals(machines, prefix, name) == {503}
    assert refusals(machines, "/at/gpu", "unknown") == {404}
    machines.add(1, "third", Server(name))
    assert machines.peers({"model": name}) == {"third"}


@pytest.mark.parametrize("words", [(), ("--inference-only",)])
def test_a_swapped_model_does_not_answer_for_the_old_one(machines: Machines, words: Any) -> None:
    server = machines.add(0, "first", Server("fox"), *words)
    server.models = ("owl",)  # the worker has no open connection, as after a restart
    assert machines.nodes[0].post(CHAT, {"model": "fox"}).status_code in (404, 503)
    wait_until(lambda: "first" in machines.nodes[1].peers(archetype="owl"), 5, "it is noticed")
    assert refusals(machines, "/at/gpu", "fox") == {404}
    assert machines.peers({"model": "owl"}) == {"first"}


def hold_and_queue(machines: Machines, server: Server, body: Dict[str, Any], path: str) -> Any:
    """Fills the server's only slot. Returns two requests, one per node, that wait for it."""
    machines.hold(0, {"model": server.models[0]}, "/to/first/v1/chat/completions")
    wait_until(lambda: server.waiting == 1, 5, "the slot is taken")
    queued = [machines.hold(at, body, path) for at in (0, 1)]
    wait_until(lambda: machines.nodes[0].metric("aurora_jobs_waiting") == 2, 5, "the requests wait")
    return queued


def swap(machines: Machines, server: Server, model: str) -> None:
    server.models = (model,)
    wait_until(lambda: "first" in machines.nodes[0].peers(archetype=model), 5, "it is noticed")


@pytest.mark.parametrize(
    ("prefix", "body", "words"),
    [
        ("/at/gpu", {"model": "fox"}, ()),
        ("/at/gpu", {"model": "FOX"}, ("--inference-only",)),
        ("/to/first", {"model": "fox", "text": "x" * (2 << 20)}, ()),
        ("/at/FOX", {}, ()),
    ],
    ids=["lent", "filtered", "large", "named by the URL"],
)
def test_waiting_requests_do_not_reach_a_replacement(
    machines: Machines, prefix: str, body: Dict[str, Any], words: Any
) -> None:
    server = machines.add(0, "first", Server("fox"), "--jobs", "1", *words)
    queued = hold_and_queue(machines, server, body, f"{prefix}/v1/chat/completions")
    swap(machines, server, "owl")
    server.release.set()
    for each in queued:
        assert each.result().status_code == 404 or is_unavailable(each.result())
    assert server.waiting == 1
    assert machines.peers({"model": "owl"}) == {"first"}


def test_waiting_requests_follow_their_model(machines: Machines) -> None:
    server = machines.add(0, "first", Server("fox"), "--jobs", "1")
    other = machines.add(0, "second", Server("fox"), "--jobs", "1")
    machines.hold(0, {"model": "fox"}, "/to/second/v1/chat/completions")
    wait_until(lambda: other.waiting == 1, 5, "the other server is full")
    queued = hold_and_queue(machines, server, {"model": "fox"}, CHAT)
    swap(machines, server, "owl")
    server.release.set()
    assert peer_of(machines.nodes[0], {"model": "owl"}) == "first"  # it has waited behind them
    other.release.set()
    assert [each.result().headers.get("Aurora-Peer") for each in queued] == ["second"] * 2


@pytest.mark.parametrize("name", ["fox", "/models/" + "x" * 100], ids=["short", "long"])
def test_waiting_requests_do_not_reach_a_new_worker(machines: Machines, name: str) -> None:
    server = machines.add(0, "first", Server(name), "--jobs", "1")
    queued = hold_and_queue(machines, server, {"model": name}, CHAT)
    other = Server("owl")
    other.release.set()
    machines.add(0, "second", other)
    server.release.set()
    for each in queued:
        assert each.result().ok or is_unavailable(each.result())
    assert other.waiting == 0


def test_a_burst_after_a_swap_does_not_reach_the_replacement(machines: Machines) -> None:
    """The new model may respond until the worker has read the list, so the server holds its
    responses until then. The burst must cause that read: the next poll would come too late."""
    server = machines.add(0, "first", Server("model0"), "--inference-only")
    server.closes = True  # only new connections, as after a restart
    for turn in range(10):
        server.release.clear()
        server.models = (f"model{turn + 1}",)
        restarted = time.monotonic() + 0.01  # RECENT_MS in server_watch.c
        wait_until(lambda: time.monotonic() > restarted, 5, "a real server could have restarted")
        burst = [machines.hold(at % 2, {"model": f"model{turn}"}) for at in range(16)]
        wait_until(lambda: all(node.peers(archetype=server.models[0]) for node in machines.nodes),
                   20, "both nodes know the new model")  # fmt: skip
        server.release.set()
        assert {each.result().status_code for each in burst} <= {404, 503}, turn


def test_a_stalled_worker_reads_the_list_before_the_response(machines: Machines) -> None:
    server, answered = Server("fox"), []
    server.closes = True
    server.close_request = lambda connection: answered.append(connection.close())
    machines.add(0, "first", server, "--inference-only")
    server.models, server.holds_list = ("owl",), True
    request = machines.hold(0, {"model": "fox"})
    wait_until(lambda: server.waiting and len(server.seen) > len(answered) + 1, 5, "both are held")
    worker = machines.workers["first"].process
    worker.send_signal(signal.SIGSTOP)
    try:
        server.release.set()
        late = time.monotonic() + 0.2  # AWAIT_MS in server_watch.c
        wait_until(lambda: len(answered) >= len(server.seen), 5, "both are answered")
        wait_until(lambda: time.monotonic() > late, 5, "the list is overdue")
    finally:
        worker.send_signal(signal.SIGCONT)
    assert request.result().status_code in (404, 503)


@pytest.mark.parametrize("status", [429, 500, 502, 503, 504])
def test_no_other_model_answers_before_the_first_list(machines: Machines, status: int) -> None:
    starting = Server("owl")
    starting.fixed["/v1/models"] = (status, "not yet")
    machines.add(0, "first", Server("fox"))
    machines.add(1, "second", starting)
    assert refusals(machines, "/at/gpu", "owl") == {503}
    assert machines.peers({"model": "fox"}) == {"first"}
    starting.fixed.clear()
    wait_until(lambda: machines.peers({"model": "owl"}) == {"second"}, 10, "it has listed it")


def test_servers_that_are_slow_to_list_do_not_answer_for_each_other(machines: Machines) -> None:
    servers = [Server("fox"), Server("owl")]
    for at, peer in enumerate(("first", "second")):
        servers[at].holds_list = True
        machines.add(at, peer, servers[at])
    assert refusals(machines, "/at/gpu", "owl") == {503}
    servers[0].release.set()
    wait_until(lambda: machines.peers({"model": "fox"}) == {"first"}, 10, "one has listed")
    assert refusals(machines, "/at/gpu", "owl") == {503}
    servers[1].release.set()
    wait_until(lambda: machines.peers({"model": "owl"}) == {"second"}, 10, "both have listed")


LONG_NAME = "/models/" + "x" * 100


def test_all_models_of_a_stopped_node_stay_reserved(machines: Machines) -> None:
    many = [f"model{i}" for i in range(40)]
    machines.add(0, "first", Server("fox"))
    machines.add(1, "second", Server(*many, LONG_NAME))
    machines.nodes.pop().stop()
    for name in (many[0], many[-1], LONG_NAME, LONG_NAME.upper()):
        assert refusals(machines, "/at/gpu", name) == refusals(machines, "/to/first", name) == {503}
    assert refusals(machines, "/at/gpu", "unknown") == {404}


def filter_of(names: List[str], size: int) -> bytes:
    """Follows the description in gossip/spec/messages.md."""
    bits = 0
    for name in names:
        value = 0xCBF29CE484222325
        for byte in name.encode():
            value = (value ^ byte) * 0x100000001B3 % 2**64
        for factor in (0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53, 1):
            value = (value ^ value >> 33) * factor % 2**64
        for quarter in range(4):
            bits |= 1 << (value >> 16 * quarter & 0xFFFF) % (8 * size)
    return bits.to_bytes(size, "little")


def test_the_filter_has_the_documented_format(machines: Machines) -> None:
    names = [f"model{i}" for i in range(25)]
    machines.add(0, "first", Server(*(f"library/{name.upper()}:latest" for name in names)))
    machines.add(0, "second", Server("fox"))
    first, second = (machines.nodes[1].peers()[peer]["metadata"] for peer in ("first", "second"))
    data = base64.urlsafe_b64decode(first["model_filter"] + "==")
    assert data == filter_of(names[first["model_archetypes"] :], 30)
    assert "model_filter" not in second


def test_a_model_stays_reserved_if_its_worker_moves(machines: Machines) -> None:
    machines.add(0, "first", Server(LONG_NAME))
    machines.workers["first"].stop()
    machines.add(1, "first", Server("owl"))
    assert refusals(machines, "/at/gpu", LONG_NAME) == {404}


def test_a_model_stays_reserved_after_many_swaps(machines: Machines) -> None:
    server = machines.add(0, "first", Server("model0"))
    server.closes = True
    for turn in range(40):
        server.models = (f"model{turn + 1}",)
        # Each request makes the worker read the list, and one without a name does not wait for it.
        wait_until(lambda: machines.peers({}) and
                   machines.nodes[0].peers(archetype=server.models[0]), 5, "noticed")  # fmt: skip
    assert refusals(machines, "/at/gpu", "model0") == {404}
    machines.workers["first"].stop()
    machines.add(1, "second", Server("owl"))
    assert refusals(machines, "/at/gpu", "model0") <= {404, 503}


@pytest.mark.parametrize("change", ["swapped", "loading", "unlisted"])
@pytest.mark.parametrize("text", ["small", "x" * (2 << 20)], ids=["small", "large"])
def test_the_request_that_reveals_a_restart_fails_over(
    machines: Machines, change: str, text: str
) -> None:
    machines.add(1, "spare", Server("fox"), kind="laptop")
    server = machines.add(0, "first", Server("fox"))
    server.models, server.is_loading = ("owl",), change == "loading"
    if change == "unlisted":
        server.fixed["/v1/models"] = (500, {})
    assert peer_of(machines.nodes[0], chat(text), "/at/gpu,laptop/v1/chat/completions") == "spare"


@pytest.mark.parametrize("status", [429, 500])
def test_a_restarted_server_must_list_its_models_again(machines: Machines, status: int) -> None:
    server = machines.add(0, "first", Server("fox"))
    server.hangs_up = True
    machines.workers["first"].wait_line("is not ready", of="err")
    server.models, server.fixed["/v1/models"] = ("owl",), (status, {})
    server.hangs_up, checks = False, len(server.seen)
    wait_until(lambda: len(server.seen) >= checks + 2, 10, "the worker has seen the error")
    assert refusals(machines, "/at/gpu", "fox") == {503}
    server.fixed.clear()
    wait_until(lambda: machines.peers({"model": "owl"}) == {"first"}, 5, "it is back")


def test_a_waiting_request_finds_a_new_server_by_the_name_in_its_url(machines: Machines) -> None:
    server = machines.add(0, "first", Server("fox"), "--jobs", "1")
    queued = hold_and_queue(machines, server, {}, "/at/FOX/v1/chat/completions")
    machines.add(1, "second", Server("fox")).release.set()
    swap(machines, server, "owl")
    server.release.set()
    assert [each.result().headers.get("Aurora-Peer") for each in queued] == ["second"] * 2


def test_a_new_model_is_found_before_its_worker_has_listed_it(machines: Machines) -> None:
    machines.add(0, "first", Server("fox"))
    server = machines.add(1, "second", Server("owl"))
    server.models = ("cat",)
    sent = [machines.pool.submit(peer_of, n, {"model": "cat"}) for n in machines.nodes * 4]
    assert {each.result() for each in sent} == {"second"}


def test_applications_that_need_a_login_are_not_model_servers(machines: Machines) -> None:
    machines.add(0, "first", Server("fox"))
    machines.add(1, "second", Server("owl"))
    pages = {
        "/models": {"data": [{"id": 1}], "next": 2},
        "/api/tags": {"models": [{"name": "a"}], "total": 1},
    }
    for at, peer in enumerate(("left", "right")):
        shop = Server()
        shop.fixed = {path: (200, page) for path, page in pages.items()}
        shop.fixed["/v1/models"] = (401, {})
        machines.add(at, peer, shop, kind="shop")
    for path, page in pages.items():
        assert machines.nodes[0].get("/at/shop" + path).json() == page
    assert requests.post(machines.nodes[0].url("/at/shop/api/chat"), json=[1], timeout=5).ok


def test_no_request_slips_through_when_a_server_first_lists_its_models(machines: Machines) -> None:
    machines.add(0, "first", Server("fox"))
    servers = [Server("owl") for _ in range(4)]

    def statuses_until_refused(node: Node, peer: str) -> set[int]:
        seen: set[int] = set()
        url, ends = node.url(f"/to/{peer}/v1/completions"), time.monotonic() + 10
        with requests.Session() as session:
            while 404 not in seen and time.monotonic() < ends:
                seen.add(session.post(url, json={"model": "fox"}, timeout=5).status_code)
        return seen

    for at, server in enumerate(servers):
        server.is_loading = True
        machines.add(1, f"late{at}", server)
        runs = [
            machines.pool.submit(statuses_until_refused, node, f"late{at}")
            for node in machines.nodes * 3
        ]
        server.is_loading = False
        assert all(run.result() - {503} == {404} for run in runs)


def test_a_model_server_is_noticed_on_the_port_of_an_application(machines: Machines) -> None:
    server = Server("owl")
    server.closes, server.fixed["/v1/models"] = True, (404, {})
    machines.add(0, "first", Server("fox"))
    machines.add(1, "second", server)
    server.fixed.clear()
    response = machines.nodes[0].post("/to/second/v1/completions", {"model": "fox"})
    assert response.status_code in (404, 503)
    assert listed(machines.nodes[0], "/to/second/v1/models") == ["owl"]
    wait_until(lambda: "second" in machines.nodes[0].peers(archetype="owl"), 5, "it is noticed")


def test_urls_can_name_models_that_are_not_archetypes(machines: Machines) -> None:
    long_name = "hf.co/somebody/" + "x" * 500 + ":Q4"
    machines.add(0, "other", Server("fox"))
    machines.add(1, "ollama", Server(*(f"m{i}:latest" for i in range(20)), long_name))
    machines.workers["ollama"].wait_line("could not be registered as archetypes: 26", of="err")
    for name in ("m0", "M0", "m19:latest", long_name):
        path = f"/at/{name.replace('/', '%2F')}/v1"
        assert machines.peers({"model": name}, f"{path}/chat/completions") == {"ollama"}
        assert machines.peers(None, f"{path}/models") == {"ollama"}
    assert refusals(machines, "/at/m20", "m0") == {404}


def test_paths_go_to_the_kind_of_server_that_has_them(machines: Machines) -> None:
    machines.add(0, "llama", Server("fox"))
    machines.add(1, "ollama", Server("owl:latest"))
    assert machines.peers(None, "/at/gpu/api/version") == {"ollama"}
    assert machines.peers({"model": "new"}, "/at/gpu/api/pull") == {"ollama"}
    for path in ("/health", "/props"):
        assert machines.peers(None, f"/at/gpu{path}") == {"llama"}


def test_a_pulled_model_is_usable_before_it_is_listed(machines: Machines) -> None:
    machines.add(0, "first", Server("fox"))
    machines.add(1, "second", Server("owl"))
    assert peer_of(machines.nodes[1], {"name": "cat"}, "/at/gpu/api/pull") == "second"
    assert machines.peers({"model": "Cat:latest"}) == {"second"}


def test_preferences_apply_in_order_among_servers_that_are_up(machines: Machines) -> None:
    gpu = machines.add(0, "big", Server("fox", "owl"))
    laptop = machines.add(1, "small", Server("fox"), kind="laptop")
    both = "/at/gpu,laptop/v1/chat/completions"
    for body in (None, {"model": "fox"}):
        assert machines.peers(body, both) == {"big"}
        assert machines.peers(body, "/at/none,laptop,gpu/v1/chat/completions") == {"small"}
    gpu.is_loading = True
    assert is_unavailable(machines.nodes[1].post(both, {"model": "owl"}))
    machines.workers["big"].wait_line("is not ready", of="err")
    wait_until(lambda: machines.peers({"model": "fox"}, both) == {"small"}, 5, "it fails over")
    for path, model in ((both, "owl"), (both, "new"), (CHAT, "fox"), ("/to/big/x", "fox")):
        assert is_unavailable(machines.nodes[1].post(path, {"model": model})), (path, model)
    gpu.is_loading = False
    wait_until(lambda: machines.peers({"model": "fox"}, both) == {"big"}, 5, "the GPU is back")
    machines.workers["big"].process.kill()
    machines.workers["big"].process.wait()
    assert machines.peers({"model": "fox"}, both) == {"small"}
    assert "/v1/chat/completions" in laptop.seen


def test_the_first_request_after_a_crash_or_freeze_fails_over(machines: Machines) -> None:
    both, node = "/at/gpu,laptop/v1/chat/completions", machines.nodes[1]
    gpu = machines.add(0, "big", Server("fox"), "--inference-only")
    machines.add(1, "small", Server("fox"), kind="laptop")
    machines.nodes[0].freeze()
    assert peer_of(node, {"model": "fox"}, both) == "small"
    machines.nodes[0].thaw()
    gpu.shutdown()
    gpu.server_close()
    assert peer_of(node, {"model": "fox"}, both) == "small"


def test_failing_machines_and_those_in_maintenance_are_avoided(machines: Machines) -> None:
    broken = machines.add(0, "broken", Server("fox"))
    token = ("--token", "the-lease-token-of-good")
    machines.add(1, "good", Server("fox"), *token)
    broken.fixed["/v1/chat/completions"] = (500, {})
    for number in range(12):
        peer_of(machines.nodes[0], chat(str(number)))
    assert machines.peers(chat("new")) == {"good"}
    broken.fixed.clear()
    aurora("--node", machines.nodes[1].url(""), "maintenance", "good", "on", *token)
    wait_until(lambda: machines.peers(chat("new")) == {"broken"}, 5, "the other one is used")


def test_a_port_that_accepts_and_closes_is_still_loading(machines: Machines) -> None:
    container = Server("owl")
    container.hangs_up = True
    machines.add(0, "first", Server("fox"))
    machines.add(1, "second", container)
    assert is_unavailable(machines.nodes[0].post(CHAT, {"model": "owl"}))
    container.hangs_up = False
    wait_until(lambda: machines.peers({"model": "owl"}) == {"second"}, 5, "it has loaded")


def test_lists_cover_all_archetypes_and_need_no_free_slot(machines: Machines) -> None:
    gpu = machines.add(0, "big", Server("fox"), "--jobs", "1")
    machines.add(1, "small", Server("fox", "owl"), kind="laptop")
    gpu.models = ("fox", "cat")
    machines.hold(1, {"model": "fox"})
    wait_until(lambda: gpu.waiting == 1, 5, "the GPU is full")
    for node in machines.nodes:
        for path in ("/v1/models", "/api/tags", "/api/ps"):
            assert listed(node, f"/at/gpu,laptop{path}") == ["cat", "fox", "owl"]
        assert listed(node) == listed(node, "/to/big/v1/models") == ["cat", "fox"]
        assert node.get("/to/big/health").ok


def test_a_list_does_not_hide_errors(machines: Machines) -> None:
    node, refusal = machines.nodes[0], (401, {"error": "wrong key"})
    first, second = machines.add(0, "first", Server("fox")), machines.add(1, "second", Server())
    assert "Aurora-Missing-Peers" not in node.get("/at/gpu/v1/models").headers
    second.fixed["/v1/models"] = refusal
    assert node.get("/at/gpu/v1/models").headers["Aurora-Missing-Peers"] == "1"
    first.models = ()
    response = node.get("/at/gpu/v1/models")
    assert (response.status_code, response.json()) == refusal
    first.is_loading = second.is_loading = True
    for worker in machines.workers.values():
        worker.wait_line("is not ready", of="err")
    wait_until(lambda: "Aurora-Peer" not in node.get("/at/gpu/v1/models").headers, 5, "both rest")
    assert is_unavailable(node.get("/at/gpu/v1/models"))


def test_other_applications_keep_their_paths(machines: Machines) -> None:
    blogs = [Server(), Server()]
    for at, blog in enumerate(blogs):
        blog.fixed = {"/v1/models": (404, {}), "/api/tags": (200, {"models": ["cats"]})}
        machines.add(at, f"blog{at}", blog, kind="blog")
    assert machines.nodes[0].get("/at/blog/api/tags").json() == {"models": ["cats"]}
    assert sum(blog.seen.count("/api/tags") for blog in blogs) == 1


def test_new_conversations_go_to_the_least_busy_machine(machines: Machines) -> None:
    servers = [machines.add(at, f"pc{at}", Server("fox"), "--jobs", "8") for at in (0, 1)]
    assert {peer_of(machines.nodes[0], chat(text)) for text in "ab"} == {"pc0", "pc1"}
    for _ in range(2):
        machines.hold(1, {}, "/to/pc0/x")
    wait_until(lambda: servers[0].waiting == 2, 5, "one machine is busier")
    assert machines.peers(chat("hello")) == {"pc1"}
    for number in range(8):  # at the same moment
        machines.hold(0, chat(str(number)))
    wait_until(lambda: sum(server.waiting for server in servers) == 10, 10, "all are running")
    assert [server.waiting for server in servers] == [5, 5]


@pytest.mark.parametrize("second_node", [0, 1])
def test_a_waiting_request_gets_the_first_free_slot(machines: Machines, second_node: int) -> None:
    first = machines.add(0, "first", Server("fox"), "--jobs", "1")
    second = machines.add(second_node, "second", Server("fox"), "--jobs", "1")
    requests_sent = [machines.hold(0, chat(str(number))) for number in range(5)]
    wait_until(lambda: first.waiting == second.waiting == 1, 5, "both are full")
    second.release.set()
    wait_until(lambda: sum(each.done() for each in requests_sent) == 4, 10, "one does the rest")


def test_later_turns_stay_on_their_machine_while_it_is_available(machines: Machines) -> None:
    slots = ("--jobs", "2")
    servers = {f"pc{at}": machines.add(at, f"pc{at}", Server("fox"), *slots) for at in (0, 1)}
    home = peer_of(machines.nodes[0], chat("a"))
    (away,) = set(servers) - {home}
    machines.hold(0, {}, f"/to/{home}/x")
    wait_until(lambda: servers[home].waiting == 1, 5, "its machine is the busier one")
    assert machines.peers(chat("a", "b", "c")) == {home}
    in_parts = chat("a", "b", "c", "d", "e")
    in_parts["messages"][0]["content"] = [{"type": "text", "text": "a", "cache_control": {}}]
    assert machines.peers(in_parts, "/at/gpu/v1/messages") == {home}
    assert machines.peers(chat("other", "b", "c")) == {away}
    machines.hold(0, {}, f"/to/{home}/x")
    wait_until(lambda: servers[home].waiting == 2, 5, "its machine is full")
    machines.hold(0, chat(*"abcdefg"))
    _, waited_s = wait_until(lambda: servers[away].waiting == 1, 10, "the turn has moved")
    assert waited_s > 1


def test_later_turn_moves_to_a_free_worker_of_the_same_node(machines: Machines) -> None:
    servers = {peer: machines.add(1, peer, Server("fox"), "--jobs", "1") for peer in ("a", "b")}
    home = peer_of(machines.nodes[0], chat("a"))
    (away,) = set(servers) - {home}
    machines.hold(0, {}, f"/to/{home}/x")
    wait_until(lambda: servers[home].waiting == 1, 5, "its worker is full")
    turn = machines.hold(0, chat(*"abc"))
    wait_until(lambda: servers[away].waiting == 1, 10, "the turn has moved")
    for server in servers.values():
        server.release.set()
    assert turn.result().headers["Aurora-Peer"] == away


def test_stored_responses_are_found_from_every_node(machines: Machines) -> None:
    servers = {f"pc{at}": machines.add(at, f"pc{at}", Server("fox")) for at in (0, 1)}
    path = "/at/gpu/v1/responses"
    made = [machines.nodes[0].post(path, {"model": "fox", "input": text}) for text in "ab"]
    assert {each.headers["Aurora-Peer"] for each in made} == set(servers)
    for response in made:
        home, stored = response.headers["Aurora-Peer"], response.json()["id"]
        later = {"model": "fox", "input": "c", "previous_response_id": stored}
        assert machines.peers(later, path) == machines.peers(None, f"{path}/{stored}") == {home}
    servers[home].is_loading = True
    machines.workers[home].wait_line("is not ready", of="err")
    assert is_unavailable(machines.nodes[0].post(path, later))


def test_only_inference_is_repeated_when_a_worker_crashes(machines: Machines) -> None:
    first = machines.add(0, "first", Server("fox"))
    held = [machines.hold(1, {"model": "fox"}, path) for path in (CHAT, "/at/gpu/api/pull")]
    wait_until(lambda: first.waiting == 2, 5, "both are running")
    second = machines.add(1, "second", Server("fox"))
    second.release.set()
    machines.workers["first"].process.kill()
    assert [each.result().status_code for each in held] == [200, 504]
    assert "/api/pull" not in second.seen


def strict_server(*models: str) -> Server:
    server = Server(*models)
    server.extra = {"owned_by": "llamacpp"}
    return server


def statuses(machines: Machines, prefix: str, model: str) -> List[int]:
    path = f"{prefix}/v1/chat/completions"
    return [node.post(path, {"model": model}).status_code for node in machines.nodes]


def test_a_name_without_latest_gets_the_same_result_at_every_node(machines: Machines) -> None:
    machines.add(0, "pc", Server("pub:latest", "fox:latest"))
    machines.add(1, "lap", strict_server("pub:latest", "Fox"), kind="laptop")
    for prefix in ("/at/laptop", "/to/lap"):
        assert machines.peers({"model": "pub"}, f"{prefix}/v1/chat/completions") == {"lap"}
        assert statuses(machines, prefix, "fox") == [404, 404]
    machines.add(0, "exact", strict_server("pub"), kind="other")
    for prefix in ("/at/laptop", "/to/lap"):
        assert statuses(machines, prefix, "pub") == [404, 404]


def test_an_archetype_does_not_count_as_a_model_at_any_node(machines: Machines) -> None:
    machines.add(0, "big", strict_server("m2"))
    named = machines.add(1, "named", strict_server("other"), "--archetype", "m2", kind="laptop")
    for prefix in ("/at/laptop", "/to/named"):
        assert statuses(machines, prefix, "m2") == [404, 404]
    assert "/v1/chat/completions" not in named.seen


def test_search_finds_a_server_by_its_own_agent_card(machines: Machines) -> None:
    agent, node = Server(), machines.nodes[0]
    skills = [{"name": "Tide tables", "tags": ["sailing"], "description": "Lists harbours " * 40},
              {"name": "Knots", "description": "Explains the bowline"}]  # fmt: skip
    card = {"name": "Skipper", "description": 'Forecasts "storms" \u00e4. ' * 40, "skills": skills}
    agent.fixed = {"/v1/models": (404, {}), "/.well-known/agent-card.json": (200, card)}
    machines.add(1, "pc", agent, kind="x")
    for text in ("storms", "tide", "sailing", "harbours", "bowline"):
        found = node.post("/search", {"query": {"text": text}}).json()["results"]
        assert [each["displayName"] for each in found] == ["Skipper"], text


def test_tokens_limit_routing_and_lists_to_their_archetypes(cluster: Cluster) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys, "--access", "all"])

    def token(can: str) -> str:
        words = ("--name", "t", "--can", can, "--for", "1h", "--data", node.data)
        return aurora("token", "new", *words)

    with contextlib.ExitStack() as stack:
        for kind, model in (("secret", "owl"), ("gpu", "fox")):
            server = Server(model)
            stack.enter_context(running(server))
            words = ("--id", kind, "--archetype", kind, "--http", server.url)
            worker = Running([node], "--api-key", token(f"register:{kind}"), "serve", *words)
            stack.enter_context(worker).wait_line(f"{kind} serves", of="err")
        client = {"headers": {"Authorization": f"Bearer {token('send:gpu')}"}}
        assert "owl" not in node.get("/at/secret,gpu/v1/models", **client).text
        response = node.post("/at/secret,gpu/v1/chat/completions", {"model": "owl"}, **client)
        assert response.status_code == 404 and "Aurora-Peer" not in response.headers
        assert node.post("/at/FOX/x", {}, **client).headers["Aurora-Peer"] == "gpu"
        assert node.post("/at/OWL/x", {}, **client).status_code == 404
        for path in ("/at/secret/v1/models", "/at/secret,none/x"):  # as if it did not exist
            hidden, unknown = (node.get(path.replace("secret", name), **client)
                               for name in ("secret", "absent"))  # fmt: skip
            assert hidden.status_code == unknown.status_code >= 400, path
            assert hidden.text.replace("secret", "absent") == unknown.text, path
        assert node.get("/to/%00qsecret%00/x", **client).status_code in (400, 403)


def test_nodes_of_the_previous_release_route_and_are_routed_to(cluster: Cluster) -> None:
    old = releases.program(releases.PREVIOUS)
    nodes = cluster.start(2)
    nodes[1].replace(old)
    cluster.wait_all_alive()
    with contextlib.ExitStack() as stack:
        machines = Machines(nodes, stack)
        machines.add(0, "new", Server("fox:latest"))
        machines.add(1, "old", Server("owl:latest"))
        for model, peer in (("fox:latest", "new"), ("fox", "new"), ("owl", "old")):
            assert machines.peers({"model": model}) == {peer}
        assert listed(nodes[0]) == listed(nodes[1]) == ["fox:latest", "owl:latest"]


def test_broken_and_absent_servers_do_not_block_their_pool(machines: Machines) -> None:
    machines.add(0, "first", Server("fox"), "--archetype", "placeholder").release.set()
    words = ("serve", "--id", "absent", "--archetype", "gpu", "--http", f":{free_port()}")
    machines.stack.enter_context(Running(machines.nodes[1:], *words))
    wait_until(lambda: "absent" in machines.nodes[0].peers(), 10, "it is listed")
    assert machines.peers({"model": "placeholder"}) == {"first"}
    broken = Server("owl")
    broken.fixed["/v1/models"] = (500, {})
    machines.add(1, "broken", broken, "--archetype", "owl")
    wait_until(lambda: machines.peers({"model": "placeholder"}) == {"first"}, 15, "it is avoided")
    assert machines.peers({"model": "owl"}) == {"broken"}
    machines.nodes[1].freeze()
    assert machines.hold(0, {"model": "placeholder"}).result().ok
