# SPDX-License-Identifier: Apache-2.0
"""Fixtures: a cluster in a folder of its own, whose logs are shown when a test fails, and servers
that misbehave; tests that are coroutines; which tests may run side by side."""

import asyncio
import errno
import inspect
import os
import pathlib
import random
import re
import socket
import subprocess
import sys

import pytest

# Tests import helpers by their bare names: from support/, and sometimes from another subject.
sys.path[:0] = [str(folder) for folder in sorted(pathlib.Path(__file__).resolve().parent.iterdir())
                if folder.is_dir()]

import crashes  # noqa: E402
import harness  # noqa: E402
import python_stage  # noqa: E402
import releases  # noqa: E402
from certificates import Authority  # noqa: E402
from drivers import Driver  # noqa: E402

# pytest names its temporary folder after the user. A long name would not leave room for the paths
# of Unix sockets, and a space would split LD_PRELOAD.
os.environ["LOGNAME"] = str(os.geteuid() or "root")
# Any other release would be compiled in the middle of a run, and delay the other tests' timers.
releases.buildable = releases.TESTED


def pytest_configure(config):
    """Gives each worker of pytest-xdist its own session. Linux divides the CPU between sessions
    ("autogroup" in sched(7)), and each Chromium has one: in a common session, all workers together
    would get only as much as one browser."""
    config.addinivalue_line(
        "markers", "extended(reason, minutes=0): runs in `make test-all`, and not in `make test`"
    )
    config.addinivalue_line(
        "markers", "release_check(reason): an extended test that only `make release-check` runs"
    )
    config.addinivalue_line("markers", "uses_addons: left out by tests/addons/run")
    if hasattr(config, "workerinput"):
        os.setsid()
        # tests/run cannot kill the new session. This shell does, when the worker's pipe closes.
        config.reaper = subprocess.Popen(["sh", "-c", "read -r _; kill -KILL 0"],
                                         stdin=subprocess.PIPE)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    outcome = yield
    if outcome.get_result().failed:
        item.has_failed = True


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    """Runs tests that are coroutines, each for at most a minute."""
    test = pyfuncitem.obj
    if not inspect.iscoroutinefunction(test):
        return None
    words = {name: pyfuncitem.funcargs[name] for name in inspect.signature(test).parameters}

    async def run():
        try:
            await test(**words)
        finally:
            while harness.left_open:
                harness.left_open.pop().transport.abort()

    asyncio.run(asyncio.wait_for(run(), 60))
    return True


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item):
    """Hides the user's proxy, which cannot reach this machine's loopback, from a quick test and all
    of its fixtures. Extended tests may need the proxy for downloads."""
    with pytest.MonkeyPatch.context() as patch:
        if not item.get_closest_marker("extended"):
            for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
                patch.delenv(name)
        yield


@pytest.fixture(autouse=True, scope="session")
def sanitizer_reports():
    with crashes.collecting_reports():
        yield
        crashes.assert_none()


@pytest.fixture(autouse=True)
def no_crashes():
    """Also covers nodes that outlive the test, or belong to no cluster."""
    yield
    crashes.assert_none()


@pytest.fixture(autouse=True)
def fixed_seed():
    """With new random inputs, a test could fail for a reason other than the change under test."""
    seed = os.environ.get("SEED", "1")
    print(f"SEED={seed}")
    random.seed(seed)


@pytest.fixture
def needs_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError as error:
        if error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
            raise
        pytest.skip("needs IPv6")


