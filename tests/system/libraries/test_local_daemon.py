"""Stories of the HTTP clients whose only endpoint is the daemon of their host. It restarts, or loses its voter."""

import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from drivers import COMMANDS, TIMEOUT, Driver, Failure
from harness import PROGRAMS, Cluster, Node, until
from harness.release import released_programs

ENDPOINT = "http://192.0.2.1:8080"


class Host(Cluster):
    """A voter, and a non-voter with the clients."""

    def __init__(self, programs):
        super().__init__()
        self.voter = Node(self, "voter", programs=programs)
        self.node = Node(self, "host", programs=programs)
        self.url = f"http://127.0.0.1:{self.node.ports.http}"
        self.tool = self.voter.hivemind

    def set_up(self):
        self.bootstrap([self.voter])
        self.admit(self.node)
        self.credential = self.tool("credential", "create", "stories", "--right", "read", "--grant", "write global/*")

    def start(self, name):
        """A new process, which has had a response."""
        client = Driver(self, name, *COMMANDS[name], self.url)
        until(client.works)
        return client

    def instance(self, service):
        """The revision of the instance `one`, which changes if it is removed and registered again."""
        records = self.voter.api(f"kv?table=registry&filter=srv/{service}/one")["records"]
        return records[0]["revision"] if records else None


@pytest.fixture(scope="module", params=["today", "last_release"])
def host(request):
    programs = PROGRAMS if request.param == "today" else released_programs()
    with Host(programs) as started:
        yield started


@pytest.fixture
def clients(host):
    started = [host.start(name) for name in COMMANDS]
    yield started
    for client in started:
        client.process.kill()


def error_of(conversation):
    with pytest.raises(Failure) as raised:
        conversation.next()
    return raised.value.kind


def test_only_the_last_process_removes_an_instance(host):
    def story(name):
        service = f"workers-{name}"
        ending, killed, last, replacement = (host.start(name) for _ in range(4))
        workers = {client: client.begin("register", service, "one", ENDPOINT) for client in [ending, killed, last]}
        for worker in workers.values():
            worker.next()
        revision = host.instance(service)
        workers[ending].reply(False).next()
        assert host.instance(service) == revision is not None

        killed.process.kill()
        killed.process.wait()
        successor = replacement.begin("register", service, "one", ENDPOINT)
        successor.next()
        workers[last].reply(False).next()
        assert host.instance(service) == revision
        successor.reply(False).next()
        assert host.instance(service) is None

    with ThreadPoolExecutor() as pool:
        list(pool.map(story, COMMANDS))


def test_clients_in_all_languages_share_an_instance_and_can_end_together(host, clients):
    for is_together in [False, True]:
        first, *others = (client.begin("register", "mixed", "one", ENDPOINT) for client in clients)
        for worker in [first, *others]:
            worker.next()
        if not is_together:
            first.reply(False).next()
            assert host.instance("mixed")
        for worker in [worker.reply(False) for worker in ([first, *others] if is_together else others)]:
            worker.next()
        assert host.instance("mixed") is None


@pytest.mark.parametrize("is_crash", [False, True])
def test_calls_outlast_a_restart_and_have_their_effect_once(host, clients, is_crash):
    is_over = threading.Event()
    rounds = dict.fromkeys(clients, 0)
    streams = {client: f"restart-{client.name}-{int(is_crash)}" for client in clients}

    def repeat(client):
        name, revision = streams[client], 0
        while not is_over.is_set():
            value = b"%d" % rounds[client]
            client("append", name, "job", value)
            client("queue", f"{name}-queued", "job", value)
            revision = client("transaction", {name: revision}, {name: value})[-1]["revision"]
            assert client("get", name)["revision"] == client("list", name)[0]["revision"] == revision
            rounds[client] += 1

    def until_all_advance():
        before = rounds.copy()
        until(lambda: any(task.done() for task in tasks) or all(rounds[client] > before[client] + 1 for client in clients))

    for name in streams.values():
        host.tool("stream", "create", name)
        host.tool("stream", "create", f"{name}-queued")
    with ThreadPoolExecutor(len(clients)) as pool:
        tasks = [pool.submit(repeat, client) for client in clients]
        try:
            for _ in range(2):
                until_all_advance()
                with host.node.stopped(is_crash):
                    pass
            until_all_advance()
        finally:
            is_over.set()
    for client, task in zip(clients, tasks, strict=True):
        task.result()
        written = [str(number) for number in range(rounds[client])]
        assert host.voter.texts(streams[client]) == written
        until(lambda client=client, written=written: host.voter.texts(f"{streams[client]}-queued") == written)


