# SPDX-License-Identifier: Apache-2.0
"""Builds the container image, runs compose.yaml with it, and applies the Kubernetes manifests.

Everything runs in namespaces that the test creates, with no route out. So no base image can be
pulled: the programs of `make static` replace the Containerfile's first stage.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import conda
import pytest
import yaml
from harness import BUILD, ended, free_port, run, wait_until
from manual import example
from own_network import own_network  # noqa: F401

ROOT = pathlib.Path(__file__).resolve().parents[3]
IMAGE = "localhost/aurora"
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"

pytestmark = [
    pytest.mark.extended("needs root and `make static`", minutes=2),
    pytest.mark.skipif(os.geteuid() != 0, reason="needs root"),
]

# Settings that also work inside virtual machines and containers without systemd or overlayfs.
CONTAINERS_CONF = """
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
helper_binaries_dir = ["/run/helpers", "/usr/lib/podman"]
runtime = "runc"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
"""
STORAGE_CONF = """
[storage]
driver = "vfs"
runroot = "/run/storage"
graphroot = "/var/lib/storage"
"""
# A bridge without a fixed MAC address uses the lowest one of its ports. A new container can then
# cut off the others until their ARP entries expire. On a real host, udev sets a fixed address.
NETAVARK_WRAPPER = """#!/bin/sh
/usr/lib/podman/netavark "$@" || exit
ip -brief link show type bridge | while read -r name _ mac _; do
    ip link set "$name" address "$mac" || exit
done
"""


class Machine:
    """Has its own network, processes, /run, /var/lib and /dev/shm, which all vanish with it."""

    def __init__(self, folder):
        self.folder = folder
        self.variables = {"PATH": f"{folder}/bin:{PATH}", "HOME": str(folder)}
        (folder / "bin").mkdir()
        # A shell as the first process, because it reaps orphans such as podman's monitors.
        script = ("for d in /run /var/lib /dev/shm; do mount -t tmpfs none $d || exit; done;"
                  "ip link set lo up && echo ready && cat")
        self.init = subprocess.Popen(
            ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c",
             script + "; exit"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=self.variables)
        self.is_ready = self.init.stdout.readline() == b"ready\n"
        self.servers = []

    def enter(self):
        children = pathlib.Path(f"/proc/{self.init.pid}/task/{self.init.pid}/children")
        return ["nsenter", "--target", children.read_text().split()[0], "--net", "--pid", "--mount",
                f"--wdns={ROOT}"]

    def do(self, *words, **options):
        return run(*self.enter(), *words, env=self.variables, **{"timeout": 180, **options})

    def attempt(self, *words):
        return ended(*self.enter(), *words, env=self.variables)

    def serve(self, *words):
        with open(self.folder / "servers.log", "ab") as log:
            self.servers.append(subprocess.Popen([*self.enter(), *map(str, words)], stdout=log,
                                                 stderr=log, env=self.variables))

    def end(self):
        self.init.kill()
        self.init.communicate()
        for server in self.servers:
            server.wait()


@pytest.fixture(scope="module")
def machine():
    with tempfile.TemporaryDirectory() as folder:
        made = Machine(pathlib.Path(folder))
        try:
            if not made.is_ready:
                pytest.skip("no namespaces here")
            yield made
        finally:
            made.end()


def from_conda(*arguments):
    return conda.program(*arguments) or pytest.skip("needs micromamba")


@pytest.fixture(scope="module")
def coredns_program():
    return from_conda("coredns", "1.8.4")


def documented(name):
    """Returns the commands of an example in the manual, each with the output shown below it."""
    block = example(name, "console")
    examples = re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:[^$].*\n)*)", block, re.MULTILINE)
    assert examples, name
    return examples


def run_documented(machine, name):
    """Runs the example's commands in one shell. In the output shown, "..." stands for anything."""
    examples = documented(name)
    script = "set -e\n" + "".join(f"{command}\necho @@\n" for command, _ in examples)
    outputs = machine.do("bash", "-c", script).split("@@\n")
    for (command, shown), output in zip(examples, outputs):
        parts = [r"\s+".join(map(re.escape, part.split())) for part in shown.split("...")]
        pattern = ".*".join(parts)
        assert not shown or re.fullmatch(pattern, output.strip(), re.DOTALL), f"{command}\n{output}"


# --- The image and Compose ---


