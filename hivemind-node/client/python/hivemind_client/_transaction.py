"""Reads, checks and writes several keys at once."""

import base64
import builtins
from dataclasses import replace
from typing import Self

from ._connection import Connection, Request
from ._records import Record, bytes_of, record_of


class Transaction:
    """Up to 128 steps on the keys of one table. Each sees the earlier ones. If one fails, nothing is written."""

    def __init__(self, connection: Connection, request: Request) -> None:
        self._connection = connection
        self._request = request
        self._steps: builtins.list[dict[str, object]] = []

    def commit(self) -> list[Record]:
        """Runs the steps, and returns their keys, except deleted and missing ones. Only `get` and `list` return values.

        If a step fails, it raises `Conflict` with its key.
        """
        response = self._connection.change(replace(self._request, body={"steps": self._steps}), needs_upgrade=True)
        return [record_of(fields) for fields in response.json()["records"]]

    def get(self, key: str) -> Self:
        """Reads a key. Fails if it does not exist."""
        return self._add("get", key)

    def list(self, prefix: str) -> Self:
        """Reads the keys with a prefix."""
        return self._add("list", prefix)

    def check(self, key: str, revision: int) -> Self:
        """Fails unless a key has this revision. 0: it must not exist."""
        return self._add("check", key, revision=revision)

    def put(self, key: str, value: str | bytes) -> Self:
        """Sets a key."""
        return self._add("set", key, value={"base64": base64.b64encode(bytes_of(value)).decode()})

    def delete(self, key: str) -> Self:
        """Deletes a key, if it exists."""
        return self._add("delete", key)

    def delete_all(self, prefix: str) -> Self:
        """Deletes the keys with a prefix."""
        return self._add("delete_all", prefix)

    def _add(self, action: str, key: str, **fields: object) -> Self:
        self._steps.append({"action": action, "key": key, **fields})
        return self
