# SPDX-License-Identifier: Apache-2.0
"""Makes certificates for tests with openssl, in a temporary folder."""

from __future__ import annotations

import pathlib
import subprocess
import time

ECDSA = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")
RSA = ("rsa:2048",)
SIGNS = "keyUsage=critical,keyCertSign"  # Python 3.13 rejects authorities without it

# Configuration for `openssl ca`, the only command that can set both the start and the end of a
# certificate's validity.
SETTINGS = """[ca]
default_ca = here
[here]
database = {folder}/signed
new_certs_dir = {folder}
serial = {folder}/serial
unique_subject = no
default_md = sha256
policy = any
[any]
commonName = supplied
"""


def moment(days: float) -> str:
    """Formats the time this many days from now, as openssl expects it."""
    return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400))


class Authority:
    """A certificate authority. Its own certificate, `file`, is signed by itself or by the authority
    above it."""

    def __init__(self, folder: pathlib.Path, above: Authority | None = None) -> None:
        self.folder = folder
        folder.mkdir(exist_ok=True)
        self.file = folder / "authority.pem"
        self._key = folder / "authority.key"
        (folder / "signed").touch()
        (folder / "settings").write_text(SETTINGS.format(folder=folder))
        if above is None:
            self._run("req", "-x509", *self._new_key(self._key), "-days", "30",
                      "-subj", "/CN=authority", "-addext", SIGNS, "-out", self.file)
        else:
            self._request(self._key, "between")
            above.grant(folder / "authority.csr", self.file,
                        f"basicConstraints=critical,CA:true\n{SIGNS}")

    def _run(self, *words: object) -> None:
        subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)

    def _new_key(self, path: pathlib.Path, kind: tuple[str, ...] = ECDSA) -> list[str]:
        return ["-newkey", *kind, "-nodes", "-keyout", str(path)]

    def _request(self, key: pathlib.Path, name: str, kind: tuple[str, ...] = ECDSA) -> None:
        self._run("req", *self._new_key(key, kind), "-subj", f"/CN={name}",
                  "-out", key.with_suffix(".csr"))

    def grant(self, request: pathlib.Path, to: pathlib.Path, extension: str,
              begins: float = 0, ends: float = 30) -> None:
        """Signs a certificate request."""
        more = to.with_suffix(".ext")
        more.write_text(f"{extension}\n")
        self._run("ca", "-batch", "-notext", "-create_serial", "-config", self.folder / "settings",
                  "-cert", self.file, "-keyfile", self._key, "-in", request, "-extfile", more,
                  "-startdate", moment(begins), "-enddate", moment(ends), "-out", to)

    def sign(self, name: str, names: str = "IP:127.0.0.1", begins: float = 0, ends: float = 30,
             kind: tuple[str, ...] = ECDSA) -> tuple[str, str]:
        """Issues a certificate that is valid from `begins` to `ends`, in days from now. Returns the
        files of the certificate and of its key."""
        key, chain = self.folder / f"{name}.key", self.folder / f"{name}.pem"
        self._request(key, name, kind)
        self.grant(key.with_suffix(".csr"), chain, f"subjectAltName={names}", begins, ends)
        return str(chain), str(key)
