# SPDX-License-Identifier: Apache-2.0
"""The programs of `make static` work where no other file is, and on another distribution."""

import os
import shutil

import pytest

import conda
from certificates import Authority
from harness import BUILD, run
from own_network import own_network  # noqa: F401  (a fixture)

# Where `make static` and `make static-arm64` put the programs, and the emulator to run them with.
STATIC = {
    "own": (BUILD / "static", None),
    "almalinux": (BUILD / "static", None),
    "arm64": (BUILD.with_name(f"{BUILD.name}-arm64") / "static", "qemu-aarch64-static"),
}

pytestmark = [
    pytest.mark.extended("needs root and `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root may chroot"),
]


class Root:
    """A root directory with only the programs. `begin` is the prefix for commands run in it."""

    def __init__(self, folder, static, emulator):
        self.folder = folder
        self.begin = ["chroot", folder]
        shutil.copytree(static, folder, dirs_exist_ok=True)
        if emulator:
            shutil.copy(emulator, folder / "emulator")
            self.begin += ["/emulator"]
        (folder / "etc").mkdir(exist_ok=True)
        # Link the folder's own absolute path to "/", so that paths into it still work after chroot.
        inside = folder / str(folder)[1:]
        inside.parent.mkdir(parents=True)
        inside.symlink_to("/")


@pytest.fixture(name="root", params=STATIC)
def root_with_programs(request, tmp_path):
    static, emulator = STATIC[request.param]
    if not static.exists():
        pytest.skip("made by `make static` or `make static-arm64`")
    if emulator and not shutil.which(emulator):
        pytest.skip("needs Debian's qemu-user-static")
    if request.param == "almalinux":
        system = conda.almalinux()
        if system is None:
            pytest.skip("needs micromamba")
        for name in ("etc", "lib64"):
            shutil.copytree(system / name, tmp_path / name, symlinks=True)
    return Root(tmp_path, static, emulator and shutil.which(emulator))


# Where each distribution keeps the certificates of trusted authorities.
AUTHORITIES = {
    "Debian, Alpine": "etc/ssl/certs/ca-certificates.crt",
    "Fedora": "etc/pki/tls/certs/ca-bundle.crt",
    "openSUSE": "etc/ssl/ca-bundle.pem",
}


# `root` comes first, because it may have to download packages.
def test_programs_find_hosts_by_name_and_speak_tls(root, own_network, cluster):  # noqa: F811
    authority = Authority(root.folder / "authority")
    chain, key = authority.sign("node", "IP:127.0.0.1,DNS:a.node.aurora")
    (root.folder / "etc" / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    (root.folder / "etc" / "hosts").write_text("127.0.0.1 first\n")
    # The machine may be configured to use NSS modules, which a static program cannot load.
    modules = root.folder / "etc" / "nsswitch.conf"
    if not modules.exists():
        modules.write_text("hosts: other [UNAVAIL=return] dns\n")

    cluster.program = "/aurora-node"
    cluster.options = ["--tls-cert", chain, "--tls-key", key]
    named = ["--http", "127.0.0.1:443", "--http-url", "https://a.node.aurora"]
    first = cluster.add("a", ["--dns", "127.0.0.1:53", *named], prefix=root.begin)
    port = first.gossip.rpartition(":")[2]
    cluster.add("b", seeds=[f"first:{port}"], prefix=root.begin)
    cluster.add("c", seeds=[f"a.node.aurora:{port}"], prefix=root.begin)
    for node in cluster.nodes:
        node.session.trust_env = False
        node.session.verify = str(authority.file)
    cluster.wait_all_alive()

    ask = [*root.begin, "/aurora", "members", "--node", "https://a.node.aurora"]
    plain = {"PATH": os.environ["PATH"]}  # no SSL_CERT_FILE, so the usual files are searched
    assert "certificate" in run(*ask, status=2, env=plain)
    for place in AUTHORITIES.values():
        file = root.folder / place
        file.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(authority.file, file)
        assert run(*ask, env=plain).count("alive") == 3, place
        file.unlink()


def test_the_simulator_gives_the_same_results(root):
    words = ["run", "idle", "--csv", "-"]
    assert run(*root.begin, "/aurora-sim", *words) == run(BUILD / "aurora-sim", *words)
