"""A caller cancels each call after a deadline of its own."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from hivemind_client import AsyncClient, Client, Unreachable, _connection

from harness import Cluster
from harness.relay import Relay
from scene import LONG, TIMEOUT


def test_cancelled_calls_move_the_client_on_but_cancelled_long_polls_do_not(cluster: Cluster, endpoints: list[str]) -> None:
    hanging: list[str] = []

    def hangs(path: str) -> bool:
        if "wait=" in path or "silent" in path:
            hanging.append(path)
        return path in hanging

    async def main(first: str) -> None:
        async with AsyncClient([first, endpoints[1]]) as client:

            async def watch() -> None:
                async for _ in client.watch("deadlines/"):
                    pass

            watcher = asyncio.create_task(watch())
            while not hanging:
                await asyncio.sleep(0.05)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(watcher, 1)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(client.get("silent"), 1)
            assert await client.get("silent") is None

    with Relay(cluster.founder) as relay:
        relay.hangs = hangs
        asyncio.run(asyncio.wait_for(main(relay.url), 60))
    assert sum("silent" in path for path in hanging) == 1


def test_the_wait_for_a_restart_ends_with_the_callers_deadline(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """Without the deadline, each call would outlast this test."""
    monkeypatch.setattr(_connection.Connection.outlast_restart, "__defaults__", (LONG, False))
    with Relay(cluster.founder) as relay:
        hasty, patient = Client(relay.url, timeout=2), Client(relay.url, timeout=LONG)
        assert hasty.get("deadline") is patient.get("deadline") is None

    with ThreadPoolExecutor() as pool:
        for call in [pool.submit(hasty.put, "deadline", ""), pool.submit(patient.lock("deadline", wait=1).__enter__)]:
            assert isinstance(call.exception(TIMEOUT), Unreachable)
