# SPDX-License-Identifier: Apache-2.0
"""docs/openapi.yaml and docs/reference/routes.md describe every route of the node and its add-ons,
and its real answers."""

import pathlib
import re
import sys

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "tests" / "promises"))

from cluster import answers  # noqa: E402  (needs the path above)

API = yaml.safe_load((ROOT / "docs" / "openapi.yaml").read_text(encoding="utf-8"))
LINE = re.compile(r'^    (?:X|ROUTE)\(CAN_(\w+)([^"]*)"([^"]*)"', re.M)
# Finds the method and the path in the keys that answers() returns.
ASKED = re.compile(r"(?:[a-z]+ )?([A-Z]+) (?:/dev|/staging|/prod)?([^ ?,]+)")
# Pages that node/daemon/app/pages.c serves, although they are not in the table of routes.
PAGES = {"GET /demo": None, "GET /sim": None}


def plain(path):
    """Removes the names of path parameters: /v1/peers/{id} becomes /v1/peers/{}."""
    return re.sub(r"\{.*?\}", "{}", path)


def routes():
    """Returns the right that each route needs: {"GET /v1/peers/{}": "read", ...}."""
    tables = [ROOT / "node/daemon/app/routes.h", *(ROOT / "addons").rglob("*_addon.c")]
    text = "".join(path.read_text(encoding="utf-8") for path in tables)
    right = re.compile(r"NEEDS_([A-Z]+)")
    return {
        f"{method} {plain(path)}": right.search(flags)[1].lower() if right.search(flags) else None
        for method, flags, path in LINE.findall(text)
    }


def operations():
    """Returns each operation's description in openapi.yaml: {"GET /v1/peers/{}": {...}, ...}."""
    return {
        f"{method.upper()} {plain(path)}": said
        for path, item in API["paths"].items()
        for method, said in item.items()
        if method != "parameters"
    }


def resolved(part):
    """Follows $ref to the schema or parameter that it names."""
    while "$ref" in part:
        found = API
        for name in part["$ref"].split("/")[1:]:
            found = found[name]
        part = found
    return part


def schemas(schema):
    """Returns the schema and all schemas that it combines."""
    schema = resolved(schema)
    inner = [*schema.get("allOf", []), *schema.get("oneOf", [])]
    return [schema, *(each for part in inner for each in schemas(part))]


def has_field(schema, path):
    """Returns whether the schema has a field with this path, such as `.peers[].port`."""
    known = schemas(schema)
    for name in re.findall(r"\[\]|[^.\[\]]+", path):
        if name != "[]" and not any("properties" in each for each in known):
            return True  # an object that may have any fields
        inner = [each.get("items") if name == "[]" else each.get("properties", {}).get(name)
                 for each in known]  # fmt: skip
        known = [each for part in inner if part for each in schemas(part)]
    return bool(known)


def test_each_route_is_described():
    described = {route: said.get("x-right") for route, said in operations().items()}
    assert described == {**routes(), **PAGES}, "method, path and x-right in docs/openapi.yaml"
    text = plain((ROOT / "docs/reference/routes.md").read_text(encoding="utf-8"))
    assert [route for route in routes() if f"`{route}`" not in text] == [], "run `make reference`"


def lacks(asked, answer, said):
    """Returns what the description lacks: the answer's status, or some of its fields."""
    response = resolved(said["responses"].get(answer["status"], {}))
    schema = response.get("content", {}).get("application/json", {}).get("schema", {})
    if not response:
        return [f"{asked}: {answer['status']}"]
    return [f"{asked}: {each}" for each in answer.get("body", ()) if not has_field(schema, each)]


def test_answers_are_described(cluster):
    found = []
    for asked, answer in answers(cluster.add("n0").wait_converged()).items():
        method, path = ASKED.match(asked).groups()
        for route, said in operations().items():
            if re.fullmatch(route.replace("{}", "[^/]+"), f"{method} {path}"):
                found += lacks(asked, answer, said)
    assert found == [], "not in docs/openapi.yaml"


def test_parameters_are_described(node):
    """Under /v1, a node refuses unknown query parameters, so each documented one must be accepted,
    and no other."""
    described = {
        route.removeprefix("GET "): {
            part["name"]
            for part in map(resolved, said.get("parameters", []))
            if part["in"] == "query"
        }
        for route, said in operations().items()
        if route.startswith("GET /v1/") and said.get("x-right") != "admin"
        and "consul" not in said["tags"]  # these ignore unknown parameters, as Consul does
    }
    for path, known in described.items():
        taken = set()
        for name in set().union(*described.values()):
            query = "meta.k" if name == "meta" else name
            with node.get(f"{path.replace('{}', 'n0')}?{query}=", stream=True) as answer:
                if answer.status_code != 400 or "unknown query parameter" not in answer.text:
                    taken.add(name)
        assert taken == known, path


def test_each_operation_has_its_own_method_name():
    names = {route: said.get("operationId", "") for route, said in operations().items()}
    unnamed = [route for route, name in names.items() if not re.fullmatch("[a-z][A-Za-z]+", name)]
    assert unnamed == [], "operationId in docs/openapi.yaml"
    assert len(set(names.values())) == len(names)


def test_operations_that_need_a_permission_declare_the_access_token():
    assert [route for route, said in operations().items() if "x-right" in said and not any(
        "accessToken" in choice for choice in said.get("security", API.get("security", [])))] == []
