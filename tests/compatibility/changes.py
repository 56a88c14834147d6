# SPDX-License-Identifier: Apache-2.0
"""Finds the Python tests of a release that no later suite contains unchanged (README.md)."""

from __future__ import annotations

import ast
import collections
import functools
from pathlib import PurePosixPath
from typing import Any, Iterable, Iterator, Mapping, NamedTuple

Sources = Mapping[str, str]  # the text of each file, by its path

# These markers choose the command or process that runs a test, and do not affect what it checks.
SCHEDULING_MARKERS = ("extended", "release_check", "uses_addons", "xdist_group")


class Definition(NamedTuple):
    """A top-level statement, a method, an imported name, or a file that a test names."""

    path: str
    name: str
    code: str
    # Each is a name with one of its attributes, or with "".
    references: frozenset[tuple[str, str]] = frozenset()
    # Strings and parameters, which may be the names of files or fixtures.
    words: frozenset[str] = frozenset()


class Test(NamedTuple):
    path: str
    name: str
    key: tuple[object, ...]  # equal for tests with the same code, fixtures and module settings
    uses: frozenset[Definition]


def is_shared(path: str) -> bool:
    return "/support/" in path or path.endswith("/conftest.py")


def is_scheduling_marker(node: ast.AST) -> bool:
    node = node.func if isinstance(node, ast.Call) else node
    return (isinstance(node, ast.Attribute) and node.attr in SCHEDULING_MARKERS
            and ast.unparse(node.value) == "pytest.mark")  # fmt: skip


def is_irrelevant(node: object) -> bool:
    """Returns True for a docstring, a scheduling marker, or an assignment of only such markers."""
    if isinstance(node, ast.Expr):
        return isinstance(node.value, ast.Constant)
    if isinstance(node, ast.keyword) and node.arg == "marks" or (
        isinstance(node, ast.Assign) and getattr(node.targets[0], "id", "") == "pytestmark"
    ):
        return all(map(is_scheduling_marker, getattr(node.value, "elts", [node.value])))
    return isinstance(node, (ast.Call, ast.Attribute)) and is_scheduling_marker(node)


def normalize(node: Any, references: set[tuple[str, str]], words: set[str]) -> object:
    """Returns a syntax tree as nested tuples, without the parts that cannot change a test's result.
    Collects the names and words that it contains."""
    if isinstance(node, list):
        return tuple(normalize(each, references, words) for each in node if not is_irrelevant(each))
    if not isinstance(node, ast.AST):
        return node
    if isinstance(node, ast.Subscript) and getattr(node.value, "attr", "") == "parents":
        return "parents"  # the index changes when the file moves to another depth
    if isinstance(node, ast.Name):
        references.add((node.id, ""))
    elif isinstance(node, ast.Attribute):
        references.add((getattr(node.value, "id", ""), node.attr))
    elif isinstance(node, ast.arg):
        words.add(node.arg)
        return node.arg
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        words.add(node.value)
    elif isinstance(node, ast.Call) and getattr(node.func, "attr", "") == "param":
        if node.args and all(map(is_irrelevant, node.keywords)):  # only there to carry a marker
            values = node.args[0] if len(node.args) == 1 else ast.Tuple(node.args, ast.Load())
            return normalize(values, references, words)
    fields = (value for name, value in ast.iter_fields(node) if name not in ("returns", "msg"))
    return (type(node).__name__, *(normalize(value, references, words) for value in fields))


def define(path: str, name: str, node: object) -> Definition:
    references: set[tuple[str, str]] = set()
    words: set[str] = set()
    code = repr(normalize(node, references, words))
    return Definition(path, name, code, frozenset(references), frozenset(words))


def names_changed_by(statement: ast.AST) -> Iterator[str]:
    """Yields the names that a top-level statement assigns, or modifies as `TABLE.append()` does."""
    if isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
        yield statement.name
    elif isinstance(statement, ast.Expr) or isinstance(getattr(statement, "ctx", 0), ast.Store):
        yield from (node.id for node in ast.walk(statement) if isinstance(node, ast.Name))
    else:
        for child in ast.iter_child_nodes(statement):
            yield from names_changed_by(child)


