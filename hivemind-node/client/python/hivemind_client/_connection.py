"""Chooses the node for each request, and repeats changes whose answer is lost."""

import base64
import contextlib
import copy
import ipaddress
import json
import math
import os
import time
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Self, TypeVar
from urllib.parse import quote, unquote, urlencode, urlsplit

from ._errors import Denied, Error, OutcomeUnknown, TooLarge, Unavailable, Unreachable, closed_error, error_of
from ._http import ConnectError, Pool, Response
from ._lifecycle import Lifecycle, Purpose, Use
from ._runtime import Address, Flag, Runtime

if TYPE_CHECKING:
    import ssl

T = TypeVar("T")
MakeTls = Callable[[], "ssl.SSLContext"]

# All times are in seconds.
RETRY_DELAY = 0.25
#: A change of unknown outcome is sent again for this time.
REPETITION = 15.0
#: A call waits this long for a daemon that restarts. After a crash, systemd starts it again in 5 s.
RESTART_WAIT = 10.0
#: How long a node may wait for something new.
WAIT = 5.0
#: The client leaves a node after cancelled calls have waited this long for it, without a response in between.
MAX_VAIN_WAIT = 0.5
MAX_REQUEST_BYTES = 1 << 20
#: The limit for a path with its query.
MAX_TARGET_BYTES = 65_534
SOCKET_DENIED = "permission denied; only root, the daemon's user and the group of the socket may use it; use a URL and a credential"


def segment(text: str) -> str:
    """A name or key in a path. A proxy would resolve parts such as `..`."""
    if not text:
        raise Error("a name, key or subject cannot be empty", "bad-request")
    return quote(text, safe="").replace(".", "%2E")


def random_id() -> str:
    return os.urandom(16).hex()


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
    #: How long the node may wait. Such a request must take nothing, because closing the client abandons it.
    wait: float = 0
    timeout: float | None = None

    def with_key(self, key: str | None = None) -> Self:
        """Adds an idempotency key, unless it has one. A repetition then has no effect, and gets the first answer."""
        return replace(self, headers={"Idempotency-Key": key or random_id()} | self.headers)


class _SocketDenied(Unreachable):
    """This user may not open the daemon's socket. Another endpoint may work, and a daemon that restarts sets the mode a moment later."""