@pytest.fixture(scope="module")
def podman(machine):
    """Builds the image. Returns a function that runs podman."""
    if not (BUILD / "static/aurora-node").exists():
        pytest.skip("made by `make static`")
    if not shutil.which("podman") or not os.path.exists("/usr/lib/podman/aardvark-dns"):
        pytest.skip("needs podman, runc, netavark and aardvark-dns")
    for variable, text in (("CONTAINERS_CONF", CONTAINERS_CONF),
                           ("CONTAINERS_STORAGE_CONF", STORAGE_CONF)):
        machine.variables[variable] = str(machine.folder / variable)
        (machine.folder / variable).write_text(text)
    machine.do("install", "-D", "/dev/stdin", "/run/helpers/netavark", input=NETAVARK_WRAPPER)
    (machine.folder / "bin/docker").symlink_to(shutil.which("podman"))
    stage = machine.folder / "stage"
    run(ROOT / "packaging/image", BUILD, stage / "image")
    machine.do("podman", "build", "--format", "docker", "--layers=false", "--pull-never",
               "--build-context", f"build={stage}", "-t", IMAGE, "-f", "Containerfile", stage)
    yield lambda *words, **options: machine.do("podman", *words, **options)
    machine.do("podman", "rm", "--all", "--force", "--time", "0")


@pytest.fixture(scope="module")
def compose(machine, podman):
    """Makes `docker compose` work, with podman as its engine. Returns a function that runs it."""
    docker = machine.folder / "bin/docker"
    program = from_conda("docker-compose", "5.5.1")
    docker.unlink()
    docker.write_text(f'#!/bin/sh\n[ "$1" = compose ] && shift && exec {program} "$@"\n'
                      'exec podman "$@"\n')
    docker.chmod(0o755)
    machine.variables["DOCKER_HOST"] = "unix:///run/engine.sock"
    machine.serve("podman", "system", "service", "--time", "0", machine.variables["DOCKER_HOST"])
    wait_until(lambda: machine.attempt("test", "-S", "/run/engine.sock").returncode == 0, 30, "API")
    return lambda *words: machine.do("docker", "compose", *words)


def test_the_image_is_small_and_unprivileged_and_declares_all_ports(podman):
    (image,) = json.loads(podman("image", "inspect", IMAGE))
    assert image["Size"] < 32_000_000 and image["Config"]["User"] == "997:997"
    assert set(image["Config"]["ExposedPorts"]) == {
        "4747/udp", "4747/tcp", "4748/udp", "4780/tcp", "4753/udp", "4753/tcp", "3478/udp"}


def test_the_debian_image_has_a_shell_and_keeps_its_default_port(machine, podman):
    """This machine's shell and its libraries stand in for the base image."""
    base, stage = machine.folder / "base", machine.folder / "stage"
    for path in ("/bin/sh", *re.findall(r"/\S+", run("ldd", "/bin/sh"))):
        run("install", "-D", path, f"{base}{path}")
    run("install", "-D", ROOT / "tools/aurora-wake", stage / "source/tools/aurora-wake")
    run("tar", "-C", base, "-cf", f"{base}.tar", ".")
    podman("import", f"{base}.tar", "docker.io/library/debian:bookworm-slim")
    podman("build", "--layers=false", "--pull-never", "--network", "host", "--target", "debian",
           "--build-context", f"build={stage}", "-t", f"{IMAGE}:debian",
           "-f", "Containerfile", stage)
    error = podman("run", "--rm", "--network", "none", f"{IMAGE}:debian", status=2)
    assert "--access write" in error
    podman("run", "-d", "--name", "shell", "--network", "none", f"{IMAGE}:debian",
           "--http", "127.0.0.1:8080", "--access", "open")
    for port in (4780, 8080):
        podman("exec", "shell", "sh", "-c", f"aurora --node :{port} status --wait")
    podman("rm", "--force", "--time", "0", "shell")


def test_the_image_starts_only_with_access_settings(podman):
    error = podman("run", "--rm", "--network", "none", IMAGE, status=2)
    assert "    AURORA_KEY_FILE=/var/lib/aurora/cluster.key\n    AURORA_ACCESS=write\n" in error


def test_the_health_check_fails_until_the_node_has_joined(podman):
    podman("run", "-d", "--name", "waiting", "--network", "none", "-e", "AURORA_SEED=nowhere",
           "-e", "AURORA_JOIN_WAIT=10m", "-e", "AURORA_ACCESS=open", IMAGE)
    wait_until(lambda: "starting" in podman("exec", "waiting", "aurora", "status"), 30, "it runs")
    podman("healthcheck", "run", "waiting", status=1)
    podman("rm", "--force", "--time", "0", "waiting")


