"""What the users do. They try the next proxy if one does not accept the connection, but never retry a request that they have sent."""

import contextlib
import random
import socket
import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial

from harness import until

from ..layout import Layout, Service
from ..office import Office
from ..record import Outcome
from ..trial import BETWEEN_REQUESTS
from ..works import HTTP_TIMEOUT, LOG_TIMEOUT, PAGE, Work, at_first_address, hosts_in, lookup, outcome_of, outcome_of_error, through_dns
from .application import SLOW
from .layout import API, DATABASE, ONE_MACHINE, PAIR, PRIMARY, SHOP, SIX_INSTANCES, WEB, routed

#: In seconds.
CONNECT_TIMEOUT = 1
#: Each service gets a slow request about every 2 s, so each instance nearly always has some.
SLOW_USERS = 13
#: The requests a second to the six instances.
RATE = 10


@dataclass
class Traffic:
    """What one client has seen, which sends one request after the other."""

    requests: int = 0
    failures: list[Outcome] = field(default_factory=list)
    #: The seconds from the start of each failed request to that of the next request, in all.
    outage: float = 0

    def add(self, outcome: Outcome, seconds: float) -> None:
        self.requests += 1
        if outcome.error:
            self.failures.append(outcome)
            self.outage += seconds

    def __str__(self) -> str:
        text = f"{len(self.failures)} of {self.requests} requests have failed"
        return f"{text} (the first: {self.failures[0]})" if self.failures else text


class Browser:
    def __init__(self, trust: ssl.SSLContext, tried_for: Callable[[str, int], str]) -> None:
        """`tried_for` returns where a proxy has sent the abandoned request from a client port."""
        self.tls = trust
        self._tried_for = tried_for
        #: When each failed request of the steady users has ended, by `time.monotonic`.
        self._failures: list[float] = []

    def works(self, layout: Layout) -> list[Work]:
        gets = Work("requests through nginx", partial(self.through_any_proxy, "GET"), only=routed(layout))
        posts = Work("slow POSTs through nginx", partial(self.through_any_proxy, "POST"), seconds=SLOW, users=SLOW_USERS)
        if layout is SIX_INSTANCES:
            # Each user waits for the whole timeout in any case, so a release that hangs does not lower the rate.
            users = round(RATE * (HTTP_TIMEOUT + BETWEEN_REQUESTS))
            return [replace(gets, do=self._steady_request, seconds=HTTP_TIMEOUT, users=users), Work("lookups", lookup)]
        if layout is ONE_MACHINE:
            # An address cannot lead a client of DNS to the other instance on the same machine.
            return [gets, replace(posts, only=[PAIR]), Work("lookups", lookup)]
        return [
            gets,
            replace(posts, only=[WEB, SHOP, API]),
            Work("requests through DNS", through_dns, only=[WEB, API, PRIMARY]),
            Work("slow POSTs through DNS", _post_through_dns, only=[DATABASE], seconds=SLOW, users=SLOW_USERS),
            Work("lookups", lookup),
        ]

    def failures_since(self, start: float) -> list[float]:
        """When the requests to the six instances have failed. All times are those of `time.monotonic`."""
        return [end for end in self._failures if end >= start]

    def _steady_request(self, office: Office, service: Service) -> Outcome:
        outcome = self.through_any_proxy("GET", office, service)
        if outcome.error:
            self._failures.append(time.monotonic())
        return outcome

    def through_any_proxy(self, method: str, office: Office, service: Service) -> Outcome:
        for address in random.sample(list(office.host_names), len(office.host_names)):
            with contextlib.suppress(OSError):
                return self.through_proxy(address, method, office, service)
        return Outcome("no proxy accepts the connection")

    def through_proxy(self, address: str, method: str, office: Office, service: Service) -> Outcome:
        """Raises `OSError` only if it cannot connect."""
        proxy = office.host_names[address]
        with socket.create_connection((address, 443), CONNECT_TIMEOUT) as plain:
            own_port = plain.getsockname()[1]
            plain.settimeout(HTTP_TIMEOUT)
            try:
                with self.tls.wrap_socket(plain, server_hostname=service.server_name) as connection:
                    return replace(_send(connection, method, office, service), proxy=proxy)
            except TimeoutError:
                tried = ""
                with contextlib.suppress(TimeoutError):
                    tried = until(partial(self._tried_for, proxy, own_port), LOG_TIMEOUT)
                return Outcome("TimeoutError", hosts_in(office, tried), proxy=proxy)
            except OSError as error:
                return replace(outcome_of_error(error), proxy=proxy)


def _post_through_dns(office: Office, service: Service) -> Outcome:
    def post(address: str) -> Outcome:
        try:
            with socket.create_connection((address, service.port), HTTP_TIMEOUT) as connection:
                return _send(connection, "POST", office, service)
        except OSError as error:
            return Outcome(type(error).__name__)

    return at_first_address(office, service, post)


def _send(connection: socket.socket, method: str, office: Office, service: Service) -> Outcome:
    if method == "POST":
        connection.settimeout(SLOW + HTTP_TIMEOUT)
    headers = f"Host: {service.server_name}\r\nContent-Length: 0\r\nConnection: close\r\n"
    connection.sendall(f"{method} {service.path}{PAGE} HTTP/1.1\r\n{headers}\r\n".encode())
    return outcome_of(office, b"".join(iter(partial(connection.recv, 4096), b"")))
