"""One list of stories for the embedded client, the HTTP client and the Python package.

The package runs with the Python of the system, with the newest one, and with asyncio. All five go through each story at the same time.
"""

import contextlib
import itertools
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from drivers import TIMEOUT, Failure
from harness import paused, send, until

BINARY = bytes(range(256))
TEMPORARY = {"no-quorum", "unavailable", "outcome-unknown", "too-many-requests"}


@pytest.fixture(scope="module")
def drivers(started_site):
    started_site.start_drivers()
    return started_site.drivers


@pytest.fixture(autouse=True)
def working_drivers(site, drivers):
    for driver in drivers:
        until(driver.works)


def with_each(site, story):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(story, site.drivers))


def for_each_client(story):
    def test(site):
        with_each(site, lambda client: story(site, client))

    return test


def failure_of(call, *arguments, **options):
    with pytest.raises(Failure) as raised:
        call(*arguments, **options)
    return raised.value.kind, raised.value.may_have_changed


def number(record):
    return int(bytes.fromhex(record["value"])) if record else 0


@for_each_client
def test_keys_keep_their_names_and_bytes(site, client):
    keys = sorted(f"keys/{client.name}/{name}" for name in ["a", "a/../b", "ä?#%41+&", "."])
    records = [{"subject": key, "value": BINARY.hex(), "revision": client("put", key, BINARY)} for key in keys]
    assert client("list", f"keys/{client.name}/") == [client("get", key) for key in keys] == records
    assert [client("delete", keys[0]), client("delete", keys[0]), client("get", keys[0])] == [True, False, None]
    assert failure_of(client, "put", "a b", b"") == ("bad-request", False)
    assert failure_of(client, "append", "missing", "a", b"") == ("not-found", False)
    assert failure_of(client, "consume", "missing", "a") == ("not-found", False)
    assert failure_of(client, "lock", "a\nb", 15, 15) == ("bad-request", False)


@for_each_client
def test_a_list_has_all_its_pages(site, client):
    keys = [f"pages/{client.name}/{place:04}" for place in range(1100)]
    for start in range(0, len(keys), 100):
        client("transaction", {}, dict.fromkeys(keys[start : start + 100], b""))
    assert [record["subject"] for record in client("list", f"pages/{client.name}/")] == keys


@for_each_client
def test_a_transaction_writes_all_or_nothing(site, client):
    first, second = f"steps/{client.name}/1", f"steps/{client.name}/2"
    revision = client("put", first, b"0")
    assert failure_of(client, "transaction", {first: 0}, {first: b"1", second: b"2"}) == ("changed", False)
    assert client("get", second) is None
    client("transaction", {first: revision}, {first: b"1", second: b"2"})
    assert [number(record) for record in client("list", f"steps/{client.name}/")] == [1, 2]


@for_each_client
def test_an_oversized_value_changes_nothing(site, client):
    key = f"large/{client.name}"
    revision = client("put", key, bytes(512 << 10))
    for size in [(512 << 10) + 1, 3 << 20]:
        assert failure_of(client, "put", key, bytes(size)) == ("too-large", False)
        assert failure_of(client, "transaction", {}, {key: bytes(size)}) == ("too-large", False)
    assert client("get", key)["revision"] == revision


@for_each_client
def test_a_revoked_credential_changes_nothing_and_loses_its_lock(site, client):
    created = json.loads(site.tool("credential", "create", client.name, "--grant", "write global/*", "--json"))
    key, secret = f"revoked/{client.name}", created["secret"]
    until(lambda: client.works(credential=secret))
    client("put", key, b"1", credential=secret)
    watch = client.begin("watch", key, credential=secret)
    lock = client.begin("lock", f"revoked-{client.name}", 6, TIMEOUT, credential=secret)
    assert watch.next() and lock.next()
    site.tool("credential", "revoke", created["id"])
    assert failure_of(client, "put", key, b"2", credential=secret) == ("unauthorized", False)
    assert lock.reply(True).next() is False
    assert number(client("get", key)) == 1
    client("put", key, b"3")
    assert failure_of(watch.next) == ("unauthorized", False)


def watch_until_failure(watch):
    """Another story can cause a gap, after which keys come again. None may seem deleted."""
    while True:
        assert watch.next()["value"] is not None