def build_example_service(machine, podman):
    """Builds compose.yaml's `web`. This machine's BusyBox stands in for the base image."""
    web = yaml.safe_load((ROOT / "compose.yaml").read_text())["services"]["web"]
    base, busybox = machine.folder / "busybox", shutil.which("busybox")
    for path in (busybox, *re.findall(r"/\S+", ended("ldd", busybox).stdout)):
        run("install", "-D", path, f"{base}{path}")
    run("install", "-d", "-m", "1777", base / "tmp", base / "sbin")
    for name in run(busybox, "--list").split():
        (base / "sbin" / name).symlink_to(busybox)
    run("tar", "-C", base, "-cf", f"{base}.tar", ".")
    podman("import", "--change", f"ENV PATH={PATH}", f"{base}.tar", "docker.io/library/busybox")
    podman("build", "--layers=false", "--pull-never", "-t", web["image"], ROOT / web["build"])


def test_compose_starts_protected_nodes_that_survive_being_recreated(machine, podman, compose):
    def request(port, path, *more):
        return machine.attempt("curl", "-sm5", f"http://127.0.0.1:{port}{path}", *more).stdout

    def ids_at(port):
        members = json.loads(request(port, "/v1/members") or "{}").get("members", [])
        return {member["id"]: member["state"] for member in members}

    def wait_for_three():
        wait_until(lambda: all(list(ids_at(port).values()) == ["alive"] * 3
                               for port in (4780, 4781, 4782)), 60, "three nodes see each other")
        return ids_at(4780)

    assert json.loads(compose("config", "--format", "json"))["name"] == "aurora"
    run_documented(machine, "compose-up")
    before = wait_for_three()
    run_documented(machine, "compose-usage")
    refused = request(4780, "/register", "-d", '{"peer_id":"x","port":1}', "-w", "%{http_code}")
    assert refused.endswith("401")
    for name in ("aurora-node-1-1", "aurora-node-2-1", "aurora-node-3-1"):
        podman("healthcheck", "run", name)
    assert not re.search("keys.exposed|config.warning", compose("logs"))
    compose("down")
    compose("up", "-d")
    assert wait_for_three() == before, "the same identities, and the same key"

    def web_count():
        return json.loads(request(4781, "/discover?archetype=web&health=healthy"))["count"]

    build_example_service(machine, podman)
    run_documented(machine, "compose-web")
    wait_until(lambda: web_count() == 2, 60, "both instances of the example are healthy")
    podman("kill", "aurora-web-1")
    wait_until(lambda: web_count() == 1, 10, "the killed instance is removed")
    podman("kill", "--signal", "TERM", "aurora-web-2")
    wait_until(lambda: web_count() == 0, 10, "the stopping instance is removed")
    podman("rm", "--force", "--time", "0", "aurora-web-1", "aurora-web-2")
    compose("down", "--volumes", "--timeout", "0")


def test_containers_in_compose_resolve_services_through_the_last_node(machine, podman, compose,
                                                                      coredns_program):
    """The program from conda-forge stands in for the CoreDNS image."""
    overlay = yaml.safe_load((ROOT / "deploy/compose/dns.yaml").read_text())["services"]["dns"]
    archive = machine.folder / "coredns.tar"
    run("tar", "-C", coredns_program.parent, "-cf", archive, "coredns")
    podman("import", "--change", 'ENTRYPOINT ["/coredns"]', archive, overlay["image"])
    compose("-f", "compose.yaml", "-f", "deploy/compose/dns.yaml", "up", "-d")
    resolver = overlay["networks"]["default"]["ipv4_address"]

    def resolve(name):
        return machine.attempt("dig", "+short", "+tries=1", f"@{resolver}", name).stdout.split()

    try:
        last = ("exec", "aurora-node-3-1", "aurora")
        podman(*last, "status", "--wait")
        (address,), _ = wait_until(lambda: resolve("node-3.node.aurora"), 30, "CoreDNS forwards")
        podman(*last, "register", "web-1", "--archetype", "web", "--address", address,
               "--port", "4780")
        podman("stop", "--time", "0", "aurora-node-1-1", "aurora-node-2-1")
        wait_until(lambda: resolve("web.aurora") == [address], 30, "CoreDNS uses the last node")
        peers = ("run", "--rm", "--network", "aurora_default", "--dns", resolver,
                 "--entrypoint", "aurora", IMAGE, "peers", "--node")
        assert "web-1" in podman(*peers, "http://web.aurora:4780")
        # The alias is answered by Podman's own resolver, which drops queries while it reloads for
        # a new container (aardvark-dns issue 389).
        by_alias = ("podman", *peers, "http://aurora:4780")
        wait_until(lambda: "web-1" in machine.attempt(*by_alias).stdout, 60, "the alias resolves")
    finally:
        compose("down", "--volumes", "--remove-orphans", "--timeout", "0")


