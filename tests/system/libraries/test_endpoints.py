"""Stories of the HTTP clients in which only the endpoint in use fails."""

import json
from concurrent.futures import ThreadPoolExecutor

from drivers import COMMANDS, Driver
from harness import PROGRAMS, run, send, until
from harness.relay import Relay

JSON = {"Content-Type": "application/json"}


def for_each_client(story):
    """All clients go through the story at the same time. The endpoints of each are relays of its own; the story gets the first."""

    def test(site):
        def with_client(name):
            with Relay(site.nodes[0]) as relay, Relay(site.nodes[1]) as second:
                # Any passing error moves a client on, so it may use either endpoint when an answer must be lost.
                second.loses = lambda path, answer: relay.loses(path, answer)
                client = Driver(site, name, *COMMANDS[name], relay.url, second.url)
                try:
                    story(site, relay, client)
                finally:
                    client.process.kill()

        with ThreadPoolExecutor() as pool:
            list(pool.map(with_client, COMMANDS))

    return test


@for_each_client
def test_a_record_in_a_lost_answer_uses_up_no_attempt(site, relay, client):
    stream = f"lost-{client.name}"
    site.tool("stream", "create", stream)
    site.tool("consumer", "create", stream, "work", "--max-attempts", "1")
    revision = client("append", stream, "a", b"1")
    lost = []

    def loses(path, answer):
        if "/fetch" in path and not lost and json.loads(answer)["records"]:
            lost.append(answer)
            return True
        return False

    relay.loses = loses
    record, attempt = client.begin("consume", stream, "work").next()
    assert lost and (record["revision"], attempt) == (revision, 1)


@for_each_client
def test_a_worker_keeps_its_record_through_another_node(site, relay, client):
    stream = f"kept-{client.name}"
    site.tool("stream", "create", stream)
    site.tool("consumer", "create", stream, "all", "--ack-timeout", "10s")
    client("append", stream, "a", b"1")
    relay.hangs = lambda path: "/extend" in path
    client.begin("consume", stream, "all").next()
    # That is longer than the timeout.
    rival = send(site.nodes[2].ports.http, "POST", f"/api/v1/streams/{stream}/consumers/all/fetch?wait=13s", {}, JSON)
    assert rival.json()["records"] == []


@for_each_client
def test_an_instance_on_localhost_never_moves_to_another_machine(site, relay, client):
    name = f"local-{client.name}"
    client.begin("register", name, "one", "http://localhost:8080").next()

    def instances():
        return send(site.nodes[0].ports.http, "GET", f"/srv/{name}").json()

    assert instances()
    relay.hangs = lambda path: name in path
    until(lambda: instances() == {})
    relay.hangs = lambda _: False
    relay.ended.set()
    until(instances)
    entry = send(site.nodes[0].ports.http, "GET", f"/api/v1/streams/registry/records?filter=srv/{name}/one").json()["records"][-1]["text"]
    assert json.loads(entry)["@member"] == relay.node.name


def test_the_tool_takes_a_lock_with_only_the_grant_for_locks(site, tmp_path):
    (tmp_path / "credential").write_text(site.tool("credential", "create", "locker", "--grant", "write global/registry"))
    options = ["--endpoint", site.endpoints[0], "--credential-file", tmp_path / "credential"]
    assert run(PROGRAMS / "hivemind", *options, "lock", "granted", "--", "echo", "held") == "held\n"
