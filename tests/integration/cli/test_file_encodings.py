# SPDX-License-Identifier: Apache-2.0
"""Keys, certificates and tokens in files that Windows programs have saved."""

import pathlib

from certificates import Authority
from harness import AURORA, NODE, Cluster, aurora, ended, environment, secret_file


def resave(path: str | pathlib.Path, encoding: str) -> str:
    """Returns the path of a copy with CRLF and this encoding."""
    copy = pathlib.Path(f"{path}.{encoding}")
    copy.touch(mode=0o600)
    copy.write_text(pathlib.Path(path).read_text(), encoding=encoding, newline="\r\n")
    return str(copy)


def test_node_refuses_utf16_and_accepts_a_utf8_byte_order_mark(tmp_path: pathlib.Path) -> None:
    chain, key = Authority(tmp_path).sign("node")
    files = {"--tls-cert": chain, "--tls-key": key,
             "--key-file": secret_file(tmp_path / "keys", aurora("key", "new"))}  # fmt: skip
    for option, path in files.items():
        for encoding in ("utf-16", "utf-16-le", "utf-16-be", "utf-8-sig"):
            copy = resave(path, encoding)
            words = [f"{name}={value}" for name, value in {**files, option: copy}.items()]
            done = ended(NODE, "--check", *words, env=environment())
            if encoding == "utf-8-sig":
                assert done.returncode == 0, done.stderr
            else:
                assert done.returncode == 1 and f"{option}: {copy}" in done.stderr
                assert "UTF-16; save it as UTF-8" in done.stderr


def test_command_refuses_utf16_and_accepts_a_utf8_byte_order_mark(cluster: Cluster) -> None:
    authority = Authority(cluster.folder / "authority")
    chain, key = (resave(path, "utf-8-sig") for path in authority.sign("node"))
    node = cluster.add("n0", ["--tls-cert", chain, "--tls-key", key])
    remote = ["--node", f"https://{node.http}", "--ca-file"]
    assert "alive" in aurora("--data", str(node.data), "members")
    assert "alive" in aurora(*remote, resave(authority.file, "utf-8-sig"), "members")
    wrong = resave(authority.file, "utf-16")
    for words in ([*remote, wrong, "members"], [*remote, wrong, "listen"],
                  ["serve", "--http", f"https://{node.http}", "--server-ca-file", wrong]):
        done = ended(AURORA, *words, env=environment())
        assert done.returncode != 0 and wrong in done.stderr and "UTF-16" in done.stderr, words
