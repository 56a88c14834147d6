# SPDX-License-Identifier: Apache-2.0
"""A client that is generated from docs/openapi.yaml works, and real responses match its schemas."""

import json
import re
import shutil
import urllib.parse

import npm
import pytest
import requests
from harness import run, secret_file
from own_network import own_network  # noqa: F401
from test_routes import API, ROOT, operations, resolved

# test_routes has added tests/promises to the path.
import cluster as promised
import scenarios
from scenarios_other import admin_of

pytestmark = pytest.mark.extended("needs npm")

ERROR = {"$ref": "#/components/responses/Malformed"}


@pytest.fixture(scope="module")
def tools():
    return npm.installed(ROOT / "tests/integration/docs/openapi")


@pytest.mark.usefixtures("own_network")
def test_a_generated_client_works_with_a_secured_cluster(tools, cluster, tmp_path):
    programs, app = tools / "node_modules/.bin", tmp_path / "app"
    run(programs / "openapi-ts", "-i", ROOT / "docs/openapi.yaml", "-o", app / "aurora", cwd=tools)
    shutil.copy(tools / "usage.ts", app)
    run(programs / "tsc", "--strict", "--skipLibCheck", "--target", "es2022", "--module",
        "commonjs", "usage.ts", cwd=app)
    cluster.options = ["--key-file", secret_file(tmp_path / "key", "5e" * 32), "--access", "all"]
    nodes = [cluster.add("n0"), cluster.add("n1")]
    admin = admin_of(nodes[0])
    for node in nodes:
        node.session.headers.update(admin)
    cluster.wait_all_alive()

    output = run("node", app / "usage.js", *(node.url("") for node in nodes), admin["X-Api-Key"],
                 timeout=60)
    prod = ["eu/prod 1"]
    assert json.loads(output) == {
        "anonymous": 401,
        "notAdmin": 403,
        "filters": {"discover": prod, "listPeers": prod, "watchPeers": prod, "targets": 1,
                    "oddKeys": ["staging"], "askWithoutWorkers": 404},
        "lease": {"others": [401, 401], "messages": [{"hello": 1}], "owner": [200, 200, 200]},
    }


def sample_of(response):
    """Returns the body of the response, with the schema that it must match. Returns
    None for requests that are not in the file, and for responses that come from a worker."""
    if "Aurora-Peer" in response.headers:
        return None
    path = urllib.parse.urlsplit(response.request.url).path
    route = f"{response.request.method} {re.sub('^/(dev|staging|prod)/', '/', path)}"
    for name, operation in operations().items():
        if re.fullmatch(name.replace("{}", "[^/]+"), route):
            status, known = str(response.status_code), operation["responses"]
            # The file's introduction describes these statuses for all operations.
            default = ERROR if status in ("401", "403", "429") else known.get("default")
            described = known.get(status, default)
            schema = False if described is None else resolved(described).get("content", {}).get(
                "application/json", {}).get("schema", {})
            return {"name": f"{name} {status}", "schema": schema,
                    "value": response.json()}
    return None


@pytest.mark.usefixtures("own_network")
def test_real_responses_match_the_schemas(tools, cluster, monkeypatch, tmp_path):
    """Records the responses of the scenarios in tests/promises, which use every route."""
    responses, samples = [], []
    send, events = requests.Session.send, promised.events

    def record_response(session, request, **options):
        response = send(session, request, **options)
        if response.headers.get("Content-Type") == "application/json" and response.content:
            responses.append(response)
        return response

    def record_events(*arguments):
        for name, data, last_id in events(*arguments):
            schema = "WatchPeer" if name in ("up", "update") else f"Watch{name.title()}"
            samples.append({"name": f"event {name}", "value": data,
                            "schema": {"$ref": f"#/components/schemas/{schema}"}})
            yield name, data, last_id

    monkeypatch.setattr(requests.Session, "send", record_response)
    monkeypatch.setattr(promised, "events", record_events)
    # This scenario only waits on a WebSocket, for a long time.
    monkeypatch.delitem(scenarios.SCENARIOS, scenarios.connect.silence)
    cluster.options = promised.OPTIONS
    nodes = cluster.start(3)
    promised.answers(nodes[0])
    promised.watched(*nodes)
    assert set(scenarios.take(tmp_path / "scenarios")["scenarios"].values()) == {"completed"}

    samples += filter(None, map(sample_of, responses))
    text = json.dumps({"api": API, "samples": samples})
    violations = json.loads(run("node", tools / "validate.mjs", input=text))
    assert not violations, "\n".join(violations)
    with_json = {f"{name} 200" for name, operation in operations().items() if "application/json"
                 in resolved(operation["responses"].get("200", {})).get("content", {})}
    # Only `aurora accept` can make a valid request to /v1/accept.
    assert with_json - {sample["name"] for sample in samples} == {"POST /v1/accept 200"}
