"""python_calls.py LIBRARY PORT CALL SIZE NAME: makes calls with `hivemind_client` or `consul`, and prints a count and the seconds.

`benches/src/bin/everyday_calls.rs` is its counterpart. NAME is a key, a prefix, a lock or a stream.
"""

import contextlib
import itertools
import sys
import time
from collections.abc import Callable

VALUE = "v" * 256

#: Each does its work once, and returns the number of items in its result.
Calls = dict[str, Callable[[], int]]


def hivemind_calls(port: int, size: int, name: str) -> Calls:
    import hivemind_client

    hive = hivemind_client.Client([f"http://127.0.0.1:{port}"])
    hive.get("connect")

    def lock() -> int:
        with hive.lock(name) as held:
            return held.token

    def transaction(number: int) -> bool:
        return len(hive.transaction().put(f"{name}{number}/a", VALUE).put(f"{name}{number}/b", VALUE).commit()) == 2

    def consume() -> int:
        revisions = set()

        def work(record: hivemind_client.Record) -> None:
            revisions.add(record.revision)
            if len(revisions) == size:
                hive.close()

        with contextlib.suppress(hivemind_client.Closed):
            hive.consume(name, f"python{time.time_ns()}", work)
        return len(revisions)

    return {
        "get": lambda: sum(hive.get(name) is not None for _ in range(size)),
        "put": lambda: len({hive.put(f"{name}{number}", VALUE) for number in range(size)}),
        "list": lambda: len(hive.list(name)),
        "watch": lambda: len(list(itertools.islice(hive.watch(name), size))),
        "transaction": lambda: sum(map(transaction, range(size))),
        "lock": lambda: len({lock() for _ in range(size)}),
        "append": lambda: len({hive.append(name, "a.b", VALUE) for _ in range(size)}),
        "consume": consume,
        "instances": lambda: len(hive.instances(name)),
    }


def consul_calls(port: int, size: int, name: str) -> Calls:
    import base64

    import consul  # type: ignore[import-untyped, import-not-found, unused-ignore]

    agent = consul.Consul(port=port, consistency="consistent")
    agent.kv.get("connect")

    def lock() -> bool:
        session = agent.session.create(ttl=15, lock_delay=0)
        is_held = agent.kv.put(name, "", acquire=session)
        agent.session.destroy(session)
        return bool(is_held)

    def transaction(number: int) -> bool:
        value = base64.b64encode(VALUE.encode()).decode()
        steps = [{"KV": {"Verb": "set", "Key": f"{name}{number}/{key}", "Value": value}} for key in "ab"]
        return len(agent.txn.put(steps)["Results"]) == 2

    return {
        "get": lambda: sum(agent.kv.get(name)[1] is not None for _ in range(size)),
        "put": lambda: sum(agent.kv.put(f"{name}{number}", VALUE) for number in range(size)),
        "list": lambda: len(agent.kv.get(name, recurse=True)[1]),
        "transaction": lambda: sum(map(transaction, range(size))),
        "lock": lambda: sum(lock() for _ in range(size)),
        "instances": lambda: len(agent.health.service(name, passing=True)[1]),
    }


if __name__ == "__main__":
    library, port, call, size, name = sys.argv[1:]
    calls = (consul_calls if library == "consul" else hivemind_calls)(int(port), int(size), name)
    start = time.perf_counter()
    print(calls[call](), time.perf_counter() - start)
