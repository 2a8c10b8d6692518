"""What the users do all the time. Each request has a new connection, and the client never repeats it."""

import contextlib
import re
import socket
import ssl
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from harness import until
from harness.dns_client import lookup_over_udp
from harness.nginx import TRIED

from .layout import Service
from .office import DNS_PORT, RESOLVER_PORT, Office
from .record import Outcome

#: Users ask for this, below the path of the service.
PAGE = "orders/"
# In seconds. A resolver gets the default of glibc, because it may have to wait for a silent DNS server first.
HTTP_TIMEOUT = 10
RESOLVER_TIMEOUT = 5
DNS_SERVER_TIMEOUT = 2
LOG_TIMEOUT = 3

DNS_ATTEMPTS = 2


def through_nginx(office: Office, service: Service) -> Outcome:
    assert office.proxy
    return _get(office, service, office.proxy, 80)


def over_https(office: Office, service: Service) -> Outcome:
    assert office.proxy and office.trust
    return _get(office, service, office.proxy, 443, office.trust)


def through_dns(office: Office, service: Service) -> Outcome:
    return at_first_address(office, service, partial(at_address, office, service))


def at_address(office: Office, service: Service, address: str) -> Outcome:
    return _get(office, service, address, service.port)


def at_first_address(office: Office, service: Service, send: Callable[[str], Outcome]) -> Outcome:
    """Asks unbound, and connects only to the first address."""
    try:
        address = _resolve(["127.0.0.1"], RESOLVER_PORT, office.dns_name(service), RESOLVER_TIMEOUT)[0]
    except LookupError as error:
        return Outcome(str(error))
    return replace(send(address), led_to=office.hosts_at([address]))


def lookup(office: Office, service: Service) -> Outcome:
    """Asks the DNS servers themselves, so that no cache hides a short fault."""
    try:
        return Outcome(led_to=office.hosts_at(_resolve(office.dns_servers, DNS_PORT, office.dns_name(service), DNS_SERVER_TIMEOUT)))
    except LookupError as error:
        return Outcome(str(error))


def _resolve(servers: list[str], port: int, name: str, timeout: float) -> list[str]:
    """Like a stub resolver, it asks the next server after silence or SERVFAIL, and believes a denial."""
    for server in servers * DNS_ATTEMPTS:
        with contextlib.suppress(OSError):
            reply = lookup_over_udp(server, port, name, timeout)
            if reply.answers:
                return [record.data for record in reply.answers]
            if reply.status in ("NOERROR", "NXDOMAIN"):
                raise LookupError(f"no address ({reply.status})")
    raise LookupError("no DNS server answers")


def _get(office: Office, service: Service, address: str, port: int, trust: ssl.SSLContext | None = None) -> Outcome:
    """`http.client` would take more processor time than nginx and the application together."""
    name = service.https_name if trust else service.server_name.replace("*", "anna")
    request = f"GET {service.path}{PAGE} HTTP/1.1\r\nHost: {name}\r\nConnection: close\r\n\r\n"
    response = b""
    own_port = None
    try:
        with trust.wrap_socket(socket.socket(), server_hostname=name) if trust else socket.socket() as connection:
            connection.settimeout(HTTP_TIMEOUT)
            connection.connect((address, port))
            own_port = connection.getsockname()[1]
            connection.sendall(request.encode())
            while received := connection.recv(4096):
                response += received
    except TimeoutError:
        # Without a response, only the log of nginx shows where the request was led, such as across a link that was cut just then.
        tried = ""
        if own_port and office.nginx and address == office.proxy:
            with contextlib.suppress(TimeoutError):
                tried = until(partial(office.nginx.tried_for, own_port), LOG_TIMEOUT)
        return Outcome("TimeoutError", hosts_in(office, tried))
    except OSError as error:
        return outcome_of_error(error)
    return outcome_of(office, response)


def outcome_of_error(error: OSError) -> Outcome:
    if isinstance(error, ssl.SSLCertVerificationError):
        return Outcome(error.verify_message, has_bad_certificate=True)
    # nginx sends an alert if it has no certificate for the name.
    if isinstance(error, ssl.SSLError) and re.search("ALERT|UNRECOGNIZED_NAME", str(error)):
        return Outcome(error.reason, has_bad_certificate=True)
    return Outcome(type(error).__name__)


def outcome_of(office: Office, response: bytes) -> Outcome:
    head, separator, body = response.decode().partition("\r\n\r\n")
    if not separator:
        return Outcome("no response")
    status_line, *lines = head.split("\r\n")
    headers = dict(line.split(": ", 1) for line in lines)
    if headers.get("Content-Length") != str(len(body)):
        return Outcome("an incomplete response")
    status = int(status_line.split()[1])
    return Outcome(
        error="" if status == 200 else f"status {status}",
        status=status,
        led_to=hosts_in(office, headers.get(TRIED, "")),
        # The pages of nginx itself name no instance.
        answered_by=body if "@" in body else "",
    )


def hosts_in(office: Office, tried: str) -> frozenset[str]:
    return office.hosts_at(re.findall(r"([\d.]+):\d+", tried))


@dataclass(frozen=True)
class Work:
    name: str
    #: It runs in the network of the office.
    do: Callable[[Office, Service], Outcome]
    needs_route: bool = False
    needs_certificate: bool = False
    #: If it is not empty, the work uses only these services.
    only: Sequence[Service] = ()
    #: The seconds that a slow request takes. Its user also waits that long after a failure, so the rate stays the same.
    seconds: float = 0
    #: For each service. Their starts are spread over `seconds`.
    users: int = 1

    def services(self, office: Office) -> list[Service]:
        if self.only:
            return list(self.only)
        if self.needs_certificate:
            return [service for service in office.services if office.proxy and office.trust and service.https_name]
        if self.needs_route:
            return [service for service in office.services if office.proxy and service.server_name]
        return office.services


WORKS = [
    Work("requests through nginx", through_nginx, needs_route=True),
    Work("HTTPS requests", over_https, needs_certificate=True),
    Work("requests through DNS", through_dns),
    Work("lookups", lookup),
]
