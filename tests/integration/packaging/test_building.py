# SPDX-License-Identifier: Apache-2.0
"""Tests the Makefile the way packagers use it: their flags, their folders, and `make install`."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

from harness import BUILD, ended, run
from markdown_links import assert_has_whole_manual

pytestmark = pytest.mark.extended("tests the packaging, and not the programs")

ROOT = pathlib.Path(__file__).resolve().parents[3]
OBJECT = "build/crypto/hex.o"


@pytest.fixture(name="tree")
def source_tree(tmp_path):
    """The sources, without git and debian/, in a folder whose name has a space and a quote."""
    folder = tmp_path / "Kai's projects"
    left_out = shutil.ignore_patterns(".*_cache", ".git", "build*", "debian", "tests",
                                      "node_modules")
    shutil.copytree(ROOT, folder, ignore=left_out)
    return folder


def make(tree, *words, **variables):
    """Runs make without the settings of the make that runs the tests."""
    plain = {"PATH": os.environ["PATH"], "INSTALL_PACKAGES": "no"}
    return run("make", "-C", tree, "V=1", *words, env={**plain, **variables})


def compiler_words(output):
    return next(line for line in output.splitlines() if " -c -o " in line).split()


def test_embedded_files_compile_in_any_folder(tree):
    make(tree, "build/node/pages_data.o", "build/addons/search/node/meaning.o")
    embedded = (tree / "build/addons/search/node/meaning.o").read_bytes()
    assert (ROOT / "NOTICE").read_bytes() in embedded
    assert str(tree).encode() not in embedded


def test_without_esbuild_the_build_stops_and_names_it(tree):
    for skipped in ([], ["-o", "packages"]):
        done = ended("make", "-C", tree, "INSTALL_PACKAGES=no", "ESBUILD=no-such-esbuild", *skipped,
                     "build/aurora.bundle.js", env={"PATH": os.environ["PATH"]})
        assert done.returncode != 0 and re.search("missing.*esbuild", done.stderr), done.stderr
        assert not (tree / "build/aurora.bundle.js").exists()


def test_install_finds_the_esbuild_of_the_build_with_another_path(tree, tmp_path):
    """sudo replaces PATH, which may have had an esbuild from npm."""
    own = tmp_path / "bin/esbuild"
    own.parent.mkdir()
    own.symlink_to(shutil.which("esbuild"))
    make(tree, "build/flags", PATH=f"{own.parent}:{os.environ['PATH']}")
    assert f"ESBUILD='{own}' .ci/packages install" in make(tree, "-n", "install")


def test_the_npm_package_loses_modules_that_have_moved(tree):
    stale = tree / "build/web/moved.js"
    stale.parent.mkdir(parents=True)
    stale.touch()
    make(tree, "web")
    assert (tree / "build/web/src/client.js").exists() and not stale.exists()


def test_embedded_files_link_with_link_time_optimization(tree):
    """One partition for each symbol separates the assembler's labels from the code that uses them,
    as may happen in any large program. .ci/distributions builds all of the programs."""
    objects = ["build/node/pages_data.o"]
    make(tree, *objects, "CFLAGS=-flto -fPIC")
    run("gcc", "-flto", "-flto-partition=max", "-shared", "-o", "embedded.so", *objects, cwd=tree)


@pytest.mark.parametrize("place", ["environment", "command line"])
def test_packagers_flags_are_added_to_ours(tree, place):
    flags = {"CC": "cc", "CFLAGS": "-O3 -Wp,-D_FORTIFY_SOURCE=3", "CPPFLAGS": "-DFROM='\"a b\"'",
             "LDFLAGS": "-Wl,-z,noexecstack", "LDLIBS": "-lrt", "WERROR": "1"}
    words = [f"{name}={value}" for name, value in flags.items()] if place != "environment" else []
    variables = {} if words else flags
    compiling = compiler_words(make(tree, OBJECT, *words, **variables))
    assert "cc" in compiling and "-std=c23" in compiling and "-DFROM='\"a" in compiling
    assert compiling.index("-O3") > compiling.index("-O2")
    planned = make(tree, "-n", "build/aurora-sim", *words, **variables)
    linking = next(line for line in planned.splitlines() if "-o build/aurora-sim" in line)
    assert {"cc", "-O3", "-Wl,-z,noexecstack", "-lsodium", "-lrt"} <= set(linking.split())


def test_warnings_are_errors_only_on_request(tree):
    assert "-Werror" not in compiler_words(make(tree, OBJECT))
    assert "-Werror" in compiler_words(make(tree, OBJECT, "WERROR=1"))


@pytest.mark.parametrize("words, variables, jobs", [
    (["-j1"], {}, 1), (["-j7"], {}, 7), ([], {"MAKEFLAGS": "-j1"}, 1),
    ([], {"MAKEFLAGS": "-j5"}, 5), ([], {}, len(os.sched_getaffinity(0))),
])
def test_the_callers_number_of_jobs_wins(words, variables, jobs):
    shown = make(ROOT, "--eval", 'show:;@echo "$$MAKEFLAGS"', "show", *words, **variables)
    assert (re.findall(r"-j(\d+)", shown) or ["1"]) == [str(jobs)]


def test_libraries_come_from_pkg_config_and_llhttp_is_preferred(tree, tmp_path):
    (tmp_path / "libllhttp.pc").write_text(
        "Name: llhttp\nDescription: -\nVersion: 9\nCflags: -I/opt/ll\nLibs: -L/opt/ll -lllhttp\n")
    words = ["-n", "build/aurora-node", f"PKG_CONFIG_PATH={tmp_path}"]
    llhttp = {"-DAURORA_LLHTTP", "-isystem/opt/ll", "-L/opt/ll", "-lllhttp"}
    found = set(make(tree, *words).split())
    assert llhttp <= found and "-lhttp_parser" not in found
    forced = set(make(tree, *words, "HTTP_PARSER=http_parser").split())
    assert "-lhttp_parser" in forced and not llhttp & forced


def test_install_keeps_the_settings_of_the_build(tree):
    make(tree, OBJECT, "CFLAGS=-O1 -DPRICE='\"$$5 #\"'")
    recorded = (tree / "build/flags").read_text()
    make(tree, "-o", "all", "-o", "man", "--eval", f"install: {OBJECT}", "install",
         "each_installed=", "UNITDIR=packaging/systemd", "DOCDIR=unused")
    assert "-O1" in recorded and (tree / "build/flags").read_text() == recorded


@pytest.mark.parametrize("prefix", ["/usr", "/opt/my tools"])
def test_uninstall_removes_what_install_installed(tree, tmp_path, prefix):
    (tree / "build").mkdir()
    programs = [file for file in BUILD.glob("aurora*") if file.is_file()]
    for file in programs:
        shutil.copy(file, tree / "build")
    stage = tmp_path / "staged files"
    words = [f"DESTDIR={stage}", f"PREFIX={prefix}", "--old-file=all",
             *(f"--old-file=build/{file.name}" for file in programs)]
    (tree / "tests").symlink_to(ROOT / "tests")  # the manual links to some of its files
    top = stage / prefix[1:]
    old_page = top / "share/doc/aurora/OPERATIONS.md"  # as earlier releases installed it
    old_page.parent.mkdir(parents=True)
    old_page.touch()
    make(tree, "install", *words)
    assert not old_page.exists()
    assert_has_whole_manual(top / "share/doc/aurora")
    for name in ("aurora", "aurora-node", "aurora-sim"):
        assert run(top / "bin" / name, "--version") == run(BUILD / name, "--version")
    for name in os.listdir(top / "bin"):
        assert (top / f"share/man/man1/{name}.1").read_text().startswith(f".TH {name.upper()} 1")
    assert (top / "share/doc/aurora/NOTICE").exists()
    assert (top / "lib/sysusers.d/aurora.conf").exists()
    unit = (top / "lib/systemd/system/aurora.service").read_text()
    paths = re.findall(r'(?:=-?"?|file://)(/[\w/ ]+/aurora(?:-node|/docs/README.md)?)["\s]', unit)
    assert len(paths) == 4 and all((stage / path[1:]).exists() for path in paths), paths
    assert str(stage) not in unit

    (top / "bin/other").touch()
    old_page.touch()
    make(tree, "uninstall", *words)
    assert [file for file in stage.rglob("*") if not file.is_dir()] == [top / "bin/other"]
    assert not list(stage.rglob("aurora*"))


def test_clean_deletes_the_chosen_build_directory_and_nothing_else(tree, tmp_path):
    for build in ("build", tmp_path / "out", tmp_path / "out-asan", "."):
        make(tree, f"BUILD={build}", f"{build}/flags")
    (tmp_path / "out-notes").mkdir()
    make(tree, "clean", f"BUILD={tmp_path}/out")
    assert [folder.name for folder in tmp_path.glob("out*")] == ["out-notes"]
    for wrong in (".", "docs"):
        assert "not deleting" in run("make", "-C", tree, "clean", f"BUILD={wrong}", status=2)
    assert (tree / "docs").exists() and (tree / "build").exists()
    make(tree, "clean")
    assert not (tree / "build").exists()


def test_a_tilde_in_the_prefix_is_the_home_directory(tree, tmp_path):
    program = tmp_path / ".local/bin/aurora"
    program.parent.mkdir(parents=True)
    program.touch()
    make(tree, "uninstall", "PREFIX=~/.local", f"HOME={tmp_path}")
    assert not program.exists()


@pytest.mark.skipif(not (BUILD / "static").exists(), reason="made by `make static`")
def test_static_programs_contain_the_notices_of_their_libraries():
    notice = (BUILD / "static/NOTICE").read_bytes()
    for text in (b"Apache License", b"WordNet", b"Daniel Stenberg", b"== glibc ", b"== openssl ",
                 b"GNU LESSER GENERAL PUBLIC LICENSE"):
        assert text in notice
    for name in ("aurora", "aurora-node", "aurora-sim"):
        assert notice in (BUILD / "static" / name).read_bytes()


@pytest.mark.skipif(not (BUILD / "static").exists(), reason="made by `make static`")
@pytest.mark.parametrize("option, status", [("--help", 0), ("--force", 1)])
def test_the_installer_does_not_take_an_option_for_an_invitation(tmp_path, option, status):
    installer = shutil.copy(BUILD / "static/install", tmp_path)
    done = ended(installer, option, stdin=subprocess.DEVNULL)
    assert done.returncode == status and "Usage" in done.stdout + done.stderr
    assert os.path.exists(installer)


@pytest.mark.skipif(not (BUILD / "static").exists(), reason="made by `make static`")
def test_the_installer_keeps_the_invitation_out_of_process_arguments(tmp_path):
    installer = shutil.copy(BUILD / "static/install", tmp_path)
    fakes = {"aurora-node": "", "systemctl": "", "id": "echo 0",
             "aurora": f'[ "$1" != help ] || exec {BUILD}/aurora "$@"\n'
                       f'cat /proc/$$/cmdline /proc/$PPID/cmdline >{tmp_path}/arguments\n'
                       f'cat >{tmp_path}/input'}
    for name, text in fakes.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    run("sh", installer, "127.0.0.1:1/secret", env={"PATH": f"{tmp_path}:/usr/bin:/bin",
                                                    "HOME": str(tmp_path)})
    assert (tmp_path / "input").read_text() == "127.0.0.1:1/secret\n"
    arguments = (tmp_path / "arguments").read_text()
    assert "accept" in arguments and "secret" not in arguments.replace(str(tmp_path), "")


@pytest.mark.parametrize("client", ["python", "rust", "web"])
def test_the_clients_copies_of_the_licence_are_unchanged(client):
    assert (ROOT / "clients" / client / "LICENSE").read_text() == (ROOT / "LICENSE").read_text()