@for_each_client
def test_a_list_or_watch_fails_when_a_key_becomes_protected_unless_it_may_be_partial(site, client):
    prefix = f"guarded/{client.name}/"
    for name in ["open", "secret"]:
        client("put", prefix + name, b"1")
    watch, partial = client.begin("watch", prefix), client.begin("watch_partial", prefix)
    assert watch.next() and partial.next()
    site.tool("kv", "protect", prefix + "secret")
    assert failure_of(watch_until_failure, watch) == ("forbidden", False)
    for call in ["list", "list_stale", "watch"]:
        assert failure_of(client, call, prefix) == ("forbidden", False)
    assert client("list_partial", prefix) == client("list", prefix + "o") == [client("get", prefix + "open")]
    revision = client("put", prefix + "open", b"2")
    while partial.next()["revision"] != revision:
        pass


@for_each_client
def test_a_list_or_watch_fails_when_its_grant_is_lost_unless_it_may_be_partial(site, client):
    name, path = f"moved-{client.name}", f"moved/{client.name}"
    grant = f"read global/kv/{path}"
    secret = site.tool("credential", "create", name, "--grant", grant)
    client("put", f"{path}/a", b"1")

    def may_list():
        with contextlib.suppress(Failure):
            return client("list", f"{path}/", credential=secret)

    until(may_list)
    assert failure_of(client, "list", "moved/", credential=secret) == ("forbidden", False)
    assert client("list_partial", "moved/", credential=secret) == client("list", f"{path}/")
    watch = client.begin("watch", f"{path}/", credential=secret)
    assert watch.next()
    site.tool("credential", "set", name, "--revoke", grant, "--grant", "read global/kv/elsewhere")
    assert failure_of(watch_until_failure, watch) == ("forbidden", False)


@for_each_client
def test_a_lock_and_an_instance_last_until_their_program_ends_them(site, client):
    name = f"lasting-{client.name}"

    def instances():
        return send(site.nodes[0].ports.http, "GET", f"/srv/{name}").json()

    registration = client.begin("register", name, "one", "http://192.0.2.1:8080")
    registration.next()
    registered = instances()
    lock = client.begin("lock", f"lock-{name}", 15, 0)
    token = lock.next()
    # That is longer than both lifetimes.
    assert failure_of(client, "lock", f"lock-{name}", 15, 17) == ("conflict", False)
    assert instances() == registered != {}
    successor = client.begin("lock", f"lock-{name}", 15, TIMEOUT)
    assert lock.reply(False).next() is True
    assert successor.next() > token
    successor.reply(False).next()
    registration.reply(False).next()
    assert instances() == {}


@for_each_client
def test_an_instance_stays_until_its_last_registration_ends(site, client):
    name = f"shared-{client.name}"
    old, new = (client.begin("register", name, "one", "http://192.0.2.1:8080") for _ in range(2))
    assert old.next() is new.next() is None
    old.reply(False).next()
    assert send(site.nodes[0].ports.http, "GET", f"/srv/{name}/one").status == 200
    new.reply(False).next()
    assert send(site.nodes[0].ports.http, "GET", f"/srv/{name}/one").status == 404


@for_each_client
def test_a_watch_tells_when_its_first_listing_is_complete(site, client):
    prefix = f"listed/{client.name}/"
    empty = client.begin("watch_listing", prefix, False)
    assert empty.next() == [[], False]
    keys = [f"{prefix}{place:04}" for place in range(1100)]
    for start in range(0, len(keys), 100):
        client("transaction", {}, dict.fromkeys(keys[start : start + 100], b""))
    assert empty.next()[0]["subject"] == keys[0]
    listed, is_stale = client("watch_listing", prefix, True)
    assert ([record["subject"] for record in listed], is_stale) == (keys, False)


@for_each_client
def test_each_call_reports_a_missing_grant(site, client):
    secret = site.tool("credential", "create", f"stranger-{client.name}", "--grant", "write global/elsewhere")
    until(lambda: failure_of(client, "get", "a", credential=secret)[0] != "unauthorized")
    for call in [
        *[(name, "a") for name in ["get", "get_stale", "list", "list_stale", "watch", "delete", "lead_until"]],
        ("watch_listing", "a", True),
        ("put", "a", bytes(500_000)),
        ("transaction", {}, {"a": b""}),
        ("append", "kv", "a", b""),
        ("consume", "kv", "a"),
        ("register", "a", "one", "192.0.2.1:80"),
    ]:
        assert failure_of(client, *call, credential=secret) == ("forbidden", False), call[0]


