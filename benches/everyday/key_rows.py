"""Keys, transactions, watches, sessions and locks."""

import base64
import itertools
import json
from collections.abc import Callable, Iterable
from pathlib import Path

from browser import console_row
from connections import Http, Request
from measuring import System
from rows import Row, Task
from servers import Consul, Etcd, Hivemind, HttpSystem, printing

VALUE = "v" * 256
#: Consul allows no more in a transaction.
MAX_STEPS = 64


def base_64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def put(system: System, key: str, value: str = VALUE) -> Request:
    if isinstance(system, Etcd):
        return Request("POST", "/v3/kv/put", {"key": base_64(key), "value": base_64(value)})
    return Request("PUT", f"/v1/kv/{key}" if isinstance(system, Consul) else f"/api/v1/kv/{key}", value.encode())


def get(system: System, key: str) -> Request:
    """A linearizable read."""
    if isinstance(system, Etcd):
        return Request("POST", "/v3/kv/range", {"key": base_64(key)})
    return Request("GET", f"/v1/kv/{key}?raw&consistent" if isinstance(system, Consul) else f"/api/v1/kv/{key}")


def local_get(system: System, key: str) -> Request:
    """A read of the server's own replica or cache."""
    if isinstance(system, Etcd):
        return Request("POST", "/v3/kv/range", {"key": base_64(key), "serializable": True})
    return Request("GET", f"/v1/kv/{key}?raw&stale" if isinstance(system, Consul) else f"/api/v1/kv/{key}?consistency=local")


def transaction(system: System, keys: Iterable[str]) -> Request:
    value = base_64(VALUE)
    if isinstance(system, Etcd):
        return Request("POST", "/v3/kv/txn", {"success": [{"request_put": {"key": base_64(key), "value": value}} for key in keys]})
    if isinstance(system, Consul):
        return Request("PUT", "/v1/txn", [{"KV": {"Verb": "set", "Key": key, "Value": value}} for key in keys])
    return Request("POST", "/api/v1/transactions", {"steps": [{"action": "set", "key": key, "value": VALUE} for key in keys]})


def values_in(output: str | bytes) -> int:
    text = output if isinstance(output, str) else output.decode()
    # A table shortens long values.
    return text.count(f" {VALUE[:20]}") or text.count(VALUE) or text.count(base_64(VALUE))


def fill_keys(system: HttpSystem, size: int, prefix: str = "data/") -> str:
    keys = [f"{prefix}{number:07}" for number in system.missing(prefix, size)]
    system.load(transaction(system, keys[start : start + MAX_STEPS]) for start in range(0, len(keys), MAX_STEPS))
    return prefix


def count_keys(system: System, prefix: str) -> int:
    if isinstance(system, Etcd):
        return system.prepare("get", "--prefix", "--keys-only", prefix).count(prefix)
    listing = ["get", "-keys", "-separator="] if isinstance(system, Consul) else ["export"]
    return system.prepare("kv", *listing, prefix).count(prefix)


def lists(*command: str) -> Task[HttpSystem]:
    return lambda system, size: values_in(system.call(*command, fill_keys(system, size)))


def import_keys(argument: Callable[[Path], object]) -> Task[HttpSystem]:
    def task(system: HttpSystem, size: int) -> int:
        prefix = f"{system.new_name()}/"
        file = system.new_file(json.dumps([{"key": f"{prefix}{number}", "flags": 0, "value": base_64(VALUE)} for number in range(size)]))
        system.call("kv", "import", argument(file))
        return count_keys(system, prefix)

    return task


def deletes(*command: str) -> Task[HttpSystem]:
    def task(system: HttpSystem, size: int) -> int:
        prefix = fill_keys(system, size, f"{system.new_name()}/")
        system.call(*command, prefix)
        return size - count_keys(system, prefix)

    return task


def history(hive: Hivemind, size: int) -> int:
    """Each size has a key of its own, because other rows push old versions out of the table's history."""
    key = f"changing{size}"
    hive.load(put(hive, key, f"version-{number}") for number in hive.missing(key, size))
    return hive.call("kv", "history", key).count("version-")


def cli_transaction(system: Hivemind | Etcd, size: int) -> int:
    prefix = f"{system.new_name()}/"
    keys = [f"{prefix}{number}" for number in range(size)]
    if isinstance(system, Etcd):
        system.call("txn", stdin=system.new_file("\n" + "".join(f"put {key} {VALUE}\n" for key in keys) + "\n\n"))
    else:
        system.call("kv", "transaction", system.new_file(json.dumps(transaction(system, keys).body)))
    return count_keys(system, prefix)


