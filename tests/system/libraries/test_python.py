"""What only the Python package has."""

import pytest
from hivemind_client import Client, Denied, NotFound, Unreachable

from clusters import free_port, run, until


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_python_reads_a_credential_that_windows_has_saved(site, tmp_path, encoding):
    (tmp_path / "credential").write_bytes(f"{site.credential} \r\n".encode(encoding))
    with Client(str(site.nodes[0].folder / "data/hivemind.sock"), credential_file=tmp_path / "credential") as client:
        client.put("saved", "1")
        assert client.get("saved").author == "stories"


def test_python_reports_wrong_settings_and_does_not_wait(site):
    for endpoints, credential in [([], None), ("eu1:6553", None), ("http://192.0.2.1:6553", "secret"), (site.endpoints, "\n")]:
        with pytest.raises(ValueError):
            Client(endpoints, credential=credential)
    for error, client in [
        (Unreachable, Client(f"http://127.0.0.1:{free_port()}")),
        (Denied, Client(site.endpoints, credential="wrong")),
        (NotFound, Client(site.endpoints, region="misspelt")),
    ]:
        with client:
            for call in [
                client.get,
                lambda name, client=client: next(client.watch(name)),
                lambda name, client=client: client.lock(name).__enter__(),
            ]:
                with pytest.raises(error):
                    call("a")


def test_a_python_watcher_gets_the_differences_after_a_gap(site):
    site.tool("stream", "create", "short", "--table", "--max-records", "1", "--versions", "0")
    with Client(site.endpoints, table="short") as client:
        client.transaction().put("gone", "").put("same", "").commit()
        watch = client.watch()
        assert [next(watch).subject, next(watch).subject] == ["gone", "same"]
        client.delete("gone")
        history = f"{site.endpoints[0]}/api/v1/streams/short/records"
        until(lambda: client.put("new", "1") and "gone" not in run("curl", "-sf", history))
        assert [(record.subject, record.deleted, record.follows_gap) for record in [next(watch), next(watch)]] == [
            ("gone", True, True),
            ("new", False, False),
        ]