@for_each_client
def test_a_watch_ends_when_it_loses_its_grant(site, client):
    name = f"demoted-{client.name}"
    secret = site.tool("credential", "create", name, "--grant", "write global/kv")
    until(lambda: client.works(credential=secret))
    client("put", name, b"")
    watch = client.begin("watch", name, credential=secret)
    watch.next()
    site.tool("credential", "set", name, "--revoke", "write global/kv", "--grant", "read global/elsewhere")
    later = []

    def follow_change():
        client("put", name, b"")
        later.append(watch.next())

    assert failure_of(until, follow_change) == ("forbidden", False)
    # A non-voter can get a change for its cache before gossip brings it the new grants.
    assert later == [] or client.name == "embedded"


@for_each_client
def test_a_failed_record_comes_again_later_and_can_be_retried_alone(site, client):
    stream = f"failing-{client.name}"
    site.tool("stream", "create", stream)
    site.tool("consumer", "create", stream, "work", "--max-attempts", "3")
    bad, good = (client("append", stream, subject, b"") for subject in ["bad", "good"])
    worker = client.begin("consume", stream, "work")
    seen = []
    for _ in range(4):
        record, attempt = worker.next()
        seen.append((record["revision"], attempt))
        worker.reply(record["subject"] == "good")
    assert seen == [(bad, 1), (good, 1), (bad, 2), (bad, 3)]

    def consumer():
        return json.loads(site.tool("consumer", "show", stream, "work", "--json"))

    [failed] = until(lambda: consumer()["failed_records"])
    written = send(site.nodes[0].ports.http, "GET", f"/api/v1/streams/{stream}/records").json()["records"][0]
    # Both are times of the region, which has kept the delays of 1 s and 2 s.
    assert failed["time_ms"] - written["time_ms"] >= 3000
    site.tool("consumer", "retry", stream, "work")
    assert worker.next() == [{"subject": "bad", "value": "", "revision": bad}, 1]
    worker.reply(True)
    until(lambda: consumer()["pending"] == consumer()["failed"] == 0)


@for_each_client
def test_an_invalid_key_in_a_transaction_is_not_a_conflict(site, client):
    for key in ["", "a\nb", "a" * 5000]:
        assert failure_of(client, "transaction", {}, {key: b""}) == ("bad-request", False)


@for_each_client
def test_a_worker_that_stops_finishes_its_record_and_takes_no_other(site, client):
    stream = f"stopping-{client.name}"
    site.tool("stream", "create", stream)
    # A record that is not settled would hold up its subject for longer than this test waits.
    site.tool("consumer", "create", stream, "work", "--ack-timeout", "10m")
    for revision in [client("append", stream, "job", b"") for _ in range(3)]:
        worker = client.begin("consume_until", stream, "work")
        assert worker.next() == [{"subject": "job", "value": "", "revision": revision}, 1]
        assert worker.stop().reply(True).next() == "stopped"
    idle = client.begin("consume_until", stream, "work")
    assert site.nodes[0].api(f"streams/{stream}/consumers/work")["pending"] == 0
    assert idle.stop().next() == "stopped"


@for_each_client
def test_a_leader_that_stops_hands_over_when_its_work_has_ended(site, client):
    name = f"jobs/{client.name}:42"
    leader = client.begin("lead_until", name)
    token = leader.next()
    successor = client.begin("lead_until", name)
    quitter = client.begin("lead_until", name)
    assert leader.stop().next() == "stopping"
    assert failure_of(client, "lock", name, 15, 1) == ("conflict", False)
    assert quitter.stop().next() == "stopped"
    assert successor.lines.empty()
    assert leader.reply(True).next() == "stopped"
    # The lifetime of the lock is longer than this test waits.
    assert successor.next() > token
    assert successor.stop().next() == "stopping"
    assert successor.reply(True).next() == "stopped"


