"""Thousands of clients keep their locks through each entrance of a daemon, beside connections that send nothing.

Each client has one connection for its session, and a second one for a long poll or an event stream. All start at
once, and none retries. It fails if a request gets an error, if a lock is lost, or if a watcher misses a change.
"""

import argparse
import asyncio
import collections
import contextlib
import json
import resource
import socket
import ssl
import sys
import time
from collections.abc import Coroutine
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import Cluster, Node, run, until
from harness.network import free_port
from harness.report import Figure, report

ENTRANCES = ("tcp", "tls", "socket", "consul")
#: Clients of this address count as remote. It exists only in the network namespace of the benchmark.
REMOTE = "192.0.2.1"
#: Fewer than the kernel queues for a listener. Above that, it drops attempts, or refuses them on a Unix socket.
CONNECTING_AT_ONCE = 2000


@dataclass
class Connection:
    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter
    credential: str

    async def begin(self, line: str, body: object = None, accept: str = "*/*") -> dict[str, str]:
        """Sends a request, and returns the headers of its response."""
        data = "" if body is None else json.dumps(body)
        headers = f"Host: localhost\r\nAuthorization: Bearer {self.credential}\r\nAccept: {accept}\r\nContent-Type: application/json"
        self.writer.write(f"{line} HTTP/1.1\r\n{headers}\r\nContent-Length: {len(data)}\r\n\r\n{data}".encode())
        status, *fields = (await self.reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        if status.split()[1] not in ("200", "304"):
            raise OSError(f"{status}: {(await self.reader.read(130)).decode()}")
        return dict(field.split(": ", 1) for field in fields)

    async def send(self, line: str, body: object = None) -> tuple[dict[str, str], str]:
        headers = await self.begin(line, body)
        return headers, (await self.reader.readexactly(int(headers.get("content-length", 0)))).decode()


class Load:
    """The clients of one entrance."""

    def __init__(self, node: Node, entrance: str, credential: str, options: argparse.Namespace) -> None:
        self.node, self.entrance, self.credential, self.options = node, entrance, credential, options
        self.prefix = f"{node.name}-{entrance}"
        self.is_consul = entrance == "consul"
        consul_port = int(node.settings["consul_api.listen"].split(":")[1])
        self.address = (REMOTE if entrance == "tls" else "127.0.0.1", consul_port if self.is_consul else node.ports.http)
        self.tls = ssl.create_default_context(cadata=node.hivemind("ca")) if entrance == "tls" else None
        self.connecting = asyncio.Semaphore(CONNECTING_AT_ONCE)
        self.writers: list[asyncio.StreamWriter] = []
        self.errors: collections.Counter[str] = collections.Counter()
        self.slowest_renewal = 0.0

    async def open(self, tls: ssl.SSLContext | None) -> Connection:
        async with self.connecting:
            if self.entrance == "socket":
                # Only a blocking socket waits while the queue of the listener is full.
                local = socket.socket(socket.AF_UNIX)
                local.connect(str(self.node.socket))
                reader, writer = await asyncio.open_unix_connection(sock=local)
            else:
                reader, writer = await asyncio.open_connection(*self.address, ssl=tls, server_hostname=self.node.name if tls else None)
        self.writers.append(writer)
        return Connection(reader, writer, self.credential)

    async def stay_silent(self) -> None:
        while True:
            with contextlib.suppress(OSError), contextlib.closing((connection := await self.open(None)).writer):
                await connection.reader.read()

    async def hold(self, number: int) -> None:
        """Takes a lock, and keeps it for longer than its TTL."""
        connection, ttl, key = await self.open(self.tls), self.options.ttl, f"{self.prefix}/{number}/lock"
        if self.is_consul:
            _, created = await connection.send("PUT /v1/session/create", {"TTL": f"{ttl}s", "Checks": []})
            session = json.loads(created)["ID"]
            await connection.send(f"PUT /v1/kv/{key}?acquire={session}")
            renewal, check = f"PUT /v1/session/renew/{session}", f"GET /v1/kv/{key}"
        else:
            _, created = await connection.send(f"POST /api/v1/sessions?ttl={ttl}s")
            session = json.loads(created)["id"]
            await connection.send(
                "POST /api/v1/transactions", {"steps": [{"action": "acquire", "key": key, "session": session, "value": ""}]}
            )
            renewal, check = f"POST /api/v1/sessions/{session}/renew", f"GET /api/v1/entries?prefix={key}"
        for _ in range(4):
            await asyncio.sleep(ttl / 3)
            start = time.monotonic()
            await connection.send(renewal)
            self.slowest_renewal = max(self.slowest_renewal, time.monotonic() - start)
        assert session in (await connection.send(check))[1], "a lock was lost"

    async def watch(self, number: int) -> None:
        """Waits for the last write. Each tenth event stream has the members instead, which a non-voter gets from a voter."""
        connection, key = await self.open(self.tls), f"{self.prefix}-end"
        if not self.is_consul and number % 20 == 0:
            await connection.begin("GET /api/v1/members", accept="text/event-stream")
            await connection.reader.readuntil(b'"other"')
        elif not self.is_consul and number % 2 == 0:
            await connection.begin(f"GET /api/v1/kv?prefix={key}", accept="text/event-stream")
            await connection.reader.readuntil(b"finished")
        else:
            path, header = (f"/v1/kv/{key}?raw&index", "x-consul-index") if self.is_consul else (f"/api/v1/kv/{key}?after", "etag")
            position, text = "0", ""
            while text != "finished":
                headers, text = await connection.send(f"GET {path}={position}&wait=60s")
                position = headers[header].strip('"')

    async def succeeds(self, client: Coroutine[Any, Any, None]) -> bool:
        try:
            await asyncio.wait_for(client, 3 * self.options.ttl + 60)
        except (OSError, EOFError, AssertionError) as error:
            self.errors[repr(error)] += 1
            return False
        return True

    async def measure(self) -> Figure:
        numbers = range(self.options.clients)
        await asyncio.to_thread(self.node.request, "PUT", f"/api/v1/kv/{self.prefix}-end", b"running")
        silent = [asyncio.create_task(self.stay_silent()) for _ in range(self.options.silent)]
        watchers = asyncio.gather(*(self.succeeds(self.watch(number)) for number in numbers))
        held = sum(await asyncio.gather(*(self.succeeds(self.hold(number)) for number in numbers)))
        await asyncio.to_thread(self.node.request, "PUT", f"/api/v1/kv/{self.prefix}-end", b"finished")
        told = sum(await watchers)
        for task in silent:
            task.cancel()
        for writer in self.writers:
            writer.transport.abort()
        memory = Path(f"/proc/{self.node.program.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]
        line = f"{self.node.name}, {self.entrance}: of {len(numbers)} clients, {held} keep their lock, and {told} get the change"
        line += f"; slowest renewal {self.slowest_renewal:.1f} s; peak memory so far {int(memory) // 1000} MB"
        return line + "".join(f"\n{count} times: {error}" for error, count in self.errors.most_common(5)), not self.errors


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", type=int, default=5000)
    parser.add_argument("--silent", type=int, default=2000, help="connections that send nothing, and return when they are closed")
    parser.add_argument("--ttl", type=int, default=30, help="of the sessions, in seconds")
    parser.add_argument("--only", choices=ENTRANCES, nargs="+", default=ENTRANCES)
    parser.add_argument("--nodes", choices=["voter", "non-voter"], nargs="+", default=["voter", "non-voter"])
    options = parser.parse_args()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    run("ip", "address", "add", f"{REMOTE}/32", "dev", "lo")
    with Cluster() as cluster:
        nodes = {name: Node(cluster, name) for name in ("voter", "non-voter", "other")}
        for node in nodes.values():
            node.roles += ["host", "consul_api"] if node.name != "other" else []
            node.grants.append("write global/kv")
            node.prefix = ["env", f"HIVEMIND_SET_HTTP_LISTEN=0.0.0.0:{node.ports.http}"]
        for name in ("voter", "non-voter"):
            nodes[name].settings["consul_api.listen"] = f"127.0.0.1:{free_port()}"
        cluster.bootstrap([nodes["voter"]])
        cluster.admit(nodes["non-voter"])
        cluster.admit(nodes["other"])
        credential = cluster.founder.hivemind("credential", "create", "clients", "--right", "write")
        until(lambda: nodes["non-voter"].request("PUT", "/api/v1/kv/ready", b"1"))
        loads = (Load(nodes[name], entrance, credential, options) for name in options.nodes for entrance in options.only)
        return report(asyncio.run(load.measure()) for load in loads)


if __name__ == "__main__":
    sys.exit(main())