def test_watches_locks_workers_and_instances_outlast_a_restart(host, clients):
    def begin(client, name):
        return [
            client.begin("watch_listing", name, False),
            client.begin("lock", name, 60, TIMEOUT),
            client.begin("register", name, "one", "http://localhost:8080"),
            client.begin("consume", name, "work"),
        ]

    names = [(client, f"{when}-{client.name}") for when in ["before", "during"] for client in clients]
    for _, name in names:
        host.tool("stream", "create", name)
    stories = [begin(client, name) for client, name in names[: len(clients)]]
    for story in stories:
        for conversation in story[:3]:
            conversation.next()
    with host.node.stopped():
        later = [begin(client, name) for client, name in names[len(clients) :]]
    for story in later:
        for conversation in story[:3]:
            conversation.next()

    for (client, name), (watch, lock, registration, worker) in zip(names, stories + later, strict=True):
        assert client("put", name, b"") == watch.next()[0]["revision"]
        assert client("append", name, "job", b"") == worker.next()[0]["revision"]
        assert lock.reply(False).next() is True
        assert host.instance(name)
        registration.reply(False).next()
        assert host.instance(name) is None


@pytest.mark.parametrize(("killed", "kind"), [("node", "unavailable"), ("voter", "no-quorum")])
def test_a_call_gives_up_if_a_daemon_stays_down_but_a_leader_returns(host, clients, killed, kind):
    leaders = [client.begin("report", f"{killed}-{client.name}", f"report-{client.name}") for client in clients]
    tokens = [leader.next() for leader in leaders]
    # Such a lock has the same TTL, and tells when it is lost.
    witnesses = [client.begin("lock", f"witness-{killed}-{client.name}", 15, TIMEOUT) for client in clients]
    assert all(witness.next() for witness in witnesses)
    with getattr(host, killed).stopped(is_crash=True):
        for witness in witnesses:
            witness.reply(True)
        assert {error_of(read) for read in [client.begin("get", "probe") for client in clients]} == {kind}
        assert {witness.next() for witness in witnesses} == {False}
    for leader, token in zip(leaders, tokens, strict=True):
        while leader.next() == token:
            pass


def test_an_application_starts_from_the_cache_only_if_it_asks(host, clients):
    record = {"subject": "shop/colour", "value": b"blue".hex(), "revision": clients[0]("put", "shop/colour", b"blue")}
    assert [client("get_stale", "shop/colour") for client in clients] == [[record, False]] * len(clients)
    until(lambda: any(copy["table"] == "kv" for copy in host.node.api("status").get("table_copies", [])))
    until(lambda: host.node.api("kv?prefix=shop/&consistency=local")["records"])
    with host.voter.stopped(is_crash=True):
        for call, expected in [
            (("get_stale", "shop/colour"), record),
            (("list_stale", "shop/"), [record]),
            (("list_stale", "nothing/"), []),
        ]:
            assert [read.next() for read in [client.begin(*call) for client in clients]] == [[expected, True]] * len(clients)
        watches = [client.begin("watch_listing", "shop/", True) for client in clients]
        patient = [client.begin("watch_listing", "shop/", False) for client in clients]
        assert [watch.next() for watch in watches] == [[[record], True]] * len(clients)
        assert {error_of(read) for read in [client.begin("list", "shop/") for client in clients]} == {"no-quorum"}
        assert {error_of(read) for read in [client.begin("get", "shop/colour") for client in clients]} == {"no-quorum"}
    assert [watch.next() for watch in patient] == [[[record], False]] * len(clients)
    until(clients[0].works)
    change = {"subject": "shop/colour", "value": "", "revision": clients[0]("put", "shop/colour", b"")}
    assert [watch.next() for watch in watches] == [[change, False]] * len(clients)


@pytest.mark.parametrize("name", COMMANDS)
def test_the_environment_names_the_default_endpoint_and_its_credential(host, name, tmp_path):
    def author(address, *endpoints):
        variables = [f"HIVEMIND_ADDR={address}", f"HIVEMIND_CREDENTIAL_FILE={tmp_path / 'credential'}"]
        client = Driver(host, name, "env", *variables, *COMMANDS[name], *endpoints)
        client.credential = None
        client("put", "environment", b"")
        return host.voter.api("kv?filter=environment")["records"][0]["author"]

    (tmp_path / "credential").write_text(f"{host.credential}\nthe recovery key\n")
    assert author(host.url) == "stories"
    assert author(host.url, f"http://127.0.0.1:{host.voter.ports.http}") != "stories"


@pytest.mark.parametrize("name", COMMANDS)
def test_a_socket_that_the_user_may_not_open_is_not_a_lost_connection(host, name, tmp_path):
    with socket.socket(socket.AF_UNIX) as closed:
        closed.bind(str(tmp_path / "s"))
        closed.listen()
        (tmp_path / "s").chmod(0)
        # In a user namespace of its own, even root has no privileges.
        client = Driver(host, name, "unshare", "--user", *COMMANDS[name], tmp_path / "s")
        for call in ["get", "watch", "lead_until"]:
            assert error_of(client.begin(call, "a")) == "forbidden"