def puts(in_flight: int) -> Task[HttpSystem]:
    def task(system: HttpSystem, size: int) -> int:
        # Consul skips a write that changes nothing.
        value = system.new_name().ljust(len(VALUE), "v")
        return len(system.requests([put(system, f"put/{number}", value) for number in range(size)], in_flight))

    return task


def puts_at_non_voter(system: Hivemind | Consul, size: int) -> int:
    """Both get the requests of Consul's API."""
    value = system.new_name().ljust(len(VALUE), "v").encode()
    requests = [Request("PUT", f"/v1/kv/put/{number}", value) for number in range(size)]
    return sum(body.strip() == b"true" for body in system.requests(requests, 64, system.non_voter.port))


def gets(read: Callable[[System, str], Request]) -> Task[HttpSystem]:
    def task(system: HttpSystem, size: int) -> int:
        system.load([put(system, "one")])
        return sum(map(values_in, system.requests([read(system, "one")] * size)))

    return task


def transactions(system: HttpSystem, size: int) -> int:
    """Each sets ten keys."""
    prefix = f"{system.new_name()}/"
    system.requests([transaction(system, (f"{prefix}{number}/{step}" for step in range(10))) for number in range(size)])
    return count_keys(system, prefix) // 10


def http_list(system: HttpSystem, size: int) -> int:
    prefix, http = fill_keys(system, size), Http(system.port)
    with system.timed():
        if isinstance(system, Consul):
            return len(http.json("GET", f"/v1/kv/{prefix}?recurse"))
        if isinstance(system, Etcd):
            return len(http.json("POST", "/v3/kv/range", {"key": base_64(prefix), "range_end": base_64(f"{prefix}~")})["kvs"])
        page = http.json("GET", f"/api/v1/kv?prefix={prefix}&limit=1000")
        count, revision = len(page["records"]), page["revision"]
        while page.get("next"):
            page = http.json("GET", f"/api/v1/kv?prefix={prefix}&limit=1000&revision={revision}&after={page['next']}")
            count += len(page["records"])
        return count


def long_polls(port: int, path: str, count: int) -> list[Http]:
    readers = [Http(port) for _ in range(count)]
    for reader in readers:
        reader.send(Request("GET", path))
    return readers


def wake(system: System, readers: list[Http], port: int, change: Request) -> list[bytes]:
    """Times a change until all readers have their response."""
    writer = Http(port)
    system.settle()
    with system.timed():
        writer.ask(change)
        return [reader.receive() for reader in readers]


def watchers(system: Hivemind | Consul, size: int) -> int:
    http = Http(system.port)
    http.ask(put(system, "watched", system.new_name()))
    http.ask(get(system, "watched"))
    if isinstance(system, Consul):
        poll = f"/v1/kv/watched?raw&wait=60s&index={int(http.headers[b'x-consul-index'])}"
    else:
        poll = f"/api/v1/kv/watched?wait=60s&after={json.loads(http.headers[b'etag'])}"
    return sum(map(values_in, wake(system, long_polls(system.port, poll, size), system.port, put(system, "watched"))))


def event_streams(system: Hivemind | Etcd, size: int) -> int:
    """From ten changes of a key until all of `size` watchers have the last one."""
    key = f"{system.new_name()}/key"
    if isinstance(system, Etcd):
        watch, last = Request("POST", "/v3/watch", {"create_request": {"key": base_64(key)}}), base_64(VALUE)
    else:
        watch, last = Request("GET", f"/api/v1/kv?prefix={key}", headers="Accept: text/event-stream\r\n"), VALUE
    readers = [Http(system.port) for _ in range(size)]
    for reader in readers:
        reader.send(watch)
        reader.skip_to(b"200 OK")
    system.settle()
    with system.timed():
        system.requests(put(system, key, value) for value in [*"123456789", VALUE])
        for reader in readers:
            reader.skip_to(last.encode())
    return size


def cli_watch(hive: Hivemind, size: int) -> int:
    """Until the CLI has printed the keys that exist. It never ends, so the row lacks its CPU time and memory."""
    prefix = fill_keys(hive, size)
    with hive.timed():
        watcher = printing(hive, *hive.cli, "kv", "watch", prefix)
        assert watcher.process.stdout
        count = sum(prefix in line for line in itertools.islice(watcher.process.stdout, size))
    watcher.kill()
    return count


