"""The blocking client stops in order, whatever asks it to."""

import contextlib
import signal
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from types import FrameType

import pytest
from hivemind_client import Client, Closed, Conflict, Error, LockLost, Record

from harness import send, until
from scene import ENDPOINT, LONG, TIMEOUT, Scene


@pytest.fixture
def client(scene: Scene) -> Iterator[Client]:
    """SIGTERM closes it."""
    with Client(scene.url, timeout=TIMEOUT * 2) as opened:
        former = signal.signal(signal.SIGTERM, lambda *_: opened.close(wait=LONG))
        yield opened
        signal.signal(signal.SIGTERM, former)


def terminate() -> None:
    signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGTERM)


def test_work_finishes_with_the_whole_client_after_a_signal(scene: Scene, client: Client) -> None:
    handlers = [signal.getsignal(number) for number in signal.Signals]

    def work(_: Record) -> None:
        assert handlers == [signal.getsignal(number) for number in signal.Signals]
        terminate()
        with client.lock(f"{scene.name}-inner") as inner:
            assert inner.is_held()
            client.put(scene.name, "finished")
        assert scene.is_locked() and scene.is_registered()

    client.register(scene.name, "one", ENDPOINT)
    with pytest.raises(Closed), client.lock(scene.name, ttl=LONG):
        client.consume(scene.name, "work", work)
    scene.assert_released("second")
    with pytest.raises(Closed):
        client.get(scene.name)


def test_close_waits_for_a_leader_whose_lock_is_still_renewed(scene: Scene, client: Client) -> None:
    leads = threading.Event()

    def lead() -> None:
        with client.lock(scene.name, ttl=6) as lock:
            leads.set()
            assert lock.wait_until_lost(TIMEOUT)
            lease = scene.node.request("GET", f"/srv/{scene.name}/leader")
            until(lambda: scene.node.request("GET", f"/srv/{scene.name}/leader") != lease)

    with ThreadPoolExecutor() as pool:
        leader = pool.submit(lead)
        assert leads.wait(TIMEOUT)
        client.close(wait=TIMEOUT)
        assert not scene.is_locked()
        leader.result()


def test_close_ends_each_wait_without_an_answer_of_the_node(scene: Scene, client: Client) -> None:
    waits = scene.hang_waits()
    scene.node.request("POST", f"/srv/{scene.name}/leader?ttl=10m", {"name": "other"})
    with ThreadPoolExecutor() as pool:
        ends = [
            pool.submit(client.consume, scene.name, "work", lambda _: None).exception,
            pool.submit(client.lock(scene.name).__enter__).exception,
            pool.submit(client.watch(scene.name).__next__).exception,
        ]
        assert all(waits.acquire(timeout=TIMEOUT) for _ in ends)
        client.close(wait=0)
        assert [type(end(TIMEOUT)) for end in ends] == [Closed] * 3


def test_a_record_that_arrives_after_the_signal_is_returned(scene: Scene, client: Client) -> None:
    def loses(_: str, answer: bytes) -> bool:
        if b"first" in answer:
            terminate()
        return False

    scene.relay.loses = loses
    with pytest.raises(Closed):
        client.consume(scene.name, "work", lambda _: None)
    scene.assert_released("first")


@pytest.mark.parametrize("interruption", [KeyboardInterrupt, SystemExit])
def test_interrupted_work_loses_no_attempt(scene: Scene, client: Client, interruption: type[BaseException]) -> None:
    def work(record: Record) -> None:
        if record.text == "second":
            raise interruption

    with pytest.raises(interruption), client.register(scene.name, "one", ENDPOINT), client.lock(scene.name, ttl=LONG):
        client.consume(scene.name, "work", work)
    scene.assert_released("second")


@pytest.mark.parametrize("arrives", [False, True])
@pytest.mark.parametrize(("number", "next_text"), list(enumerate(["first"] * 5 + ["second"] * 2)))
def test_an_exit_during_any_request_leaves_nothing_taken(scene: Scene, client: Client, number: int, next_text: str, arrives: bool) -> None:
    """The requests: register, get the turn, lock, find the consumer, take a record, settle it, release."""

    def interrupt() -> None:
        terminate()
        # If a signal arrives just before a read begins, Python handles it only after that read.
        scene.relay.ended.set()

    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    scene.interrupt_request(number, interrupt, arrives=arrives)
    with pytest.raises(SystemExit), client.register(scene.name, "one", ENDPOINT), client.lock(scene.name, ttl=LONG):
        client.consume(scene.name, "work", lambda _: client.close())
    scene.assert_released(next_text)


# An interruption can come before a coroutine has started.
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_a_client_works_after_an_interruption_in_any_function_of_its_transport(endpoints: list[str]) -> None:
    """An interruption must leave no lock taken, and no answer for the next request."""
    tried: set[object] = set()

    def interrupt_at_new_place(frame: FrameType, event: str, _: object) -> None:
        is_transport = frame.f_globals["__name__"].startswith(("hivemind_client._http", "hivemind_client._blocking_runtime"))
        if event == "call" and is_transport and frame.f_code not in tried:
            tried.add(frame.f_code)
            raise KeyboardInterrupt

    with Client(endpoints) as client:
        client.put("uninterrupted", "1")
        is_complete = False
        while not is_complete:
            with contextlib.suppress(KeyboardInterrupt):
                sys.setprofile(interrupt_at_new_place)
                is_complete = client.get("missing") is None
            sys.setprofile(None)
            assert client.get("uninterrupted")
    assert len(tried) > 10


def test_only_a_failed_condition_of_a_transaction_is_a_conflict(scene: Scene, client: Client) -> None:
    with client.lock(scene.name, ttl=LONG) as lock:
        with pytest.raises(Conflict):
            client.transaction().check_lock(lock).check(scene.name, lock.token).commit()
        with pytest.raises(Error) as invalid:
            client.transaction().put("", "").commit()
        assert not isinstance(invalid.value, Conflict)
        with pytest.raises(Error, match="another region"):
            Client(scene.url, region="eu").transaction().check_lock(lock)
        send(scene.node.ports.http, "DELETE", f"/srv/{scene.name}/leader", headers={"If-Match": str(lock.token)})
        with pytest.raises(LockLost):
            client.transaction().check_lock(lock).put(scene.name, "").commit()
