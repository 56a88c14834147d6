# SPDX-License-Identifier: Apache-2.0
"""docs/openapi.yaml gives generators plain, named types, and nodes accept more than those."""

from collections.abc import Iterator
from typing import Any

from harness import Node
from test_routes import API, operations, resolved

Part = dict[str, Any]
INT32_MAX = 2**31 - 1


def parts(part: Any, path: str = "") -> Iterator[tuple[str, Part]]:
    """Yields each object in this part of the file with its path, and follows references."""
    if isinstance(part, list):
        for index, inner in enumerate(part):
            name = inner.get("name", index) if isinstance(inner, dict) else index
            yield from parts(inner, f"{path} {name}")
    elif isinstance(part, dict):
        yield path, resolved(part)
        for name, inner in resolved(part).items():
            yield from parts(inner, f"{path} {name}")


def test_each_input_has_one_type() -> None:
    inputs = {path: part for path, part in parts(API["paths"]) if " responses" not in path}
    assert [path for path, part in inputs.items() if {"oneOf", "anyOf"} & set(part)] == []
    # Only a whole body, such as a message, may be any JSON value.
    fields = {path: part for path, part in inputs.items() if path.split()[-2:-1] == ["properties"]}
    fields |= {path: resolved(part["schema"]) for path, part in inputs.items() if "in" in part}
    assert [path for path, part in fields.items() if not isinstance(part.get("type"), str)] == []


def test_only_objects_are_combined() -> None:
    """A generator makes a class of each allOf, even if it wraps a string."""
    assert [path for path, part in parts(API) for inner in part.get("allOf", [])
            if resolved(inner).get("type") != "object"] == []


def test_requests_and_successful_responses_have_names() -> None:
    unnamed = []
    for route, operation in operations().items():
        bodies = [body for status, body in operation["responses"].items() if status[0] == "2"]
        for body in [operation.get("requestBody", {}), *bodies]:
            schema = resolved(body).get("content", {}).get("application/json", {}).get("schema", {})
            if {"properties", "allOf"} & set(schema.get("items", schema)):
                unnamed.append(route)
    assert unnamed == [], "move the schema to components/schemas"


def test_unions_have_names() -> None:
    """A generator may refer to a class for an unnamed union without creating it."""
    assert [path for path, part in parts(API) if {"oneOf", "anyOf"} & set(part)
            and part not in API["components"]["schemas"].values()] == []


def test_each_integer_has_a_width() -> None:
    """Generators assume 32 bits, so an integer needs a maximum that fits, or else a format."""
    wide = {"epoch", "version", "peer_version", "incarnation", "index", "requests", "losses_total"}
    for path, part in parts(API):
        if part.get("type") == "integer":
            maximum = part.get("maximum", max(part.get("enum", []), default=None))
            if path.removesuffix(" schema").split()[-1] in wide or (maximum or 0) > INT32_MAX:
                assert part.get("format") == "int64", path
            elif maximum is None:
                assert part.get("format") in ("int32", "int64"), path


def test_registrations_accept_every_spelling(node: Node) -> None:
    for route in ("/register", "/v1/peers"):
        for index, number in enumerate([80, "80", 80.0, "80.0"]):
            peer_id = f"{route.split('/')[-1]}-{index}"
            assert node.post(route, {"peer_id": peer_id, "port": number, "ttl_seconds": number}).ok
            record = node.get(f"/v1/peers/{peer_id}").json()
            assert (record["port"], record["ttl_seconds"]) == (80, 80)
    for wait in ("none", "nearby", "all", "0", "1"):
        body = {"peer_id": wait, "port": 80, "ttl_seconds": None}
        assert node.post(f"/v1/peers?wait={wait}", body).ok


def test_a_weight_is_reset_in_both_spellings(node: Node) -> None:
    route = "/v1/peers/web/health"
    node.register("web", weight=3)
    for reset in ({"weight": "default"}, {"reset_weight": True}):
        assert node.post(route, {"weight": 7, "reset_weight": False}).json()["weight"] == 7
        assert node.post(route, reset).json()["weight"] == 3
    for invalid in ({"reset_weight": True, "weight": 7}, {"reset_weight": "true"}):
        response = node.post(route, invalid)
        assert response.status_code == 400 and response.json()["error"].startswith("reset_weight:")


def test_a_search_filter_is_an_array_or_a_string(node: Node) -> None:
    for colour in ("red", "green"):
        node.register(colour, ["apple", colour])
    for tags in (["red"], "red"):
        found = node.post("/search", {"query": {"text": "apple", "filter": {"tags": tags}}}).json()
        assert [result["displayName"] for result in found["results"]] == ["red"]
