# SPDX-License-Identifier: Apache-2.0
"""Lists the tests of the previous release that each suite runs (README.md).

A test is a file in that release's tests/integration, or FILE::START for those of its tests whose
names begin with START. Update these tables when a release is recorded.
"""

# The previous release's libraries and command, against the current nodes.
CLIENTS = """
    clients/test_clients.py clients/test_client_talks.py clients/test_client_writes.py
    clients/test_python_asking.py clients/test_python_connect.py clients/test_python_groups.py
    clients/test_python_watch.py clients/test_web_module.py::test_with_three_nodes
    clients/test_web_module.py::test_the_module_for_rooms
    cli/test_cli.py jobs/test_cli_serve.py messaging/test_cli_waiting.py access/test_access.py
"""

API_EXAMPLES = """
    docs/test_documented_examples.py::test_example docs/test_documented_examples.py::test_endless
"""
OPERATOR_GUIDES = "docs/test_operator_guides.py::test_guides_work"
SERVICE_EXAMPLES = """
    clients/test_service_examples.py::test_services clients/test_service_examples.py::test_readme
    clients/test_discovery_programs.py::test_readme
"""
FRAMEWORKS = "clients/test_frameworks.py docs/test_retry_examples.py"
README_PAGE = "docs/test_documented_examples.py::test_readme"

# The tests that run the examples of each README and guide.
GUIDES = {
    "README.md": f"""{README_PAGE} docs/test_readme.py::test_readme_works
        docs/test_readme.py::test_cluster cluster/test_default_setup.py""",
    "clients/python/README.md": SERVICE_EXAMPLES,
    "clients/web/README.md": f"{README_PAGE} {SERVICE_EXAMPLES}",
    "docs/addons/jobs.md": f"{API_EXAMPLES} docs/test_documented_examples.py::test_a_page_asks",
    "docs/addons/mcp.md": "agents/test_agents_guide.py",
    "docs/addons/messages.md": API_EXAMPLES,
    "docs/addons/models.md": "proxy/test_models_guide.py",
    "docs/addons/proxy.md": "proxy/test_protected_servers.py::test_the_examples",
    "docs/develop/http.md": f"{API_EXAMPLES} clients/test_server_recipes.py::test_http_guide",
    "docs/develop/javascript.md": f"""{API_EXAMPLES} {FRAMEWORKS}
        calls/test_node_peers.py::test_manual_example""",
    "docs/develop/python.md": f"""{API_EXAMPLES} {FRAMEWORKS}
        clients/test_server_recipes.py::test_new_code
        clients/test_service_examples.py::test_services""",
    "docs/develop/rust.md": "",  # tests/rust/released_api.rs covers the crate's interface
    "docs/develop/video-room.md": "public/test_video_room.py",
    "docs/develop/webrtc-libraries.md": "signalling/test_recipes.py::test_a_",
    "docs/develop/webrtc.md": f"""{API_EXAMPLES} docs/test_documented_examples.py::test_webrtc
        calls/test_transfers.py::test_guide""",
    "docs/develop/worker.md": "public/test_worker_guide.py",
    "docs/operate/docker.md": """packaging/test_docker_engine.py::test_compose
        packaging/test_docker_engine.py::test_services_stay
        containers/test_real_engines.py::test_the_pages_first_line""",
    "docs/operate/install.md": "packaging/test_systemd.py::test_make_install_and_the_steps",
    "docs/operate/kubernetes.md": "packaging/test_kubernetes.py",
    "docs/operate/machines.md": """cluster/test_household.py
        docs/test_operations_page.py::test_cluster_configuration
        packaging/test_systemd.py::test_machines_of_a_template""",
    "docs/operate/monitoring.md": f"{OPERATOR_GUIDES} docs/test_monitoring_page.py::test_hourly",
    "docs/operate/networking.md": """docs/test_networking_page.py::test_configurations
        docs/test_node_balancers.py::test_dead_host""",
    "docs/operate/regions.md": "docs/test_regions_page.py",
    "docs/operate/security.md": "docs/test_securing_page.py",
    "docs/operate/troubleshooting.md": "docs/test_networking_page.py::test_checking",
    "docs/operate/upgrades.md": OPERATOR_GUIDES,
    "docs/services/containers.md": "containers/test_real_guide.py containers/test_real_recovery.py",
    "docs/services/databases.md": """cli/test_run_checks.py::test_dns_names_follow
        cli/test_run_checks.py::test_grpc_recipe packaging/test_service_unit.py::test_database
        observability/test_missing_instances.py::test_real_prometheus""",
    "docs/services/deploying.md": f"{OPERATOR_GUIDES} cli/test_mistakes.py::test_canary",
    "docs/services/dns.md": "docs/test_health_pages.py dns/test_dns.py::test_a_peer_that_has_left",
    "docs/services/health-checks.md": OPERATOR_GUIDES,
    "docs/services/load-balancers.md": f"""{OPERATOR_GUIDES} dns/test_upstreams.py::test_a_proxy
        cli/test_watch_exec.py::test_documented_script""",
    "docs/services/traefik.md": """consul/test_consul_clients.py::test_traefik_follows
        consul/test_traefik_https.py dns/test_upstreams.py::test_a_proxy
        containers/test_real_guide.py""",
    "docs/start/migrating.md": """docs/test_public_site.py::test_original_pages
        docs/test_public_site.py::test_monitoring""",
    "docs/start/public-site.md": "docs/test_public_room.py",
    "docs/start/three-hosts.md": OPERATOR_GUIDES,
    "docs/start/try-it.md": "docs/test_try_it.py",
}