@pytest.fixture(autouse=True)
def own_files(monkeypatch, tmp_path):
    """Gives each test its own folders for the secrets and settings that the command line saves."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "share"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


@pytest.fixture
def cluster(tmp_path, request):
    made = harness.Cluster(tmp_path)
    yield made
    made.close()
    if getattr(request.node, "has_failed", False):
        for node in made.nodes:
            print(f"--- log of {node.name}\n{node.log()[-6000:]}")


@pytest.fixture
def node(cluster):
    """A node that is alone in its cluster."""
    return cluster.add("n0").wait_converged()


@pytest.fixture
def nobody():
    """An address where packets arrive, and nobody answers."""
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{silent.getsockname()[1]}"


@pytest.fixture
def server():
    """Starts servers that misbehave as they are told to."""
    servers = []

    def start(behave):
        servers.append(python_stage.Server(behave))
        return servers[-1]

    yield start
    for one in servers:
        one.close()


@pytest.fixture
def made():
    """Makes clients in Python, without a peer."""
    with python_stage.clients_with(port=0, address="127.0.0.1", auto_register=False) as make:
        yield make


# --- The Python and JavaScript clients, each in a separate program ---


# Lets pytest-xdist run the Python client's tests in one process and the web client's in another.
@pytest.fixture(
    scope="module",
    params=[pytest.param(kind, marks=pytest.mark.xdist_group(f"clients-{kind}"))
            for kind in ("python", "web")],
)  # fmt: skip
def kind(request):
    return request.param


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    """The authority whose certificates the clients trust."""
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    """Three nodes that no test disturbs."""
    cluster = harness.Cluster(tmp_path_factory.mktemp("nodes"))
    yield cluster.start(3)
    cluster.close()


@pytest.fixture(scope="module")
def degraded(tmp_path_factory):
    """A node whose only other member, `b,é`, is frozen but not declared dead."""
    cluster = harness.Cluster(tmp_path_factory.mktemp("degraded"), ["--suspicion-min", "600"])
    try:
        node, frozen = cluster.add("a"), cluster.add("b,\u00e9")
        cluster.wait_all_alive()
        frozen.freeze()
        yield node
    finally:
        cluster.close()


@pytest.fixture(scope="module")
def driver(kind, authority, tmp_path_factory):
    with Driver(kind, tmp_path_factory.mktemp("home"), authority.file) as made:
        yield made


@pytest.fixture
def make(driver):
    """Makes clients, and closes them after the test."""
    made = []

    def create(nodes, **options):
        made.append(driver.create(nodes, **options))
        return made[-1]

    yield create
    for number in [client.begin("call", "close") for client in made]:
        driver.answer(number)


# --- Which tests run, and in what order ---

EXTENDED_FILE = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.extended\(", re.M)
# The subjects of the add-ons that get no new features, and of the tools that test and measure.
# Their extended tests are part of the release check.
RARELY_CHANGED = {"agents", "jobs", "messaging", "proxy", "signalling", "tooling"}
# Calls and rooms depend on direct messages and groups, so these tests of messaging run in CI.
DIRECT_MESSAGES = {"test_connect", "test_direct_order", "test_groups", "test_large_messages",
                   "test_mailbox_guards", "test_messages"}  # fmt: skip
# A public site serves applications of other libraries, so their recipes run in CI too.
RUN_IN_CI = DIRECT_MESSAGES | {"test_recipes"}
# These are quick, and cover what scripts rely on.
RUN_IN_CI |= {"test_job_queries", "test_mcp_paging"}


def pytest_ignore_collect(collection_path, config):
    """Keeps `make test` from importing files that are marked as a whole. That would take seconds in
    each worker, and they may need modules that only `make test-all` installs."""
    if config.option.markexpr == "not extended" and collection_path.match("test_*.py"):
        return bool(EXTENDED_FILE.search(collection_path.read_text(encoding="utf-8"))) or None
    return None


def pytest_runtest_setup(item):
    for mark in item.iter_markers("extended"):
        if not (mark.args and mark.args[0] or mark.kwargs.get("reason")):
            pytest.fail("the marker `extended` needs a reason", pytrace=False)
    if item.get_closest_marker("release_check") and not item.get_closest_marker("extended"):
        pytest.fail("without the marker `extended`, `make test` runs this `release_check` test",
                    pytrace=False)


def parameters_of(item):
    return item.callspec.params if hasattr(item, "callspec") else {}


def group_of(item):
    """The saved data of all releases would take longer than all other quick tests together."""
    parameters = parameters_of(item)
    if item.path.stem == "test_saved_data" and "release" in parameters:
        return f"saved-{os.path.basename(parameters['release'])}"
    return item.path.stem


def minutes_of(item):
    mark = item.get_closest_marker("extended")
    return mark.kwargs.get("minutes", 0) if mark else 0


def reason_for_release_check(item):
    if not item.get_closest_marker("extended"):
        return None
    if item.path.parent.name in RARELY_CHANGED and item.path.stem not in RUN_IN_CI:
        return "tests code that rarely changes"
    return None


@pytest.hookimpl(tryfirst=True)  # before xdist reads the marks that this adds
def pytest_collection_modifyitems(items):
    """Groups run in parallel, and the tests of a group one after another. Each file is a group,
    unless its tests name others. The longest start first, since the last group runs alone."""
    items.sort(key=minutes_of, reverse=True)
    for item in items:
        if reason := reason_for_release_check(item):
            item.add_marker(pytest.mark.release_check(reason))
        if not item.get_closest_marker("xdist_group"):
            item.add_marker(pytest.mark.xdist_group(group_of(item)))
