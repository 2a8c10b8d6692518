"""Chooses the node for each request, and repeats changes whose answer is lost."""

import contextlib
import copy
import ipaddress
import json
import math
import os
import ssl
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Self, TypeVar
from urllib.parse import quote, urlsplit

import httpx

from ._errors import Error, OutcomeUnknown, TooLarge, Unavailable, Unreachable, error_of

T = TypeVar("T")

# All times are in seconds.
RETRY_DELAY = 0.25
#: A change of unknown outcome is sent again for this time.
REPETITION = 15.0
#: How long a node may wait for something new.
WAIT = 5.0
CONNECT_TIMEOUT = 5.0
MAX_REQUEST_BYTES = 1 << 20


def segment(text: str) -> str:
    """A name or key in a path. httpx would resolve parts such as `..`."""
    if not text:
        raise Error("a name, key or subject cannot be empty", "bad-request")
    return quote(text, safe="").replace(".", "%2E")


def duration(seconds: float) -> str:
    """A duration in a query, which takes at most nine digits."""
    if not math.isfinite(seconds):
        raise Error(f"{seconds} is not a duration; pass a number of seconds", "bad-request")
    return f"{math.ceil(seconds * 1000)}ms" if seconds < 100_000 else f"{math.ceil(seconds)}s"


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    #: Parameters with the value `None` are left out.
    query: dict[str, str | int | None] = field(default_factory=dict)
    #: Bytes are sent as they are, and all else as JSON.
    body: object = b""
    headers: dict[str, str] = field(default_factory=dict)
    wait: float = 0
    timeout: float | None = None


class _Node:
    def __init__(self, endpoint: str, credential: str | None, tls: ssl.SSLContext) -> None:
        self.name = endpoint
        self._socket = endpoint if endpoint.startswith("/") else None
        url = httpx.URL("http://localhost" if self._socket else endpoint)
        if url.scheme not in ("http", "https") or not url.host:
            raise ValueError(f"{endpoint!r} is not an endpoint; write a URL such as https://eu1:6553, or the path of the daemon's socket")
        self.is_local = _is_loopback(url.host)
        if credential and url.scheme == "http" and not self.is_local:
            raise ValueError(f"{endpoint}: others could read the credential; use https, and set ca_file")
        self._url = url
        self._tls = tls
        self._headers = {"Accept": "application/json"} | ({"Authorization": f"Bearer {credential}"} if credential else {})
        self._http = self._new_pool()
        self._process = os.getpid()

    def _new_pool(self) -> httpx.Client:
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=20)
        transport = httpx.HTTPTransport(verify=self._tls, uds=self._socket, limits=limits)
        # A proxy of the environment must not get the credential.
        return httpx.Client(base_url=self._url, headers=self._headers, transport=transport, trust_env=False)

    @property
    def http(self) -> httpx.Client:
        """The connections of this process. After a fork, it would read the answers of other processes from the inherited ones."""
        if self._process != os.getpid():
            self._http = self._new_pool()
            self._process = os.getpid()
        return self._http

    def send(self, request: Request, timeout: float) -> httpx.Response:
        is_json = not isinstance(request.body, bytes)
        content = request.body if isinstance(request.body, bytes) else json.dumps(request.body).encode()
        # The node would close the connection during the upload, and the outcome would seem to be unknown.
        if len(content) > MAX_REQUEST_BYTES:
            raise TooLarge(f"the request has {len(content)} bytes; the limit is {MAX_REQUEST_BYTES}", "too-large")
        query = request.query | {"wait": duration(request.wait) if request.wait else None}
        try:
            response = self.http.request(
                request.method,
                request.path,
                params={name: value for name, value in query.items() if value is not None},
                content=content,
                headers=request.headers | {"Content-Type": "application/json" if is_json else "application/octet-stream"},
                timeout=httpx.Timeout(timeout + request.wait, connect=min(timeout, CONNECT_TIMEOUT)),
            )
        except httpx.InvalidURL as error:
            raise Error(f"a name or key is not valid: {error}", "bad-request") from error
        except (httpx.ConnectError, httpx.ConnectTimeout) as error:
            raise Unreachable(f"{self.name}: {error}", "unavailable") from error
        except httpx.RequestError as error:
            raise self._lost(request, str(error)) from error
        if response.is_success:
            return response
        if problem := error_of(response):
            raise problem
        if response.is_server_error:
            raise self._lost(request, f"status {response.status_code}")
        raise Error(f"{self.name} is not a hivemind node: status {response.status_code}", "bad-request")

    def _lost(self, request: Request, reason: str) -> Error:
        if request.method == "GET":
            return Unreachable(f"{self.name}: {reason}", "unavailable")
        return OutcomeUnknown(f"{self.name}: {reason}; the change may have been made, so read before you try again", "outcome-unknown")