def test_the_documented_single_container_starts_protected(machine, podman):
    run_documented(machine, "container-per-host")
    podman("rm", "--force", "--time", "0", "aurora")


def test_services_on_a_bridge_are_reached_from_another_host(machine, podman):
    cli, other = BUILD / "aurora", ["ip", "netns", "exec", "other"]
    machine.do("sh", "-ec", f"""
        ip netns add other; ip link add lan up type veth peer name lan netns other
        ip address add 10.0.0.1/24 dev lan; ip -n other address add 10.0.0.2/24 dev lan
        ip -n other link set lan up; ip -n other link set lo up; {cli} key new --file /run/keys""")
    for number, prefix in (1, []), (2, other):
        machine.serve(*prefix, BUILD / "aurora-node", f"--name=h{number}", f"--data=/run/h{number}",
                      f"--bind=10.0.0.{number}", f"--http=10.0.0.{number}", "--seed=10.0.0.1",
                      "--key-file=/run/keys", "--access=write", "--trust-proxy=none")
    if machine.attempt("podman", "image", "exists", "localhost/aurora-web").returncode != 0:
        build_example_service(machine, podman)

    def healthy(query="discover?"):
        peers = json.loads(machine.do("curl", "-s", f"10.0.0.2:4780/{query}health=healthy"))
        return {f"{peer['address']}:{peer['port']}" for peer in peers["peers"]}

    try:
        machine.do(cli, "--node=10.0.0.2", "status", "--wait")
        token = machine.do(cli, "--data=/run/h1", "token", "new", "--can=register:web")
        machine.variables["AURORA_API_KEY"] = machine.variables["token"] = token.strip()
        run_documented(machine, "bridge-services")
        wait_until(lambda: healthy() == {"10.0.0.1:18080", "10.0.0.1:18081"}, 30, "both pass")
        names = {machine.do(*other, "curl", "-fs", f"{at}/etc/hostname") for at in healthy()}
        assert len(names) == 2
        assert "warning" not in machine.attempt("podman", "logs", "web-18080").stderr
        for name, options in [("address", "--port=80"),
                              ("check-port", "--address=10.0.0.1:81 --check=tcp --check-port=80")]:
            podman("run", "-d", f"--name={name}", "-e", "AURORA_API_KEY", "localhost/aurora-web",
                   "aurora", "--node=10.0.0.1", "run", "--archetype=web", *options.split(),
                   "httpd", "-f")
            wait_until(lambda: f"--{name}" in machine.attempt("podman", "logs", name).stderr, 30,
                       "the warning names the fix")
        for state, count in ("on", 4), ("off", 0):
            machine.do(cli, "--data=/run/h1", "maintenance", "--machine", state)
            wait_until(lambda: machine.do("curl", "-s", "10.0.0.2:4780/v1/peers")
                       .count('"maintenance":true') == count, 30, "all containers follow")
        machine.do(cli, "--data=/run/h1", "leave")
        wait_until(lambda: healthy("v1/peers?home=h2&") >= {"10.0.0.1:18080", "10.0.0.1:18081"}, 30,
                   "the other node checks both published ports")
    finally:
        machine.variables.pop("AURORA_API_KEY", None)
        podman("rm", "--all", "--force", "--time", "0")
        for number in 1, 2:
            machine.attempt(cli, f"--data=/run/h{number}", "leave")
        machine.do("ip", "link", "delete", "lan")


# --- Kubernetes ---


def manifest_of(kind):
    documents = yaml.safe_load_all((ROOT / "deploy/kubernetes/aurora.yaml").read_text())
    return next(document for document in documents if document and document["kind"] == kind)


@pytest.fixture
def coredns(coredns_program, own_network, tmp_path):  # noqa: F811
    """Returns a function that starts CoreDNS with the page's stub domain, and returns its port."""
    started = []

    def start(service_address):
        port = free_port()
        block = example("kubernetes-stub-domain")
        text = block.replace(":53", f":{port}").replace("10.96.0.47", service_address)
        (tmp_path / "Corefile").write_text(text)
        started.append(subprocess.Popen([coredns_program], cwd=tmp_path))
        return port

    yield start
    for process in started:
        process.kill()
        process.wait()