def new_session(system: System) -> Request:
    if isinstance(system, Etcd):
        return Request("POST", "/v3/lease/grant", {"TTL": 3600})
    if isinstance(system, Consul):
        return Request("PUT", "/v1/session/create", {"Name": "work", "TTL": "1h"})
    return Request("POST", "/api/v1/sessions?ttl=1h", {"name": "work"})


def end_session(system: System, created: bytes) -> Request:
    session = json.loads(created)
    if isinstance(system, Etcd):
        return Request("POST", "/v3/lease/revoke", {"ID": session["ID"]})
    if isinstance(system, Consul):
        return Request("PUT", f"/v1/session/destroy/{session['ID']}")
    return Request("DELETE", f"/api/v1/sessions/{session['id']}")


def session_cycles(system: HttpSystem, size: int) -> int:
    """Creates sessions, and ends them."""
    created = set(system.requests([new_session(system)] * size, 16))
    return len(system.requests([end_session(system, body) for body in created], 16))


def list_sessions(system: Hivemind | Etcd, size: int) -> int:
    system.load(new_session(system) for _ in system.missing("sessions", size))
    lines = system.call("lease" if isinstance(system, Etcd) else "session", "list").splitlines()
    return len(lines) - 1


def lock_cycles(hive: Hivemind, size: int) -> int:
    http = Http(hive.port)
    tokens = set()
    with hive.timed():
        for _ in range(size):
            token = http.json("POST", "/srv/job/leader?ttl=15s", {"name": "one"})["token"]
            http.ask(Request("DELETE", "/srv/job/leader", headers=f'If-Match: "{token}"\r\n'))
            tokens.add(token)
    return len(tokens)


def consul_lock_cycles(consul: Consul, size: int) -> int:
    session = json.loads(consul.load([new_session(consul)])[0])["ID"]
    cycle = [Request("PUT", f"/v1/kv/job?{verb}={session}") for verb in ("acquire", "release")]
    return sum(body.strip() == b"true" for body in consul.requests(cycle * size)) // 2


def contend(*lock: str) -> Task[System]:
    """All commands start at once, and wait for the same lock."""
    script = 'count=$1; shift; for _ in $(seq "$count"); do "$@" echo held & done; wait'
    return lambda system, size: system.command("sh", "-c", script, "sh", size, *system.cli, *lock).count("held")


ROWS = [
    Row("cli-kv-list", 2_000, lists("kv", "list"), lists("kv", "get", "-recurse"), lists("get", "--prefix")),
    Row("cli-kv-export", 2_000, lists("kv", "export"), lists("kv", "export"), lists("get", "--write-out=json", "--prefix")),
    Row("cli-kv-watch", 2_000, cli_watch),
    Row("http-kv-list", 2_000, http_list, http_list, http_list),
    console_row("keys", 2_000, fill_keys, "keys?name=data/", "0000001"),
    Row("cli-kv-import", 2_000, import_keys(str), import_keys("@{}".format), has_large_peers=False),
    Row(
        "cli-kv-delete-prefix",
        2_000,
        deletes("kv", "delete", "--yes", "--prefix"),
        deletes("kv", "delete", "-recurse"),
        deletes("del", "--prefix"),
    ),
    Row("cli-kv-history", 200, history),
    Row("cli-kv-transaction", 10, cli_transaction, etcd=cli_transaction),
    Row("http-kv-get", 100, gets(get), gets(get), gets(get)),
    Row("http-kv-get-local", 100, gets(local_get), gets(local_get), gets(local_get)),
    Row("http-kv-put", 30, puts(1), puts(1), puts(1)),
    Row("http-kv-put-64", 500, puts(64), puts(64), puts(64)),
    Row("http-kv-put-non-voter", 500, puts_at_non_voter, puts_at_non_voter),
    Row("http-transactions", 20, transactions, transactions, transactions),
    Row("http-watchers", 200, watchers, watchers),
    Row("http-event-streams", 100, event_streams, etcd=event_streams),
    Row("cli-session-list", 500, list_sessions, etcd=list_sessions),
    Row("http-sessions", 100, session_cycles, session_cycles, session_cycles),
    Row("http-locks", 20, lock_cycles, consul_lock_cycles),
    Row("cli-lock-contended", 4, contend("lock", "a", "--"), etcd=contend("lock", "a")),
]
