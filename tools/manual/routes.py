#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Prints the tables of docs/reference/routes.md, which summarize docs/openapi.yaml."""

from typing import Any

import yaml

from c_source import ROOT

Part = dict[str, Any]

API = yaml.safe_load((ROOT / "docs/openapi.yaml").read_text(encoding="utf-8"))
LOOKUPS = ["/discover", "/v1/peers", "/v1/watch"]


def resolved(part: Part) -> Part:
    if "$ref" not in part:
        return part
    _, _, kind, name = part["$ref"].split("/")
    return resolved(API["components"][kind][name])


def description(name: str, part: Part) -> str:
    if "description" not in part:
        raise SystemExit(f"{name} needs a description in docs/openapi.yaml")
    return f"{part['description'].rstrip('.')}."


def print_table(columns: list[str], rows: list[list[str]]) -> None:
    print()
    for row in [columns, ["---"] * len(columns), *rows]:
        print("| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |")
    print()


def print_registration() -> None:
    schema = API["components"]["schemas"]["Registration"]
    required = " and ".join(f"`{name}`" for name in schema["required"])
    print("## Registration fields\n")
    print(f"`POST /register` and `POST /v1/peers` take a JSON object, which must have {required}.")
    print_table(["Field", "Description"], [[f"`{name}`", description(name, resolved(field))]
                                           for name, field in schema["properties"].items()])


def query_parameters(path: str) -> list[list[str]]:
    parameters = map(resolved, API["paths"][path]["get"]["parameters"])
    return [[f"`{each['name']}`", description(each["name"], each)]
            for each in parameters if each["in"] == "query"]


def print_lookups() -> None:
    rows = {path: query_parameters(path) for path in LOOKUPS}
    shared = [row for row in rows[LOOKUPS[0]] if all(row in each for each in rows.values())]
    *others, last = [f"`GET {path}`" for path in LOOKUPS]
    print("## Lookup parameters\n")
    print(f"{', '.join(others)} and {last} take the same filters:")
    print_table(["Filter", "Description"], shared)
    print("These parameters belong to one route:")
    print_table(["Route", "Parameter", "Description"],
                [[f"`{path}`", *row] for path in LOOKUPS
                 for row in rows[path] if row not in shared])


def print_routes() -> None:
    print("## All routes\n")
    print("A node that requires [access tokens](access.md) checks the listed permission.")
    print_table(["Route", "Permission", "Purpose"],
                [[f"`{method.upper()} {path}`", operation.get("x-right", ""), operation["summary"]]
                 for path, item in API["paths"].items()
                 for method, operation in item.items() if method != "parameters"])


if __name__ == "__main__":
    print_registration()
    print_lookups()
    print_routes()