class _Node:
    def __init__(self, endpoint: str, credential: str | None, tls: MakeTls) -> None:
        self.name = endpoint
        socket_path = endpoint if endpoint.startswith("/") else None
        url = urlsplit("http://localhost" if socket_path else endpoint)
        if url.scheme not in ("http", "https") or not url.hostname:
            raise ValueError(f"{endpoint!r} is not an endpoint; write a URL such as https://eu1:6553, or the path of the daemon's socket")
        self.is_local = _is_loopback(url.hostname)
        if credential and url.scheme == "http" and not self.is_local:
            raise ValueError(f"{endpoint}: others could read the credential; use https, and set ca_file")
        is_tls = url.scheme == "https"
        self.address = Address(url.hostname, url.port or (443 if is_tls else 80), socket_path, tls() if is_tls else None)
        #: Whether the address is known to be that of a node.
        self.has_answered = False
        self.responded_at = -math.inf
        #: The total time of the calls that were cancelled since the last response.
        self.vain_wait = 0.0
        self._base_path = quote(url.path.rstrip("/"), safe="/%:@!$&'()*+,;=")
        host = url.netloc.rpartition("@")[2]
        self._headers = {
            "Host": host if host.isascii() else host.encode("idna").decode(),
            "Accept": "application/json",
            "Accept-Encoding": "gzip",
            "User-Agent": "hivemind-client",
        }
        if url.username or url.password:
            user = unquote(f"{url.username}:{url.password or ''}")
            self._headers["Authorization"] = "Basic " + base64.b64encode(user.encode()).decode()
        elif credential:
            self._headers["Authorization"] = f"Bearer {credential}"

    def _encode(self, request: Request) -> bytes:
        is_json = not isinstance(request.body, bytes)
        content = request.body if isinstance(request.body, bytes) else json.dumps(request.body).encode()
        # The node would close the connection during the upload, and the outcome would seem to be unknown.
        if len(content) > MAX_REQUEST_BYTES:
            raise TooLarge(f"the request has {len(content)} bytes; the limit is {MAX_REQUEST_BYTES}", "too-large")
        parameters = request.query | {"wait": duration(request.wait) if request.wait else None}
        query = urlencode({name: value for name, value in parameters.items() if value is not None})
        target = self._base_path + request.path + (f"?{query}" if query else "")
        if len(target) > MAX_TARGET_BYTES:
            raise Error("a name or key is not valid: it is too long", "bad-request")
        headers = self._headers | request.headers
        if request.method != "GET":
            headers["Content-Type"] = "application/json" if is_json else "application/octet-stream"
            headers["Content-Length"] = str(len(content))
        lines = "".join([f"{name}: {value}\r\n" for name, value in headers.items()])
        return f"{request.method} {target} HTTP/1.1\r\n{lines}\r\n".encode() + content

    async def send(self, pool: Pool, request: Request, timeout: float, abort: Flag) -> Response:
        try:
            response = await pool.send(self._encode(request), timeout, request.wait, abort)
        except ConnectError as error:
            if self.address.socket_path and isinstance(error.__cause__, PermissionError):
                raise _SocketDenied(f"{self.name}: {SOCKET_DENIED}", "unavailable") from error
            raise Unreachable(f"{self.name}: {_reason(error)}", "unavailable") from error
        except OSError as error:
            raise self._lost(request, _reason(error)) from error
        self.responded_at = time.monotonic()
        self.vain_wait = 0.0
        if response.status < 300:
            self.has_answered = True
            return response
        if problem := error_of(response):
            self.has_answered = True
            raise problem
        if response.status >= 500:
            raise self._lost(request, f"status {response.status}")
        raise Error(f"{self.name} is not a hivemind node: status {response.status}", "bad-request")

    def _lost(self, request: Request, reason: str) -> Error:
        if request.method == "GET":
            return Unreachable(f"{self.name}: {reason}", "unavailable")
        return OutcomeUnknown(f"{self.name}: {reason}; the change may have been made, so read before you try again", "outcome-unknown")


