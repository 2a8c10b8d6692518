"""What only the Python package has. `./test full` runs this folder with the Python of the system, and with the newest one."""

import json
import multiprocessing
import threading

import pytest
from hivemind_client import Client, Closed, Denied, LostRecords, NotFound, Unavailable, Unreachable
from hivemind_client._errors import error_of
from hivemind_client._http import Response

from harness import free_port, until


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_python_reads_a_credential_that_windows_has_saved(cluster, tmp_path, encoding):
    credential = cluster.founder.hivemind("credential", "create", encoding, "--grant", "write global/*")
    (tmp_path / "credential").write_bytes(f"{credential} \r\n".encode(encoding))
    with Client(str(cluster.founder.socket), credential_file=tmp_path / "credential") as client:
        client.put("saved", "1")
        assert client.get("saved").author == encoding


def test_python_reports_wrong_settings_and_does_not_wait(endpoints):
    for given, credential in [([], None), ("eu1:6553", None), ("http://192.0.2.1:6553", "secret"), (endpoints, "\n")]:
        with pytest.raises(ValueError):
            Client(given, credential=credential)
    for error, client in [
        (Unreachable, Client(f"http://127.0.0.1:{free_port()}")),
        (Denied, Client(endpoints, credential="wrong")),
        (NotFound, Client(endpoints, region="misspelt")),
    ]:
        with client:
            for call in [
                client.get,
                lambda name, client=client: next(client.watch(name)),
                lambda name, client=client: client.lock(name).__enter__(),
            ]:
                with pytest.raises(error):
                    call("a")


def test_a_python_watcher_gets_the_differences_after_a_gap(cluster, endpoints):
    cluster.founder.hivemind("stream", "create", "short", "--table", "--max-records", "1", "--versions", "0")
    with Client(endpoints, table="short") as client:
        client.transaction().put("gone", "").put("same", "").commit()
        watch = client.watch()
        assert [next(watch).subject, next(watch).subject] == ["gone", "same"]
        client.delete("gone")
        until(lambda: client.put("new", "1") and "gone" not in cluster.founder.request("GET", "/api/v1/streams/short/records"))
        assert [(record.subject, record.deleted, record.follows_gap) for record in [next(watch), next(watch)]] == [
            ("gone", True, True),
            ("new", False, False),
        ]


def test_forked_processes_get_their_own_answers(endpoints):
    with Client(endpoints) as client:

        def read(key):
            assert all(client.get(key).value == key.encode() for _ in range(60))

        children = []
        for key in ["fork/a", "fork/b"]:
            client.put(key, key)
            children.append(multiprocessing.get_context("fork").Process(target=read, args=[key], daemon=True))
        for child in children:
            child.start()
        for child in children:
            child.join(120)
        assert [child.exitcode for child in children] == [0, 0]


def test_a_record_is_not_done_if_its_work_has_not_run(cluster, endpoints):
    def generator(record):
        yield record

    cluster.founder.hivemind("stream", "create", "lazy")
    with Client(endpoints) as client:
        client.append("lazy", "a", "1")
        with pytest.raises(TypeError):
            client.consume("lazy", "all", generator)

        def stop(record):
            raise SystemExit(record.value)

        with pytest.raises(SystemExit, match="1"):
            client.consume("lazy", "all", stop)


def test_a_busy_table_with_a_short_history_can_be_listed(cluster, endpoints):
    cluster.founder.hivemind("stream", "create", "busy", "--table", "--max-records", "1", "--versions", "0")
    with Client(endpoints, table="busy") as client:
        keys = [f"k/{number:04}" for number in range(1024)]
        for start in range(0, len(keys), 64):
            transaction = client.transaction()
            for key in keys[start : start + 64]:
                transaction.put(key, "")
            transaction.commit()
        done = threading.Event()

        def write():
            while not done.is_set():
                client.put(keys[-1], "new")

        writer = threading.Thread(target=write)
        writer.start()
        try:
            for _ in range(5):
                assert [record.subject for record in client.list("k/")] == keys
        finally:
            done.set()
            writer.join()


@pytest.mark.parametrize(("kind", "is_lost"), [("lost-records", True), ("unavailable", False)])
def test_python_tells_lost_records_by_their_problem_type(kind: str, is_lost: bool) -> None:
    problem = {"type": f"urn:hivemind:problem:{kind}", "detail": "damaged records: salvage"}
    error = error_of(Response(503, {}, json.dumps(problem).encode()))
    assert isinstance(error, Unavailable)
    assert isinstance(error, LostRecords) == is_lost


def test_an_idle_worker_reads_no_other_consumer(scene, monkeypatch):
    monkeypatch.setattr("hivemind_client._worker.WAIT", 0.05)
    scene.node.request("PUT", f"/api/v1/streams/{scene.name}/consumers/idle", {"from": "new"})
    responses = []
    with Client(scene.url) as client, pytest.raises(Closed):

        def note(_path, body):
            responses.append(body)
            if len(responses) == 6:
                client.close(wait=0)

        scene.relay.loses = note
        client.consume(scene.name, "idle", print)
    assert b'"work"' not in b"".join(responses)