# Edits to the tests, each as a file, a text and its replacement. They remove a dependency on an
# older release, on the test runner, or on something undocumented. A documented result that has
# changed belongs in exceptions.txt.
ADAPTATIONS = [
    ("cluster/test_household.py", "roll_back(world.machines[name], address)", "pass"),
    ("docs/test_public_site.py", 'params=["today", "1.9.0"]', 'params=["today"]'),
    # The lab waits for its relays in a list, but visitors get them only from /v1/ice.
    ("networks/network_lab.py", 'f"X-Api-Key: {self.token}", "-H", "X-Real-IP: 198.51.100.1"',
     '"X-Api-Key: " + server.aurora("token", "new", "--can=read")'),
    # An upgrade step asks for this. Without it, the test fails only if it reads while one of two
    # instances is still an orphan, and an entry of exceptions.txt needs a test that always fails.
    ("packaging/test_docker_engine.py", 'peers = fetch(last, f"{NODE}/discover")',
     'peers = fetch(last, f"{NODE}/discover?health=any")'),
    # The tree has no objects, so the manual pages would make it compile everything.
    ("packaging/test_systemd.py", '"-o", "all", "install"',
     '*"-o all -o build/aurora -o build/aurora-node -o build/aurora-sim install".split()'),
    ("public/test_worker_guide.py", 'page_with_old_library(browser, lab.folder / "old")', '""'),
    ("public/test_worker_guide.py", 'assert "too old" in', "#"),
    # Trystero keeps an offer with old credentials if it is still gathering candidates during the
    # second sleep. So the page first sends all its offers, each of which has one data channel.
    ("signalling/recipes/observer.js", "const { send } =", """seen.channelCount = 0;
const { createDataChannel } = RTCPeerConnection.prototype;
RTCPeerConnection.prototype.createDataChannel = function (...parameters) {
  seen.channelCount += 1;
  return createDataChannel.apply(this, parameters);
};
const { send } ="""),
    ("signalling/test_recipes.py", "        first.wait_renewed(SLEEP_MS)\n", """\
        first.wait_renewed(SLEEP_MS)
        if recipe == "trystero-torrent" and _ == 0:
            are_sent = '''seen.channelCount === new Set(seen.sent.flatMap((text) =>
                JSON.parse(text).offers ?? []).map((offer) => offer.offer_id)).size'''
            wait_until(lambda: first.evaluate(are_sent), TIMEOUT_S, "all offers are sent")
"""),
    ("support/installations.py", '"AURORA_TEST_BOOTS", "1"', '"AURORA_TEST_BOOTS", "2"'),
]

# The same, but only for the examples, where the old tests meet the current libraries.
EXAMPLE_ADAPTATIONS = [
    (name, "from aurora_p2p.identity ", "from aurora_p2p.registry.identity ")
    for name in ("support/clients.py", "registry/lease_kinds.py")
] + [  # The directory of Python may have an older Node.js than the one that the tests were given.
    ("docs/test_documented_examples.py", "os.path.dirname(sys.executable),",
     'os.path.dirname(shutil.which("node")), os.path.dirname(sys.executable),'),
    ("public/test_worker_guide.py", "PATH={Path(sys.executable).parent}:",
     "PATH={Path(npm.shutil.which('node')).parent}:{Path(sys.executable).parent}:"),
]

# The old tests have no network, so `run` first installs what they would download. A key is the
# start of a test. A value lists folders with a package-lock.json, and arguments of conda.program().
BROWSER, NPM = "console/browser", "support/npm"
TRAEFIK, OLD_TRAEFIK = ("traefik", "3.7.1"), ("traefik", "2.11.2")
COMPOSE, COREDNS, ETCD = ("docker-compose", "5.5.1"), ("coredns", "1.8.4"), ("etcd", "3.4.16")
DOWNLOADS: dict[str, list[str | tuple[str, ...]]] = {
    "calls/": [NPM, BROWSER],
    "cli/test_run_checks.py::test_grpc": [ETCD],
    "clients/test_frameworks.py": [NPM],
    "consul/": [TRAEFIK, OLD_TRAEFIK],
    "containers/": [TRAEFIK, OLD_TRAEFIK, COMPOSE],
    "dns/test_upstreams.py": [TRAEFIK, ("caddy", "2.11.2"), ("nginx", "1.31.1")],
    "docs/test_documented_examples.py": [BROWSER],
    "docs/test_public_": [BROWSER],
    "packaging/test_docker_engine.py": [COMPOSE, COREDNS],
    "packaging/test_kubernetes.py": [
        COMPOSE, COREDNS, ETCD, ("kube-apiserver", "1.34.3", "kubernetes-server"),
        ("kubectl", "1.34.3", "kubernetes-client"),
    ],
    "public/": [NPM, BROWSER],
    "signalling/": [NPM, BROWSER],
}  # fmt: skip