def _reason(error: BaseException) -> str:
    """With asyncio, some errors have no text."""
    return str(error) or type(error.__cause__ or error).__name__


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
    """The nodes of a client. Threads or tasks can share it."""

    def __init__(self, runtime: Runtime, endpoints: Sequence[str], credential: str | None, tls: MakeTls, timeout: float) -> None:
        if not endpoints:
            raise ValueError("there is no endpoint; name at least one node")
        self.runtime = runtime
        self.has_others = len(endpoints) > 1
        self._nodes = [_Node(endpoint, credential, tls) for endpoint in endpoints]
        self._preferred = self._nodes[0]
        self._timeout = timeout
        self._by_process = {os.getpid(): Lifecycle(runtime)}
        # Without a credential, a local client is a user of that node's host, and another node would not recognize its repetition.
        self._is_one_sender = bool(credential) or not any(node.is_local for node in self._nodes)

    @property
    def lifecycle(self) -> Lifecycle:
        """That of this process. With the connections of its parent, a forked child would read the answers of other processes."""
        process = os.getpid()
        if process not in self._by_process:
            own = Lifecycle(self.runtime)
            if any(inherited.closed.is_set() for inherited in self._by_process.copy().values()):
                own.closing.set()
            self._by_process.setdefault(process, own)
        return self._by_process[process]

    def use(self, purpose: Purpose = Purpose.CALL) -> Use:
        return Use(self.lifecycle, purpose)

    def first_only(self) -> Self:
        """The same connection with only the first node. Closing the original also closes it."""
        only = copy.copy(self)
        only.has_others = False
        only._nodes = self._nodes[:1]
        only._preferred = self._nodes[0]
        return only

    async def send_repeatable(self, request: Request) -> Response:
        """Like `send`, for a change whose repetition does no harm. After a lost answer, it tries each other node once."""
        try:
            return await self.send(request)
        except OutcomeUnknown as error:
            unknown = error
        for _ in self._nodes[1:]:
            with _in_doubt():
                return await self.send(request)
        raise unknown

    async def send(self, request: Request) -> Response:
        """Sends a request to the first node that answers. A change is sent only once, unless it certainly did not arrive."""
        return await self._send_to_any(request, [])

    async def change(self, request: Request) -> Response:
        """Sends a change until its outcome is known."""
        request = request.with_key()
        tried: list[_Node] = []
        try:
            return await self._send_to_any(request, tried)
        except OutcomeUnknown as error:
            unknown = error
        node = tried[-1]
        until = time.monotonic() + REPETITION
        while time.monotonic() < until:
            await self.runtime.wait(RETRY_DELAY)
            if self._is_one_sender:
                node = self._after(node)
            with _in_doubt():
                return await self._send_to(node, request)
        raise unknown

    async def patiently(self, call: Callable[[], Awaitable[T]], until: float = math.inf, *, stop: Flag | None = None) -> T:
        """Repeats a call while its error can pass. Until a node has answered, the endpoints may be wrong."""
        while True:
            try:
                return await call()
            except Error as error:
                if not (error.is_temporary and self._has_answered() and time.monotonic() < until):
                    raise
                if await self.runtime.wait(RETRY_DELAY, stop or self.lifecycle.stop_flag()):
                    raise closed_error() from error

    async def call(self, attempt: Callable[[], Awaitable[T]]) -> T:
        """Carries out a single call of the program."""
        async with self.use():
            return await self.outlast_restart(attempt)

    async def outlast_restart(self, attempt: Callable[[], Awaitable[T]], wait: float = RESTART_WAIT, is_leader: bool = False) -> T:
        """Repeats an attempt while no node listens, or the node is starting. Such an attempt has changed nothing.

        The holder of a lock also waits for a quorum.
        """
        until = time.monotonic() + min(wait, self._timeout)
        is_waiting = is_leader
        while True:
            try:
                return await attempt()
            except Unavailable as error:
                # A node that has just returned may not have found its quorum yet.
                is_waiting |= error.kind == "unavailable"
                if not (is_waiting and self._has_answered() and time.monotonic() + RETRY_DELAY < until):
                    raise
            await self.runtime.wait(RETRY_DELAY)

    def _has_answered(self) -> bool:
        return any(node.has_answered for node in self._nodes)

    async def _send_to_any(self, request: Request, tried: list[_Node]) -> Response:
        node = self._preferred
        failures = []
        for _ in self._nodes:
            tried.append(node)
            try:
                return await self._send_to(node, request)
            except Unavailable as error:
                failures.append(error)
            node = self._after(node)
        denial = next((failure for failure in failures if isinstance(failure, _SocketDenied)), None)
        if denial and not self._has_answered():
            raise Denied(str(denial), "forbidden") from denial.__cause__
        # A node that has answered knows more about the cause.
        raise min(failures, key=lambda failure: isinstance(failure, Unreachable))

    async def _send_to(self, node: _Node, request: Request) -> Response:
        lifecycle = self.lifecycle
        abort = lifecycle.stop_flag() if request.wait else lifecycle.closed
        if abort.is_set():
            raise closed_error()
        began = time.monotonic()
        try:
            response = await node.send(lifecycle.pool(node.address), request, request.timeout or self._timeout, abort)
        except Error as error:
            # The node is not at fault, and the last requests still go there.
            if request.wait and abort.is_set():
                raise closed_error() from None
            if error.is_temporary:
                self._leave(node)
            raise
        except BaseException:
            # A caller with a short deadline never lets the client see a timeout. But a long poll is silent by design.
            if not request.wait and node.responded_at < began:
                node.vain_wait += time.monotonic() - began
                if node.vain_wait >= MAX_VAIN_WAIT:
                    self._leave(node)
            raise
        # No change reaches a reader that waits at a node that is cut off.
        is_degraded = response.headers.get("hivemind-degraded") == "true" and request.query.get("region") is None
        if request.wait and (is_degraded or "hivemind-stale-since" in response.headers):
            self._leave(node)
        return response

    def _leave(self, node: _Node) -> None:
        node.vain_wait = 0.0
        if self._preferred is node:
            self._preferred = self._after(node)

    def _after(self, node: _Node) -> _Node:
        return self._nodes[(self._nodes.index(node) + 1) % len(self._nodes)]
