"""What the programs aboard do, with the grants of docs/guides/ships.md."""

import base64
import contextlib
import hashlib
import http.client
import os
import random
import threading
from collections.abc import Callable, Iterator, Sequence
from http import HTTPStatus

from harness import Answer, Cluster, Node, send, until
from harness.dns_client import lookup_over_udp

from ..layout import Site
from .logbook import Logbook, Measurement, Sighting

STREAM = "engine"
#: The label of the credential for events.
SENSORS = "sensors"
#: The services that programs announce.
RADAR = "radar"
SONAR = "sonar"
SMALL_BYTES = 100
#: In seconds.
TIMEOUT = 10


def grants_of(ship: Site) -> list[str]:
    return ["read global/registry/srv", _append_grant(ship)]


def _append_grant(ship: Site) -> str:
    return f"append global/{STREAM}/{ship.name}"


def digest_of(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


class Crew:
    def __init__(self, cluster: Cluster, ship: Site, hosts: Sequence[Node], logbook: Logbook, now: Callable[[], float]) -> None:
        self.logbook = logbook
        self.now = now
        self.hosts = hosts
        #: While it is set, the works send nothing over the link.
        self.is_resting = False
        self._shore = cluster.founder
        self._subject = f"{ship.name}.speed"
        # Only requests that follow each other have an order.
        self._turns = {host.name: threading.Lock() for host in hosts}
        self._shore.hivemind("stream", "create", STREAM, "--keep", "90d")
        self._secrets = [self._shore.hivemind("credential", "create", SENSORS, "--grant", _append_grant(ship))]
        grants = [f"--grant=write global/registry/srv/{service}" for service in (RADAR, SONAR)]
        self._announcer = self._shore.hivemind("credential", "create", "navigation", *grants)

    def work(self) -> None:
        if self.is_resting:
            return
        # Other events stop these daemons.
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.measure(random.choice(self.hosts), SMALL_BYTES, has_credential=random.choice([True, False]))

    @contextlib.contextmanager
    def resting(self) -> Iterator[None]:
        self.is_resting = True
        try:
            yield
        finally:
            self.is_resting = False

    def measure(self, host: Node, size: int, has_credential: bool = True) -> Measurement:
        """Queues an event that cannot be compressed."""
        content = os.urandom(size)
        measurement = Measurement(self.now(), host.name, digest_of(content))
        with self._turns[host.name]:
            self.logbook.measurements.append(measurement)
            # A host knows a new secret only after a contact.
            for secret in reversed(self._secrets) if has_credential else [""]:
                answer = _request(host, secret, "POST", f"/api/v1/host/queue/{STREAM}/{self._subject}", content)
                if answer.status != HTTPStatus.UNAUTHORIZED:
                    break
        if answer.status != HTTPStatus.OK:
            raise ConnectionError(f"{host.name} queues no event: {answer.status} {answer.text}")
        measurement.is_acknowledged = True
        return measurement

    def rotate(self) -> None:
        """Replaces the secret of the sensors ashore."""
        self._secrets.append(until(lambda: self._shore.hivemind("credential", "rotate", SENSORS, "--overlap", "1s")))

    def arrivals(self) -> list[str]:
        records = self._shore.records(STREAM)
        return [digest_of(base64.b64decode(record["base64"]) if "base64" in record else record["text"].encode()) for record in records]

    def give_up_queue(self, host: str) -> None:
        """Only its host has a queued event."""
        for measurement in self.logbook.missing(self.arrivals()):
            measurement.is_given_up = measurement.host == host

    def announce(self, host: Node, service: str, lifetime: str) -> int:
        """Returns the status."""
        entry = {"name": host.name, "endpoints": {"main": "http://localhost:5000/"}}
        return _request(host, self._announcer, "PUT", f"/srv/{service}/{host.name}?ttl={lifetime}", entry).status

    def withdraw(self, host: Node, service: str) -> None:
        _request(host, self._announcer, "DELETE", f"/srv/{service}/{host.name}")

    def is_served(self, server: Node, service: str) -> bool:
        with server.entered():
            return bool(lookup_over_udp(server.address, server.ports.dns, f"{service}.service.hive.", TIMEOUT).answers)

    def sight(self, server: Node, service: str, is_alive: bool) -> None:
        self.logbook.sightings.append(Sighting(self.now(), server.name, is_alive, self.is_served(server, service)))

    def close(self) -> None:
        """After the works have ended: tries what the ship may not do, and reads the stream ashore."""
        self._trespass("GET", "/records")
        self._trespass("POST", "/records", {"records": [{"subject": "borealis.speed", "text": "0"}]})
        self._trespass("PUT", "", {"max_records": 1})
        self._trespass("DELETE", "")

        def has_all() -> bool:
            self.logbook.arrivals = self.arrivals()
            return not self.logbook.missing(self.logbook.arrivals)

        # A judge reports the missing ones.
        with contextlib.suppress(TimeoutError):
            until(has_all)

    def _trespass(self, method: str, rest: str, body: object = b"") -> None:
        path = f"/api/v1/streams/{STREAM}{rest}"

        def is_decided() -> bool:
            status = _request(self.hosts[0], "", method, path, body).status
            self.logbook.trespasses[f"{method} {path}"] = status
            return status < HTTPStatus.INTERNAL_SERVER_ERROR and status != HTTPStatus.TOO_MANY_REQUESTS

        with contextlib.suppress(TimeoutError):
            until(is_decided)


def _request(host: Node, secret: str, method: str, path: str, body: object = b"") -> Answer:
    """Without a secret, it uses the Unix socket, and so has the grants of the host."""
    headers = {"Content-Type": "application/octet-stream" if isinstance(body, bytes) else "application/json"}
    if not secret:
        return send(host.socket, method, path, body, headers, TIMEOUT)
    with host.entered():
        return send(host.ports.http, method, path, body, headers | {"Authorization": f"Bearer {secret}"}, TIMEOUT)