@contextlib.contextmanager
def _in_doubt() -> Iterator[None]:
    """Surrounds an attempt after one of unknown outcome. Drops each error that says nothing about that earlier attempt."""
    try:
        yield
    except Error as error:
        # A region recognizes a repeated request before it checks the conditions.
        if error.kind == "changed" or error.revision is not None:
            raise


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def is_on_own_machine(endpoint: str) -> bool:
    """Whether the registry takes an endpoint of an instance, such as `localhost:80`, to be on the machine of the node that gets it."""
    try:
        host = (urlsplit(endpoint if "://" in endpoint else f"//{endpoint}").hostname or "").rstrip(".")
    except ValueError:
        return False
    return _is_loopback(host) or host.endswith(".localhost") or host in ("0.0.0.0", "::")


class Connection:
    """The nodes of a client. Threads can share it."""

    def __init__(self, endpoints: Sequence[str], credential: str | None, tls: ssl.SSLContext, timeout: float) -> None:
        if not endpoints:
            raise ValueError("there is no endpoint; name at least one node")
        self.closed = threading.Event()
        self.has_others = len(endpoints) > 1
        self._nodes = [_Node(endpoint, credential, tls) for endpoint in endpoints]
        self._preferred = self._nodes[0]
        self._timeout = timeout
        self._has_answered = False
        # Without a credential, a local client is a user of that node's host, and another node would not recognize its repetition.
        self._is_one_sender = bool(credential) or not any(node.is_local for node in self._nodes)

    def close(self) -> None:
        self.closed.set()
        for node in self._nodes:
            node.http.close()

    def first_only(self) -> Self:
        """The same connection with only the first node. Closing the original also closes it."""
        only = copy.copy(self)
        only.has_others = False
        only._nodes = self._nodes[:1]
        only._preferred = self._nodes[0]
        return only

    def send_repeatable(self, request: Request) -> httpx.Response:
        """Like `send`, for a change whose repetition does no harm. After a lost answer, it tries each other node once."""
        try:
            return self.send(request)
        except OutcomeUnknown as error:
            unknown = error
        for _ in self._nodes[1:]:
            with _in_doubt():
                return self.send(request)
        raise unknown

    def send(self, request: Request) -> httpx.Response:
        """Sends a request to the first node that answers. A change is sent only once, unless it certainly did not arrive."""
        return self._send_to_any(request, [])

    def change(self, request: Request, *, needs_upgrade: bool = False) -> httpx.Response:
        """Sends a change until its outcome is known. `needs_upgrade`: a cluster of version 0.1.1 would apply it twice."""
        request = replace(request, headers=request.headers | {"Idempotency-Key": uuid.uuid4().hex})
        tried: list[_Node] = []
        try:
            return self._send_to_any(request, tried)
        except OutcomeUnknown as error:
            unknown = error
        node = tried[-1]
        until = time.monotonic() + REPETITION
        while time.monotonic() < until and not self.closed.wait(RETRY_DELAY):
            if self._is_one_sender:
                node = self._after(node)
            with _in_doubt():
                if not needs_upgrade or "hivemind-repeats-writes" in self._send_to(node, Request("GET", "/healthz")).headers:
                    return self._send_to(node, request)
        raise unknown

    def patiently(self, call: Callable[[], T], until: float = math.inf) -> T:
        """Repeats a call while its error can pass. Until a node has answered, the endpoints may be wrong."""
        while True:
            try:
                return call()
            except Error as error:
                if not (error.is_temporary and self._has_answered and time.monotonic() < until) or self.closed.wait(RETRY_DELAY):
                    raise

    def _send_to_any(self, request: Request, tried: list[_Node]) -> httpx.Response:
        node = self._preferred
        failures = []
        for _ in self._nodes:
            tried.append(node)
            try:
                return self._send_to(node, request)
            except Unavailable as error:
                failures.append(error)
            node = self._after(node)
        # A node that has answered knows more about the cause.
        raise min(failures, key=lambda failure: isinstance(failure, Unreachable))

    def _send_to(self, node: _Node, request: Request) -> httpx.Response:
        if self.closed.is_set():
            raise Error("the client is closed", "bad-request")
        try:
            response = node.send(request, request.timeout or self._timeout)
        except Error as error:
            self._has_answered |= not isinstance(error, Unreachable)
            if error.is_temporary:
                self._leave(node)
            raise
        self._has_answered = True
        # No change reaches a reader that waits at a node that is cut off.
        is_degraded = response.headers.get("hivemind-degraded") == "true" and request.query.get("region") is None
        if request.wait and (is_degraded or "hivemind-stale-since" in response.headers):
            self._leave(node)
        return response

    def _leave(self, node: _Node) -> None:
        if self._preferred is node:
            self._preferred = self._after(node)

    def _after(self, node: _Node) -> _Node:
        return self._nodes[(self._nodes.index(node) + 1) % len(self._nodes)]