@for_each_client
def test_a_transaction_that_requires_a_lock_writes_only_while_it_is_held(site, client):
    name = f"user:{client.name}"
    key = f"guarded/{client.name}"
    writer = client.begin("guarded_put", name, key)
    token = writer.next()
    writer.reply(True).next()
    assert client("delete", key)

    # The holder learns of this only with its next renewal.
    assert send(site.nodes[0].ports.http, "DELETE", f"/srv/{name}/leader", headers={"If-Match": str(token)}).status == 200
    successor = client.begin("lock", name, 15, 0)
    successor.next()
    assert failure_of(writer.reply(True).next) == ("conflict", False)
    assert client("get", key) is None
    assert successor.reply(False).next() is True


@for_each_client
def test_a_service_is_found_by_its_written_name(site, client):
    name = f"Found_{client.name}"
    addresses = ["192.0.2.9:80", "192.0.2.10:80", "[2001:db8::1]:80"]
    registrations = [client.begin("register", name, f"i{place}", f"http://{address}") for place, address in enumerate(reversed(addresses))]
    registrations.append(client.begin("register", f"{name}2", "other", "http://192.0.2.1:80"))
    for registration in registrations:
        registration.next()
    until(lambda: client("instances", name) == addresses)
    for registration in registrations:
        registration.reply(False).next()
    until(lambda: client("instances", name) == [])


@for_each_client
def test_queued_events_arrive_once_and_in_order(site, client):
    stream = f"queued-{client.name}"
    site.tool("stream", "create", stream)
    for value in [b"same", b"same", b"last"]:
        client("queue", stream, "eu.created", value)
    until(lambda: site.nodes[0].texts(stream) == ["same", "same", "last"])
    assert failure_of(client, "queue", stream, "a b", b"") == ("bad-request", False)


class Counter:
    """Its only protection is the lock with its fencing token: no write checks the revision of the count."""

    def __init__(self, client, name):
        self.client = client
        self.name = name
        self.confirmed = []

    def raise_fence(self, token):
        """Returns the condition for the writes of this holder, or `None` if it has a successor."""
        key = f"{self.name}/fence"
        fence = self.client("get", key)
        if number(fence) > token:
            return None
        return {key: self.client("transaction", {key: fence["revision"] if fence else 0}, {key: b"%d" % token})[-1]["revision"]}

    def write(self, fence, token, count):
        self.client("transaction", fence, {f"{self.name}/count": b"%d" % count, f"{self.name}/by/{token}": b""})
        self.confirmed.append(token)

    def increment(self):
        lock = self.client.begin("lock", self.name, 3, 3)
        token = lock.next()
        try:
            if fence := self.raise_fence(token):
                self.write(fence, token, number(self.client("get", f"{self.name}/count")) + 1)
        finally:
            lock.reply(False).next()


def test_a_paused_holder_knows_of_its_loss_and_cannot_write(site):
    for client, other in zip(site.drivers, site.drivers[1:] + site.drivers[:1], strict=True):
        until(other.works)
        name = f"paused-{client.name}"
        lock = client.begin("lock", name, 3, TIMEOUT)
        token = lock.next()
        fence = Counter(client, name).raise_fence(token)
        with paused(client.process):
            successor = other.begin("lock", name, 15, TIMEOUT)
            assert Counter(other, name).raise_fence(successor.next())
            lock.reply(False)
        assert lock.next() is False
        until(client.works)
        assert failure_of(Counter(client, name).write, fence, token, 1) == ("changed", False)
        assert failure_of(client, "lock", name, 3, 0) == ("conflict", False), "its release has not ended the lock of the successor"
        successor.reply(False).next()


class Load:
    """Ten contenders, a writer with a watcher, and a writer with a worker."""

    def __init__(self, site, client):
        self.client = client
        self.name = f"load-{client.name}"
        self.counter = Counter(client, self.name)
        self.numbers = itertools.count()
        self.appended = {}
        self.processed = {}
        self.written = [client("put", f"{self.name}/watched", b"")]
        self.watch = client.begin("watch", f"{self.name}/watched")
        self.watched = [self.watch.next()]
        site.tool("stream", "create", self.name)
        site.tool("consumer", "create", self.name, "work", "--ack-timeout", "3s")
        self.worker = client.begin("consume", self.name, "work")

    def write(self):
        value = BINARY + b"%d" % next(self.numbers)
        self.written.append(self.client("put", f"{self.name}/watched", value))
        self.appended[self.client("append", self.name, "job", value)] = value.hex()
        while not self.worker.lines.empty():
            self.process()

    def process(self):
        record, _ = self.worker.next()
        self.processed[record["revision"]] = record["value"]
        self.worker.reply(True)

    def progress(self):
        return len(self.counter.confirmed), len(self.appended)

    def check(self):
        tokens = {int(record["subject"].rpartition("/")[2]) for record in self.client("list", f"{self.name}/by/")}
        assert set(self.counter.confirmed) <= tokens
        assert number(self.client("get", f"{self.name}/count")) == len(tokens), "no increment is lost"

        self.client("delete", f"{self.name}/watched")
        while self.watched[-1]["value"] is not None:
            self.watched.append(self.watch.next())
        revisions = [record["revision"] for record in self.watched]
        assert revisions == sorted(set(revisions)) and set(self.written) <= set(revisions), "the watch misses no change"
        assert len({record["value"] for record in self.watched}) == len(self.watched), "no write is applied twice"

        while not self.appended.keys() <= self.processed.keys():
            self.process()
        assert self.appended.items() <= self.processed.items(), "the worker gets each record"


