"""The settings of both clients."""

import codecs
import functools
import os
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

from ._calls import Calls
from ._connection import Connection
from ._runtime import Runtime

if TYPE_CHECKING:
    import ssl


class _Default(str):
    """Tells the default endpoint from the same text in an argument, which takes precedence over the environment."""


_LOCAL_DAEMON = _Default("http://127.0.0.1:6553")


class BaseClient:
    def __init__(
        self,
        endpoints: str | Sequence[str] = _LOCAL_DAEMON,
        *,
        credential: str | None = None,
        credential_file: str | os.PathLike[str] | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        region: str = "global",
        table: str = "kv",
        timeout: float = 15,
    ) -> None:
        # The other variables belong to that address, so its credential is sent to no other one.
        if endpoints is _LOCAL_DAEMON and (address := os.environ.get("HIVEMIND_ADDR")):
            endpoints = [one.strip() for one in address.split(",")]
            ca_file = ca_file or os.environ.get("HIVEMIND_CA_FILE") or None
            credential_file = credential_file or os.environ.get("HIVEMIND_CREDENTIAL_FILE") or None
        if credential is None and credential_file is not None:
            credential = _read_text(credential_file)
        secret = None if credential is None else _secret_in(credential)
        tls = functools.cache(lambda: _tls_context(ca_file))
        # A wrong file is reported even if no endpoint needs it.
        if ca_file is not None:
            tls()
        connection = Connection(self._runtime(), [endpoints] if isinstance(endpoints, str) else endpoints, secret, tls, timeout)
        self._calls = Calls(connection, None if region == "global" else region, table)

    def _runtime(self) -> Runtime:
        raise NotImplementedError


def _tls_context(ca_file: str | os.PathLike[str] | None) -> "ssl.SSLContext":
    # The module and the system's certificates take longer to load than this whole package, and a local daemon needs neither.
    import ssl

    return ssl.create_default_context(cadata=None if ca_file is None else _read_text(ca_file))


def _read_text(path: str | os.PathLike[str]) -> str:
    with open(path, "rb") as file:
        content = file.read()
    # PowerShell saves the output of a command as UTF-16.
    return content.decode("utf-16" if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig")


def _secret_in(text: str) -> str:
    # `hivemind init` prints the recovery key on a second line.
    lines = text.removeprefix("\ufeff").strip().splitlines()
    if not lines or not re.fullmatch(r"[!-~]+", lines[0].strip()):
        raise ValueError("the credential is not valid; use the line that `hivemind credential create` prints")
    return lines[0].strip()