class Module:
    def __init__(self, path: str, text: str):
        self.path = path
        self.definitions: dict[str, list[Definition]] = collections.defaultdict(list)
        self.imports: dict[str, tuple[str, str]] = {}  # module and name, or module and ""
        self.settings: list[Definition] = []  # these apply to all tests of the module
        self.tests: list[Definition] = []
        for statement in ast.parse(text).body:
            if not is_irrelevant(statement):
                self.add(statement)

    def add(self, statement: Any) -> None:
        names = set(names_changed_by(statement))
        if isinstance(statement, (ast.Import, ast.ImportFrom)):
            module = getattr(statement, "module", "")
            for each in statement.names:
                origin = (module, each.name) if module else (each.name, "")
                self.imports[each.asname or each.name] = origin
        elif getattr(statement, "name", "").startswith(("test_", "Test")):
            name, statement.name = statement.name, ""  # a renamed test is the same test
            self.tests.append(define(self.path, name, statement))
            self.definitions[name].append(self.tests[-1])
        elif "pytestmark" in names:
            markers = getattr(statement.value, "elts", [statement.value])
            self.settings.append(define(self.path, "pytestmark", markers))
        elif any("autouse" in ast.unparse(one) for one in getattr(statement, "decorator_list", [])):
            self.settings.append(define(self.path, statement.name, statement))
        else:
            parts = []
            if isinstance(statement, ast.ClassDef):
                methods = [each for each in statement.body if hasattr(each, "name")]
                statement.body = [each for each in statement.body if each not in methods]
                parts = [define(self.path, each.name, each) for each in methods]
            for name in names:
                self.definitions[name] += [define(self.path, name, statement), *parts]


parse = functools.lru_cache(maxsize=None)(Module)  # most files are the same in several releases


class Suite:
    """The tests of one release or of the working tree, each with the definitions that it uses."""

    def __init__(self, sources: Sources):
        self.modules = {path: parse(path, text) for path, text in sources.items()
                        if path.endswith(".py")}  # fmt: skip
        # conftest.py puts all directories on the path, so tests import modules by their bare names.
        self.importable = {PurePosixPath(path).stem: each for path, each in self.modules.items()}
        self.files = {PurePosixPath(path).name: Definition(path, PurePosixPath(path).name, text)
                      for path, text in sources.items()}  # fmt: skip
        self.used_by = functools.lru_cache(maxsize=None)(self.find_used)
        self.tests = [self.describe(module, test) for path, module in sorted(self.modules.items())
                      if PurePosixPath(path).name.startswith("test_") for test in module.tests]

    def resolve(self, module: Module, name: str, attribute: str = "") -> list[Definition]:
        found = module.definitions.get(name, [])
        if name not in module.imports:
            return found
        origin, original = module.imports[name]
        if origin in self.importable:
            return found + self.resolve(self.importable[origin], original or attribute)
        return [Definition(module.path, name, f"import {origin}.{original} as {name}")]

    def find_used(self, user: Definition) -> frozenset[Definition]:
        if not user.references and not user.words:
            return frozenset()
        module, conftest = self.modules[user.path], self.importable.get("conftest")
        found = [each for names in user.references for each in self.resolve(module, *names)]
        for word in user.words:
            fixtures = self.resolve(module, word) or (conftest and self.resolve(conftest, word))
            found += [each for each in fixtures or [] if "'fixture'" in each.code]
            if file := self.files.get(word.rpartition("/")[2]):
                found.append(file)
        return frozenset(found)

    def describe(self, module: Module, test: Definition) -> Test:
        uses: set[Definition] = set()
        new = {test, *module.settings}
        while new:
            uses |= new
            new = set().union(*map(self.used_by, new)) - uses
        # A new fixture in the module can replace one of conftest.py, which then looks unchanged.
        own_fixtures = {each.name for each in self.used_by(test)
                        if each.name in test.words and not is_shared(each.path)}  # fmt: skip
        settings = frozenset(each.code for each in module.settings)
        key = (test.code, settings, frozenset(own_fixtures))
        return Test(module.path, test.name, key, frozenset(uses))


def mentions(test: Test, definition: Definition) -> bool:
    """Returns whether the test's own code names the definition. A test that uses a class does not
    call all of its methods."""
    return any(definition.name in names for each in test.uses if not is_shared(each.path)
               for names in (each.words, *each.references))  # fmt: skip


def changed(tests: Iterable[Test], later: Iterable[Test]) -> list[Test]:
    """Returns the tests that have no equal among the later ones. For each shared definition that
    has changed, the result also has one test that uses it."""
    versions = collections.defaultdict(list)
    later_code: set[str] = set()
    for test in later:
        versions[test.key].append({each.code for each in test.uses})
        later_code |= versions[test.key][-1]
    chosen = []
    users = collections.defaultdict(list)
    for test in tests:
        own_code = {each.code for each in test.uses if not is_shared(each.path)}
        if not any(own_code <= version for version in versions[test.key]):
            chosen.append(test)
        for each in test.uses:
            if is_shared(each.path) and each.code not in later_code:
                users[each].append(test)
    for definition in sorted(users, key=lambda each: each[:3]):
        candidates = [test for test in users[definition] if mentions(test, definition)]
        candidates = candidates or users[definition]
        if not any(test in chosen for test in candidates):
            chosen.append(min(candidates, key=lambda test: len(test.uses)))
    return chosen
