"""A forked child leaves the lock, the instance, the record and the connections of its parent alone."""

import sys

import pytest

from harness import Cluster, run, until
from scene import Scene

COMMON = """
import asyncio, atexit, multiprocessing, os, signal, sys
from pathlib import Path
from hivemind_client import AsyncClient, Client

url, name = sys.argv[1:3]

def connections():
    tcp = {f"socket:[{line.split()[9]}]" for line in Path("/proc/net/tcp").read_text().splitlines()}
    return tcp & {file.resolve().name for file in Path("/proc/self/fd").iterdir()}

def in_process(function):
    assert connections()
    child = multiprocessing.get_context("fork").Process(target=function)
    child.start()
    child.join()
    assert child.exitcode == 0

def report():
    print("the children have ended", flush=True)
    signal.pause()
"""

BLOCKING = """
def use_and_close():
    assert not connections()
    with client, registration, client.lock(f"{name}-child"):
        client.put(name, "child")

def work(record):
    for end in [sys.exit, lambda: 1 / 0, lambda: None]:
        if os.fork() == 0:
            return end()
        os.wait()
    in_process(use_and_close)
    assert client.get(name).text == "child" and lock.is_held()
    report()

with Client(url) as client, client.register(name, "one", "192.0.2.1:80") as registration, client.lock(name, ttl=600) as lock:
    atexit.register(client.close)
    atexit.register(registration.end)
    client.consume(name, "work", work)
"""

ASYNCIO = """
async def main():
    async def use_and_close():
        assert not connections()
        async with client, registration, client.lock(f"{name}-child"):
            await client.put(name, "child")

    async def work(record):
        in_process(lambda: asyncio.run(use_and_close()))
        assert (await client.get(name)).text == "child"
        report()

    async with AsyncClient(url) as client, await client.register(name, "one", "192.0.2.1:80") as registration, client.lock(name, ttl=600):
        await client.consume(name, "work", work)

asyncio.run(main())
"""


@pytest.mark.parametrize("source", [BLOCKING, ASYNCIO], ids=["blocking", "asyncio"])
def test_the_clean_up_of_a_child_releases_nothing_of_its_parent(cluster: Cluster, endpoints: list[str], scene: Scene, source: str) -> None:
    program = cluster.spawn(scene.name, sys.executable, "-c", COMMON + source, endpoints[0], scene.name)
    try:
        until(lambda: "the children have ended" in program.log.read_text())
        assert scene.is_locked()
        assert scene.is_registered()
        assert scene.next_record() is None
    finally:
        program.kill()
        print(program.log.read_text())


PRE_FORKING = """
with Client(url) as client:
    registration = client.register(name, "one", "192.0.2.1:80")
    child = os.fork()
    if child == 0:
        if sys.argv[3] == "registers":
            client.register(name, "one", "192.0.2.1:80")
        os.kill(os.getpid(), signal.SIGSTOP)
    os.waitpid(child, os.WUNTRACED)
    try:
        registration.end()
    finally:
        os.kill(child, signal.SIGKILL)
"""


@pytest.mark.parametrize("child", ["registers", "inherits"])
def test_a_child_keeps_an_instance_only_if_it_has_registered_it(endpoints: list[str], scene: Scene, child: str) -> None:
    run(sys.executable, "-c", COMMON + PRE_FORKING, endpoints[0], scene.name, child)
    assert scene.is_registered() == (child == "registers")
