# SPDX-License-Identifier: Apache-2.0
"""The files of --tls-cert and --tls-key as people and their tools write, save, copy and renew them.
Either they work, or the node says which file is wrong and why, and keeps the old certificate."""

from __future__ import annotations

import os
import pathlib
import re
import shutil
import ssl
from typing import Callable

import pytest

from certificates import RSA, Authority
from harness import NODE, Cluster, Node, ended, run, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


class Files:
    """A server certificate, its key, and the chain above it: an intermediate and a root
    authority."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.root = Authority(folder / "root")
        self.between = Authority(folder / "between", self.root)
        own, key = map(pathlib.Path, self.between.sign("own", kind=RSA))
        self.own, self.above = own.read_text(), self.between.file.read_text()
        self.chain, self.key, self.key_file = self.own + self.above, key.read_text(), key

    def openssl(self, *words: object) -> str:
        return run("openssl", *words)


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Files:
    return Files(tmp_path_factory.mktemp("files"))


def check(chain: object, key: object) -> tuple[int, str]:
    """Returns the exit status of `aurora-node --check` and its errors."""
    done = ended(NODE, "--check", "--tls-cert", chain, "--tls-key", key)
    return done.returncode, done.stderr


# --- Certificate files saved by different tools ---

SAVED: dict[str, Callable[[str], bytes]] = {
    "as it was made": str.encode,
    "by an editor on Windows": lambda text: b"\xef\xbb\xbf" + text.replace("\n", "\r\n").encode(),
    "out of a YAML file": lambda text: re.sub("^", "  ", text, flags=re.M).encode(),
    "with line ends that were converted twice": lambda text: text.replace("\n", "\r\r\n").encode(),
    "with words before it": lambda text: f"Bag Attributes\n  Name: Büro\n\n{text}".encode(),
}


@pytest.mark.parametrize("way", SAVED)
def test_both_files_are_understood_however_they_were_saved(
    files: Files, tmp_path: pathlib.Path, way: str
) -> None:
    chain, key = tmp_path / "chain", tmp_path / "key"
    chain.write_bytes(SAVED[way](files.chain))
    key.write_bytes(SAVED[way](files.key))
    assert check(chain, key) == (0, "")


def test_one_file_may_hold_both(files: Files, tmp_path: pathlib.Path) -> None:
    both = tmp_path / "both.pem"
    for text in (files.key + files.chain, files.chain + files.key):
        both.write_text(text)
        assert check(both, both) == (0, "")


def test_a_key_may_stand_behind_the_parameters_of_its_curve(tmp_path: pathlib.Path) -> None:
    key, chain = tmp_path / "key", tmp_path / "chain"
    run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-out", key)
    run("openssl", "req", "-x509", "-key", key, "-subj", "/CN=x", "-out", chain)
    assert "EC PARAMETERS" in key.read_text()
    assert check(chain, key) == (0, "")


def test_a_key_may_come_through_a_pipe(files: Files, tmp_path: pathlib.Path) -> None:
    chain = tmp_path / "chain"
    chain.write_text(files.chain)
    script = f'"$0" --check --tls-cert {chain} --tls-key <(cat {files.key_file})'
    assert "is valid" in run("bash", "-c", script, NODE)


def order_at(node: Node) -> list[str]:
    """Returns the subjects of the certificates that the server sends, in order."""
    done = ended("openssl", "s_client", "-connect", node.http, "-showcerts", input="")
    return re.findall(r"^ *\d s:CN ?= ?(\w+)", done.stdout, re.M)


def test_clients_get_the_chain_in_its_order(
    cluster: Cluster, files: Files, tmp_path: pathlib.Path
) -> None:
    chain = tmp_path / "chain"
    chain.write_text(files.root.file.read_text() + files.above + files.own)
    node = cluster.add("n0", ["--tls-cert", str(chain), "--tls-key", str(files.key_file)])
    assert order_at(node) == ["own", "between", "authority"]


# --- Unusable certificate files ---


def locked(files: Files, *more: str) -> str:
    return files.openssl("rsa", "-in", files.key_file, "-aes128", "-passout", "pass:x", *more)


WRONG: dict[str, tuple[Callable[[Files], str], str]] = {
    "empty": (lambda files: "\n", "is empty"),
    "half": (lambda files: files.key[:800], "damaged or truncated"),
    "damaged": (lambda files: files.key.replace("\n", "\n!", 9), "damaged or truncated"),
    "one line": (lambda files: files.key.replace("\n", " "), "a single line"),
    "no key": (lambda files: files.chain, "contains no PEM key"),
    "locked": (locked, "password-protected"),
    "locked as of old": (lambda files: locked(files, "-traditional"), "password-protected"),
    "of another": (lambda files: files.openssl("genpkey", "-algorithm", "ed25519"),
                   "does not match the certificate in .*chain"),
}


@pytest.mark.parametrize("name", WRONG)
def test_a_key_that_will_not_do_is_named_with_the_cause(
    files: Files, tmp_path: pathlib.Path, name: str
) -> None:
    make, cause = WRONG[name]
    chain, key = tmp_path / "chain", tmp_path / "key"
    chain.write_text(files.chain)
    key.write_text(make(files))
    status, said = check(chain, key)
    assert status == 1 and re.search(f"--tls-key: {key}: .*{cause}", said), said


def test_nobody_is_asked_for_a_password_at_the_terminal(
    files: Files, tmp_path: pathlib.Path
) -> None:
    key = tmp_path / "key"
    key.write_text(locked(files))
    command = f"{NODE} --check --tls-cert {files.between.file} --tls-key {key}"
    done = ended("script", "--quiet", "--return", "--command", command, "/dev/null", input="x\n")
    assert "password-protected" in done.stdout and "pass phrase" not in done.stdout


def test_a_file_that_is_none_is_named_with_the_cause(files: Files, tmp_path: pathlib.Path) -> None:
    der, half, pipe = tmp_path / "der", tmp_path / "half", tmp_path / "pipe"
    files.openssl("x509", "-in", files.between.file, "-outform", "der", "-out", der)
    half.write_text(files.chain[:-200])
    os.mkfifo(pipe)
    for path, cause in (
        (tmp_path / "missing", "No such file"),
        (tmp_path, "Is a directory"),
        (files.key_file, "contains no PEM certificate"),
        (der, "is not in PEM"),
        (half, "damaged or truncated"),
        (pipe, "no process is writing to this pipe"),
        ("/dev/zero", "too large"),
    ):
        status, said = check(path, files.key_file)
        assert status == 1 and re.search(f"--tls-cert: {path}: .*{cause}", said), said


# --- Renewing a certificate ---


class Served:
    """A node whose certificate files tests replace."""

    def __init__(self, cluster: Cluster, folder: pathlib.Path) -> None:
        folder.mkdir()
        self.authority = Authority(folder / "authority")
        self.chain, self.key = folder / "chain.pem", folder / "key.pem"
        for made, place in zip(self.authority.sign("first"), (self.chain, self.key)):
            shutil.copy(made, place)
        words = ["--tls-cert", str(self.chain), "--tls-key", str(self.key)]
        self.node = cluster.add("n0", words)

    def name(self) -> str:
        """Returns the subject of the certificate that the server sends."""
        host, port = self.node.http.rsplit(":", 1)
        text = ssl.get_server_certificate((host, int(port)))
        return run("openssl", "x509", "-noout", "-subject", input=text).split("=")[-1].strip()

    def refuses(self, cause: str) -> None:
        """Waits until the node has refused the new files for this reason. It must still use the
        first certificate."""
        said = re.compile(f"certificate.unusable.*{cause}")
        wait_until(lambda: said.search(self.node.log()), 10, cause)
        assert self.name() == "first"

    def takes(self, name: str) -> None:
        wait_until(lambda: self.name() == name, 10, f"{name} serves")


@pytest.fixture
def served(cluster: Cluster, tmp_path: pathlib.Path) -> Served:
    return Served(cluster, tmp_path / "served")


@pytest.mark.parametrize("is_key_first", [False, True])
def test_the_old_certificate_serves_until_both_files_of_another_kind_are_there(
    served: Served, is_key_first: bool
) -> None:
    chain, key = served.authority.sign("next", kind=RSA)
    steps = [(chain, served.chain), (key, served.key)]
    if is_key_first:
        steps.reverse()
    shutil.copy(*steps[0])
    served.refuses("does not match")
    shutil.copy(*steps[1])
    served.takes("next")


def test_nothing_that_stands_there_meanwhile_ends_or_stops_the_node(served: Served) -> None:
    chain, key = map(pathlib.Path, served.authority.sign("next"))
    locked_key = run("openssl", "pkey", "-in", key, "-aes128", "-passout", "pass:x")
    served.key.write_text(locked_key)
    served.refuses("password-protected")
    served.key.unlink()
    served.refuses("No such file")
    os.mkfifo(served.key)
    served.refuses("no process is writing")
    served.key.unlink()
    served.key.mkdir()
    served.refuses("Is a directory")
    served.key.rmdir()
    shutil.copy(key, served.key)
    served.chain.write_text(chain.read_text()[:300])
    served.refuses("truncated")
    chain.replace(served.chain)
    served.takes("next")


def test_links_may_change_to_other_files(served: Served) -> None:
    """Certbot renews by repointing the two symbolic links, one after the other. The node must
    notice that even if the new files have older time stamps."""
    chain, key = served.authority.sign("next")
    for path in (chain, key):
        os.utime(path, (1, 1))
    for path, place in ((chain, served.chain), (key, served.key)):
        place.unlink()
        place.symlink_to(path)
    served.takes("next")


def test_a_certificate_out_of_its_time_replaces_no_good_one(served: Served) -> None:
    for times, cause in ((-9.0, -1.0), "expired at"), ((1.0, 9.0), "is not valid before"):
        chain, key = served.authority.sign("other", begins=times[0], ends=times[1])
        shutil.copy(chain, served.chain)
        shutil.copy(key, served.key)
        served.refuses(cause)


def test_a_node_starts_with_a_certificate_that_has_ended_and_says_so(
    cluster: Cluster, tmp_path: pathlib.Path
) -> None:
    """An expired certificate must not keep a cluster from starting. The node logs the problem, and
    switches to a newer certificate as soon as there is one."""
    authority = Authority(tmp_path / "authority")
    chain, key = authority.sign("old", begins=-9, ends=-1)
    node = cluster.add("n0", ["--tls-cert", chain, "--tls-key", key])
    assert "certificate.out_of_time" in node.log()
    authority.sign("old")
    wait_until(lambda: "certificate.read" in node.log(), 10, "the new one")
