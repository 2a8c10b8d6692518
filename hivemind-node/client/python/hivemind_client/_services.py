"""Finds the instances of a service."""

import ipaddress
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ._connection import Connection, Request
from ._errors import Error, Unavailable

MAX_LABEL = 62


@dataclass(frozen=True, kw_only=True)
class Instance:
    """An instance of a service that clients should use."""

    #: Its IPv4 or IPv6 address.
    ip: str
    port: int
    #: Its share of requests, relative to the other instances.
    weight: int = 1
    tags: tuple[str, ...] = ()
    meta: Mapping[str, str] = field(default_factory=dict, hash=False)
    #: The site of its host.
    site: str | None = None

    @property
    def address(self) -> str:
        """The address and port as in a URL: `10.0.0.7:8080` or `[fd00::7]:8080`."""
        return f"[{self.ip}]:{self.port}" if ":" in self.ip else f"{self.ip}:{self.port}"


async def find_instances(connection: Connection, service: str) -> list[Instance]:
    label = _label(service)
    try:
        return await _read_pages(connection, label, {"service": label})
    except Error as error:
        # Nodes before 0.1.4 do not know the parameter.
        if error.kind != "bad-request":
            raise
    return await _read_pages(connection, label, {})


async def _read_pages(connection: Connection, label: str, parameters: Mapping[str, str]) -> list[Instance]:
    # The list is sorted by a text that begins like this.
    start = f"{label}/"
    after = start
    found = []
    while after.startswith(start):
        request = Request("GET", "/api/v1/services", {**parameters, "after": after}, headers={"Prefer": "complete"})
        page = (await connection.send(request)).json()
        if not page["complete"]:
            detail = "the node does not have the services of all hosts now; try again, or ask a node with the role `observer`"
            raise Unavailable(detail, "unavailable")
        for fields in page["services"]:
            if fields["name"] == label and fields["served"] and fields["port"] and "address" in fields:
                found.append(_instance_of(fields))
        after = page.get("next") or ""
    return sorted(found, key=lambda instance: (":" in instance.ip, ipaddress.ip_address(instance.ip).packed, instance.port))


def _label(name: str) -> str:
    """The name under which the nodes list a service."""
    return re.sub("[^A-Za-z0-9]", "-", name)[:MAX_LABEL].lower().strip("-") or "unnamed"


def _instance_of(fields: dict[str, Any]) -> Instance:
    ip, _, port = fields["address"].rpartition(":")
    return Instance(
        ip=ip.strip("[]"),
        port=int(port),
        weight=fields["weight"],
        tags=tuple(fields.get("all_tags", fields["tags"])),
        meta=fields.get("meta", {}),
        site=fields.get("site"),
    )