def test_the_last_pod_stays_ready_and_resolves_names_through_coredns(coredns, cluster):
    (container,) = manifest_of("StatefulSet")["spec"]["template"]["spec"]["containers"]
    probe = container["readinessProbe"]["httpGet"]["path"]
    address = f"127.0.0.1:{free_port()}"
    cluster.options = ["--probe-interval", "0.2"]
    last = cluster.add("n0", ["--dns", address])
    others = [cluster.add("n1"), cluster.add("n2")]
    cluster.wait_all_alive()
    port = coredns(address)
    others[0].register("web-1", ["web"], address="192.0.2.1")
    wait_until(lambda: "web-1" in last.peers(), 10, "the peer is replicated")
    for node in others:
        node.kill()
    wait_until(lambda: last.get("/ready").json().get("reason") == "cut-off", 30, "it is cut off")

    assert last.get(probe).status_code == 200
    assert last.register("web-2", ["web"], address="192.0.2.2").status_code == 200
    assert last.heartbeat("web-1").status_code == 200
    for transport in ("+notcp", "+tcp"):
        dig = ("dig", "+short", transport, "@127.0.0.1", "-p", port, "web.aurora")
        wait_until(lambda: sorted(ended(*dig).stdout.split()) == ["192.0.2.1", "192.0.2.2"], 10,
                   "CoreDNS returns both peers")

    def has_recovered():
        assert last.get(probe).status_code == 200, "also while the other pods return"
        return last.get("/ready").ok

    for node in others:
        node.start([last], wait=False)
    wait_until(has_recovered, 30, "it has caught up")


def test_the_pod_works_with_its_variables_probes_and_stop_signal(machine, podman):
    """No kubelet runs here, so podman runs the container as the manifest describes it."""
    (container,) = manifest_of("StatefulSet")["spec"]["template"]["spec"]["containers"]
    secret = machine.folder / "secret"
    secret.mkdir(mode=0o755)
    run(BUILD / "static/aurora", "key", "new", "--file", secret / "cluster.key")
    os.chown(secret / "cluster.key", 0, 997)
    os.chmod(secret / "cluster.key", 0o440)
    variables = {entry["name"]: entry["value"] for entry in container["env"]}
    variables |= {"AURORA_PORT": "tcp://10.0.0.1:4780", "AURORA_SERVICE_HOST": "10.0.0.1"}
    podman("run", "-d", "--name", "pod", "--read-only", "--cap-drop", "ALL", "--dns", "none",
           "-p", "127.0.0.1:4790:4780", "-v", f"{secret}:/var/lib/aurora-keys:ro",
           *(f"--env={name}={value}" for name, value in variables.items()), IMAGE)

    def probe(name):
        url = "http://127.0.0.1:4790" + container[name]["httpGet"]["path"]
        return machine.attempt("curl", "-so/dev/null", "-m", "5", "-w", "%{http_code}", url).stdout

    wait_until(lambda: probe("livenessProbe") == "200", 30, "it is alive")
    assert probe("readinessProbe") == "503", "its seed does not resolve"
    podman("kill", "--signal", "TERM", "pod")
    assert podman("wait", "pod").strip() == "0"
    log = machine.attempt("podman", "logs", "pod").stderr
    assert " stopped: " in log and not re.search("keys.exposed|config.warning|[.]open", log)


@pytest.fixture(scope="module")
def kubectl(machine):
    """Starts a real API server. Returns a function that runs kubectl against it."""
    folder = machine.folder
    (folder / "bin/kubectl").symlink_to(from_conda("kubectl", "1.34.3", "kubernetes-client"))
    (folder / "tokens").write_text("secret,admin,1,system:masters\n")
    run("openssl", "genrsa", "-out", folder / "accounts.key", "2048")
    machine.serve(from_conda("etcd", "3.4.16"), "--data-dir", "/run/etcd")
    machine.serve(from_conda("kube-apiserver", "1.34.3", "kubernetes-server"),
                  "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=/run/kube",
                  "--bind-address=127.0.0.1", "--advertise-address=192.0.2.1",
                  "--service-cluster-ip-range=10.96.0.0/24", f"--token-auth-file={folder}/tokens",
                  f"--service-account-key-file={folder}/accounts.key",
                  f"--service-account-signing-key-file={folder}/accounts.key",
                  "--service-account-issuer=https://127.0.0.1")
    for setting in ("set-cluster test --server=https://127.0.0.1:6443 --insecure-skip-tls-verify",
                    "set-credentials admin --token=secret",
                    "set-context test --cluster=test --user=admin", "use-context test"):
        machine.do("kubectl", "config", *setting.split())
    wait_until(lambda: machine.attempt("kubectl", "get", "namespace", "default").returncode == 0,
               120, "the API server is ready")
    return lambda *words, **options: machine.do("kubectl", *words, **options)