def test_kills_and_pauses_lose_no_increment_change_or_record(site):
    loads = [Load(site, client) for client in site.drivers]
    is_over = threading.Event()

    def repeat(action, expected, pause):
        while not is_over.wait(pause):
            try:
                action()
            except Failure as failure:
                assert failure.kind in expected

    def until_all_advance():
        before = [load.progress() for load in loads]
        for load, (count, records) in zip(loads, before, strict=True):
            until(lambda load=load, count=count, records=records: load.progress()[0] > count + 1 and load.progress()[1] > records + 1)

    with ThreadPoolExecutor(11 * len(loads)) as pool, contextlib.ExitStack() as at_end:
        at_end.callback(is_over.set)
        tasks = [pool.submit(repeat, load.counter.increment, TEMPORARY | {"changed", "conflict"}, 0.5) for load in loads for _ in range(10)]
        tasks += [pool.submit(repeat, load.write, TEMPORARY, 0.2) for load in loads]
        until_all_advance()
        # Each daemon is the endpoint of the clients in its turn, and one of them is the leader.
        for node in site.nodes:
            node.program.kill()
            until_all_advance()
            node.program.start()
            site.until_healthy()
        for node in site.nodes[:2]:
            with paused(node.program.process):
                until_all_advance()
            site.until_healthy()
        with paused(*(client.process for client in site.drivers)):
            for load in loads:
                until(lambda load=load: site.tool("lock", load.name, "--", "echo", "mine"))
        until_all_advance()
    for task in tasks:
        task.result()
    for load in loads:
        load.check()


def test_without_a_quorum_each_error_says_whether_anything_may_have_changed(site):
    locks = [client.begin("lock", f"quorum-{client.name}", 6, TIMEOUT) for client in site.drivers]
    assert all(lock.next() for lock in locks)
    site.drivers[0]("put", "cached/colour", b"blue")
    for client in site.drivers:
        until(lambda client=client: client("get", "cached/colour"))
    until(lambda: '"cached/colour"' in site.nodes[0].request("GET", "/api/v1/kv?prefix=cached/&consistency=local"))
    for node in site.nodes[1:]:
        node.program.kill()
    try:
        reads = [client.begin("get", "probe") for client in site.drivers]
        failures = with_each(site, lambda client: failure_of(client, "put", f"quorum/{client.name}", b"1"))
        assert set(failures) <= {("no-quorum", False), ("outcome-unknown", True)}
        assert [failure_of(read.next) for read in reads] == [("no-quorum", False)] * len(site.drivers)
        assert [lock.reply(True).next() for lock in locks] == [False] * len(site.drivers)

        for record, is_stale in with_each(site, lambda client: client("get_stale", "cached/colour")):
            assert (record["value"], is_stale) == (b"blue".hex(), True)

        # After any other status, a browser would not connect again.
        stream = send(site.nodes[0].ports.http, "GET", "/api/v1/kv", headers={"Accept": "text/event-stream", "Last-Event-ID": "1"})
        assert stream.status == 200 and stream.text.startswith("retry: 1000\nevent: unavailable\nid: 1\n")
    finally:
        for node in site.nodes[1:]:
            node.program.start()
    for client, (_, may_have_changed) in zip(site.drivers, failures, strict=True):
        until(client.works)
        assert may_have_changed or client("get", f"quorum/{client.name}") is None
