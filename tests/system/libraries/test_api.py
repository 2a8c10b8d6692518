"""What the HTTP API does for clients without a library, and for generated ones."""

import io
import json
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest

from harness import run

NODE_MODULES = Path("target/generators/node_modules").absolute()


@pytest.fixture
def api(site):
    with httpx.Client(base_url=site.endpoints[0], timeout=90, trust_env=False) as client:
        yield client


@pytest.fixture
def document(site, api, tmp_path):
    api.put("/api/v1/streams/generated").raise_for_status()
    (tmp_path / "openapi.json").write_text(api.get("/openapi.json").text)
    return tmp_path / "openapi.json"


def test_a_generated_python_client_works(site, document, tmp_path, monkeypatch):
    (tmp_path / "config.json").write_text(json.dumps({"post_hooks": []}))
    options = ["--meta", "none", "--config", tmp_path / "config.json", "--output-path", tmp_path / "generated"]
    run("openapi-python-client", "generate", "--path", document, "--fail-on-warning", *options)
    monkeypatch.syspath_prepend(tmp_path)
    from generated import AuthenticatedClient
    from generated.api.default import append_record, get_key, put_key, transact
    from generated.models import StepBody, TransactionBody
    from generated.types import File

    with AuthenticatedClient(site.endpoints[0], site.credential) as client:
        written = put_key.sync("generated/python", client=client, body=File(io.BytesIO(b"blue")))
        assert get_key.sync("generated/python", client=client).text == "blue"
        assert append_record.sync("generated", "eu.created", client=client, body=File(io.BytesIO(b"\xff"))).revision > written.revision
        steps = [StepBody("set", "generated/python", value="red", revision=written.revision), StepBody("get", "generated/python")]
        assert transact.sync(client=client, body=TransactionBody(steps)).records[-1].text == "red"


def test_a_generated_typescript_client_works(site, document, tmp_path):
    (tmp_path / "node_modules").symlink_to(NODE_MODULES)
    shutil.copy(Path(__file__).with_name("generated_client.mts"), tmp_path)
    run(NODE_MODULES / ".bin/openapi-typescript", document, "--output", tmp_path / "hivemind.d.mts")
    run(NODE_MODULES / ".bin/tsc", "--strict", "--module", "nodenext", "--target", "es2022", "generated_client.mts", cwd=tmp_path)
    assert run("node", "generated_client.mjs", site.endpoints[0], cwd=tmp_path).split() == ["blue", "true", "red"]


def test_loopback_is_not_throttled(site):
    statuses = run("curl", "-s", "-o", "/dev/null", "-w", "%{http_code} ", f"{site.endpoints[0]}/healthz#[1-3000]")
    assert statuses.split() == ["200"] * 3000


@pytest.mark.parametrize("has_key", [False, True])
def test_a_transaction_waits_for_a_key_that_another_session_holds(api, has_key):
    first, second = (api.post("/api/v1/sessions", json={"lock_delay_ms": 1000}).json()["id"] for _ in range(2))

    def acquire(session, wait):
        steps = [{"action": "acquire", "key": f"waiting/{has_key}", "value": "", "session": session}]
        return api.post(f"/api/v1/transactions?wait={wait}", json={"steps": steps}, headers={"Idempotency-Key": "a"} if has_key else {})

    assert acquire(first, "1s").status_code == 200
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(acquire, second, "1m")
        refused = acquire(second, "1s")
        assert refused.status_code == 412 and first in refused.json()["detail"] and not waiting.done()
        api.delete(f"/api/v1/sessions/{first}").raise_for_status()
        assert waiting.result().json()["records"][0]["attributes"]["session"] == second
    if has_key:
        assert acquire(second, "1m").json() == waiting.result().json()
        assert acquire(second, "1s").json()["detail"] == refused.json()["detail"]
