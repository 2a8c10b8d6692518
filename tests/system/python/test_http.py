"""The package's own HTTP, against a server that sends what a proxy or a wrong endpoint could."""

import asyncio
import contextlib
import gzip
import socket
import sys
import threading
from collections.abc import Callable, Iterator

import pytest
from hivemind_client import AsyncClient, Client, Error, OutcomeUnknown, TooLarge, Unreachable

from harness import run
from scene import LONG, TIMEOUT

BODY = b'{"revision": 7}'
OK = b"HTTP/1.1 200 OK\r\n"
EMPTY_PAGE = OK + b'content-length: 15\r\n\r\n{"records": []}'


def sized(body: bytes, start: bytes = OK) -> bytes:
    return start + b"Content-Length: %d\r\n\r\n%s" % (len(body), body)


@contextlib.contextmanager
def serving(response: bytes, *, closes: bool = True) -> Iterator[tuple[str, list[list[bytes]]]]:
    """Responds as soon as it has the head of a request. Yields its URL, and the heads of each connection."""
    connections: list[list[bytes]] = []

    def serve() -> None:
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as connection, connection.makefile("rb") as lines:
                    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
                    connections.append([])
                    while head := b"".join(iter(lambda: lines.readline().removeprefix(b"\r\n"), b"")):
                        connections[-1].append(head)
                        # Small pieces end anywhere in a line.
                        step = 3 if len(response) < 200 and b"Content-Length: 5" not in head else len(response)
                        for start in range(0, len(response), step):
                            connection.sendall(response[start : start + step])
                        if closes:
                            break

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}", connections
        listener.shutdown(socket.SHUT_RDWR)


def blocking(url: str, times: int, method: str, *arguments: object) -> list[object]:
    with Client(url, timeout=TIMEOUT) as client:
        return [getattr(client, method)(*arguments) for _ in range(times)]


def with_asyncio(url: str, times: int, method: str, *arguments: object) -> list[object]:
    async def main() -> list[object]:
        async with AsyncClient(url, timeout=TIMEOUT) as client:
            return [await getattr(client, method)(*arguments) for _ in range(times)]

    return asyncio.run(main())


Calls = Callable[..., list[object]]
both_clients = pytest.mark.parametrize("calls", [blocking, with_asyncio])


@both_clients
@pytest.mark.parametrize(
    "response",
    [
        sized(BODY),
        b"HTTP/1.1 103 Early Hints\r\nLink: </>\r\n\r\n" + sized(BODY),
        sized(gzip.compress(BODY), OK + b"Content-Encoding: gzip\r\n"),
        OK + b'Transfer-Encoding: chunked\r\n\r\nB;a=b\r\n{"revision"\r\n4\r\n: 7}\r\n0\r\nTrailer: 1\r\n\r\n',
        b"HTTP/1.0 200\n\n" + BODY,
    ],
    ids=["length", "interim", "gzip", "chunks", "until-close"],
)
def test_each_framing_of_a_response_is_read(calls: Calls, response: bytes) -> None:
    with serving(response) as (url, _):
        assert calls(url, 1, "put", "key", "") == [7]


@both_clients
@pytest.mark.parametrize(
    "response",
    [
        b"SSH-2.0-OpenSSH\r\n",
        EMPTY_PAGE[:-1],
        OK + b"Content-Length: -1\r\n\r\n",
        OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n",
        OK + b"Transfer-Encoding: chunked\r\n\r\n1\r\n{}\r\n0\r\n\r\n",
        sized(gzip.compress(BODY)[:-1], OK + b"Content-Encoding: gzip\r\n"),
        OK + b"Header: 1\r\n" * 101 + b"\r\n",
        OK + b"x" * 70_000,
    ],
    ids=["no-http", "short", "length", "no-last-chunk", "long-chunk", "gzip", "headers", "line"],
)
def test_a_malformed_response_counts_as_lost(calls: Calls, response: bytes, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hivemind_client._connection.REPETITION", 0)
    with serving(response) as (url, _):
        with pytest.raises(Unreachable):
            calls(url, 1, "get", "key")
        with pytest.raises(OutcomeUnknown):
            calls(url, 1, "put", "key", "")


@both_clients
@pytest.mark.parametrize(("header", "requests"), [(b"", [3]), (b"Connection: close\r\n", [1, 1, 1])])
def test_a_connection_is_reused_unless_the_server_objects(calls: Calls, header: bytes, requests: list[int]) -> None:
    with serving(EMPTY_PAGE.replace(OK, OK + header), closes=False) as (url, connections):
        assert calls(url, 3, "get", "key") == [None] * 3
    assert [len(heads) for heads in connections] == requests


@both_clients
def test_no_key_can_change_the_request(calls: Calls) -> None:
    with serving(sized(BODY)) as (url, connections):
        calls(url.replace("//", "//user:p%40ss@") + "/base/", 1, "put", "../ä HTTP/1.1\r\n?#", "")
        with pytest.raises(Error, match="too long"):
            calls(url, 1, "get", "k" * 70_000)
    [[head]] = connections
    assert head.startswith(b"PUT /base/api/v1/kv/%2E%2E%2F%C3%A4%20HTTP%2F1%2E1%0D%0A%3F%23?table=kv HTTP/1.1\r\n")
    assert b"\r\nAuthorization: Basic dXNlcjpwQHNz\r\n" in head


def test_a_refusal_before_the_end_of_the_body_is_read() -> None:
    refusal = sized(b'{"type": "urn:hivemind:problem:too-large", "detail": ""}', b"HTTP/1.1 413 Too Large\r\n")
    with serving(refusal) as (url, _), pytest.raises(TooLarge):
        blocking(url, 1, "put", "key", bytes(500_000))


def test_a_silent_server_ends_a_request_after_the_timeout() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        with pytest.raises(Unreachable, match="timed out"):
            Client(url, timeout=0.1).get("key")
        with pytest.raises(Unreachable, match="timed out"):
            asyncio.run(asyncio.wait_for(AsyncClient(url, timeout=0.1).get("key"), LONG))


def test_a_blocking_client_without_tls_loads_no_large_module(endpoints: list[str]) -> None:
    program = "import sys, hivemind_client; hivemind_client.Client(sys.argv[1]).put('light', ''); print(*sys.modules)"
    loaded = run(sys.executable, "-S", "-c", program, endpoints[0]).split()
    assert "hivemind_client" in loaded
    assert not {"asyncio", "ssl", "http", "email"}.intersection(loaded)