@pytest.mark.release_check("runs the Kubernetes control plane")
def test_an_api_server_accepts_the_manifests_under_the_restricted_policy(machine, kubectl):
    kubectl("label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted")
    run_documented(machine, "kubernetes-apply")
    key = kubectl("get", "secret", "aurora-key", "-o", "jsonpath={.data.cluster\\.key}")
    run(BUILD / "aurora-node", "--check", "--key-file", "/dev/stdin",
        input=run("base64", "-d", input=key))
    machine.do("deploy/kubernetes/apply", "example.net/aurora:2", "--warnings-as-errors")
    assert kubectl("get", "secret", "aurora-key", "-o", "jsonpath={.data.cluster\\.key}") == key
    pod = json.loads(kubectl("get", "statefulset", "aurora", "-o", "json"))["spec"]["template"]
    assert pod["spec"]["containers"][0]["image"] == "example.net/aurora:2"
    mistyped = (ROOT / "deploy/kubernetes/aurora.yaml").read_text().replace("fsGroup:", "fsgroup:")
    assert "unknown field" in kubectl("apply", "-f", "-", input=mistyped, status=1)


@pytest.mark.release_check("runs the Kubernetes control plane")
def test_the_scheduler_spreads_pods_over_hosts_and_zones(machine, kubectl):
    """The hosts are Node objects without a kubelet. Each case has its own hosts and namespace."""
    template = manifest_of("StatefulSet")["spec"]["template"]
    template["spec"]["volumes"].append({"name": "data", "emptyDir": {}})
    programs = from_conda("kube-apiserver", "1.34.3", "kubernetes-server").parent
    machine.serve(programs / "kube-scheduler", f"--kubeconfig={machine.folder}/.kube/config",
                  "--leader-elect=false", "--secure-port=0")

    def host(name, cpu="1", zone=None, taints=()):
        zones = {"topology.kubernetes.io/zone": zone} if zone else {}
        return {"kind": "Node", "spec": {"taints": taints},
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, **zones}},
                "status": {"allocatable": {"cpu": cpu, "memory": "1Gi", "pods": "9"}}}

    def create(*items):
        listed = [{"apiVersion": "v1", **item} for item in items]
        kubectl("create", "--validate=false", "-f", "-",
                input=json.dumps({"apiVersion": "v1", "kind": "List", "items": listed}))

    def placement(case, *hosts):
        """Returns the hosts of the three pods, with "" for a pod that stays pending."""
        for each in hosts:
            each["metadata"]["labels"]["case"] = case
        create(*hosts, {"kind": "Namespace", "metadata": {"name": case}},
               {"kind": "ServiceAccount", "metadata": {"name": "default", "namespace": case}})
        kubectl("taint", "nodes", "-l", f"case={case}", "node.kubernetes.io/not-ready-")
        create(*({"kind": "Pod", "spec": {**template["spec"], "nodeSelector": {"case": case}},
                  "metadata": {**template["metadata"], "name": f"aurora-{i}", "namespace": case}}
                 for i in range(3)))

        def decided():
            pods = json.loads(kubectl("get", "pods", "-n", case, "-o", "json"))["items"]
            return all(pod["status"].get("conditions") for pod in pods) and pods

        pods, _ = wait_until(decided, 60, "the scheduler has seen every pod")
        return sorted(pod["spec"].get("nodeName", "") for pod in pods)

    assert placement("full", host("a"), host("b"), host("c", cpu="1m")) == ["", "a", "b"]
    tainted = host("control", taints=[{"key": "control-plane", "effect": "NoSchedule"}])
    assert placement("small", host("worker"), tainted) == ["worker"] * 3
    large = [host(f"x{i}", cpu="64", zone="x") for i in range(3)]
    small = [host(zone, cpu="100m", zone=zone) for zone in "yz"]
    assert placement("zones", *large, *small)[1:] == ["y", "z"]
