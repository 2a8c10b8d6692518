"""What only the client for asyncio has. `tests/system/libraries` has the stories that it shares with the other clients."""

import asyncio
import inspect
import threading

import hivemind_client
import pytest
from hivemind_client import AsyncClient, Closed, Error, Record

from harness import until
from scene import ENDPOINT, LONG, TIMEOUT, Scene


@pytest.mark.parametrize("name", ["Client", "Lock", "Registration", "Transaction"])
def test_both_clients_have_the_same_calls(name: str) -> None:
    def calls(item: type) -> dict[str, object]:
        return {
            method: [(one.name, one.kind, one.default) for one in inspect.signature(function).parameters.values()]
            for method, function in inspect.getmembers(item, inspect.isfunction)
            if not method.startswith("_")
        }

    assert calls(getattr(hivemind_client, name)) == calls(getattr(hivemind_client, f"Async{name}")) != {}


def cancel_all() -> None:
    for task in asyncio.all_tasks():
        task.cancel()


@pytest.mark.parametrize("arrives", [False, True])
@pytest.mark.parametrize(("number", "next_text"), list(enumerate(["first"] * 5 + ["second"] * 3)))
def test_cancelling_all_tasks_during_any_request_leaves_nothing_taken(scene: Scene, number: int, next_text: str, arrives: bool) -> None:
    """The requests: register, get the turn, lock, find the consumer, take a record, settle it, release, remove the instance."""

    async def main() -> None:
        loop = asyncio.get_running_loop()
        scene.interrupt_request(number, lambda: loop.call_soon_threadsafe(cancel_all), arrives=arrives)
        client = AsyncClient(scene.url)
        async with client, await client.register(scene.name, "one", ENDPOINT), client.lock(scene.name, ttl=LONG):
            await client.consume(scene.name, "work", lambda _: client.close())

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())
    scene.assert_released(next_text)


@pytest.mark.parametrize("is_insistent", [False, True])
def test_cancelled_work_loses_no_attempt(scene: Scene, is_insistent: bool) -> None:
    """The end of `asyncio.run` cancels once. The frameworks that build on anyio cancel again at each `await`."""
    is_working = asyncio.Event()

    async def work(record: Record) -> None:
        if record.text == "second":
            is_working.set()
            await asyncio.Future()

    async def serve() -> None:
        async with AsyncClient(scene.url) as client, client.lock(scene.name, ttl=LONG):
            await client.register(scene.name, "one", ENDPOINT)
            await client.consume(scene.name, "work", work)

    async def main() -> None:
        task = asyncio.create_task(serve())
        await asyncio.wait_for(is_working.wait(), TIMEOUT)
        while is_insistent and task.cancel():
            await asyncio.wait([task], timeout=0.001)

    asyncio.run(main())
    scene.assert_released("second")


def test_a_watch_continues_after_a_cancellation_and_ends_with_its_client(scene: Scene) -> None:
    async def main() -> None:
        async with asyncio.timeout(TIMEOUT), AsyncClient(scene.url, timeout=LONG) as client:
            watch = client.watch(scene.name)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(watch), 0.1)
            revision = await client.put(scene.name, "1")
            assert (await anext(watch)).revision == revision

            waits = scene.hang_waits()
            waiting = asyncio.ensure_future(anext(watch))
            assert await asyncio.to_thread(waits.acquire, timeout=TIMEOUT)
        assert isinstance(waiting.exception(), Closed)

    asyncio.run(main())


def test_a_client_needs_no_thread_and_outlives_its_event_loop(endpoints: list[str]) -> None:
    client = AsyncClient(endpoints)
    threads = set(threading.enumerate())

    async def main() -> None:
        async with client.lock("threads"), await client.register("threads", "one", ENDPOINT):
            await asyncio.gather(*(client.put(f"threads/{number}", "") for number in range(5)))
            assert set(threading.enumerate()) <= threads

    asyncio.run(main())
    asyncio.run(main())


def test_an_event_is_queued_once_and_only_at_the_first_node(scene: Scene, endpoints: list[str]) -> None:
    credential = scene.node.hivemind("credential", "create", scene.name, "--grant", "write global/*")
    losses = iter([True])
    scene.relay.loses = lambda *_: next(losses, False)

    async def main() -> None:
        async with AsyncClient([scene.url, endpoints[1]], credential=credential) as client:
            for text in ["once", "once", "last"]:
                await client.queue(scene.name, "job", text, idempotency_key=text)
            for key in ["", "ä", "a\n", "a" * 256]:
                with pytest.raises(Error, match="idempotency key"):
                    await client.queue(scene.name, "job", "", idempotency_key=key)

    asyncio.run(main())
    until(lambda: scene.node.texts(scene.name) == ["first", "second", "once", "last"])
