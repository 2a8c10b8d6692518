"""The memory of voters, with a large region, with long keys and under lasting churn."""

import itertools
import json
import os
import statistics
import time
import uuid
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import Any

from filling import fill_megabytes, value
from harness import Cluster, Node, send, three_voters, until
from harness.report import Figures

LIMIT_MB = 150
BULK_LIMIT_MB = 300
#: In MB. The sizes differ, so that the crashes leave logs of different lengths.
BULK_BURSTS = range(100, 156, 7)
BULK_WRITERS = 32
BULK_BYTES = 400_000
KEY_BYTES = 4_096
#: A table keeps ten former values of each key.
VERSIONS = 12
KEYS_IN_BATCH = 100

#: The seconds from one step of the churn to the next.
STEP = 0.25
#: The number of points of the curve.
SAMPLES = 60
#: Memory has levelled off if its last quarter is at most this factor above the third.
LEVEL = 1.05


def largest(cluster: Cluster, field: str) -> float:
    return max(voter.program.megabytes(field) for voter in cluster.voters)


def large_region(megabytes: int) -> Figures:
    with three_voters() as cluster:
        fill_megabytes(cluster.founder, megabytes)
        peak = largest(cluster, "VmHWM")
        yield f"peak memory of a voter with {megabytes:,} MB of records: {peak:.0f} MB", peak <= LIMIT_MB


def bulk_load(megabytes: int) -> Figures:
    """Writers outrun the disk of a sole voter, while a session must stay alive. Then the voter crashes between further bursts."""
    body = os.urandom(BULK_BYTES)
    with Cluster() as cluster, ThreadPoolExecutor(BULK_WRITERS) as pool:
        voter = Node(cluster, "v1")
        cluster.bootstrap([voter])
        voter.hivemind("stream", "create", "bulk")
        session = change(voter, "POST", "/api/v1/sessions?ttl=10s", {"name": "bystander"})["id"]

        def append(size_mb: int) -> list[Future[Any]]:
            count = size_mb * 10**6 // BULK_BYTES
            return [pool.submit(voter.request, "POST", "/api/v1/streams/bulk/records/item", body) for _ in range(count)]

        start = time.monotonic()
        writes = append(megabytes)
        slowest = 0.0
        while wait(writes[-1:], 0.2).not_done:
            began = time.monotonic()
            voter.request("POST", f"/api/v1/sessions/{session}/renew", {})
            slowest = max(slowest, time.monotonic() - began)
        for write in writes:
            write.result()
        peak = voter.program.megabytes("VmHWM")
        seconds = time.monotonic() - start
        yield f"a sole voter takes {megabytes:,} MB in {seconds:.0f} s, with {peak:.0f} MB of memory", peak <= BULK_LIMIT_MB
        yield f"the slowest renewal of a session meanwhile: {slowest:.2f} s", slowest < 3

        peak = 0
        for burst in BULK_BURSTS:
            voter.kill()
            voter.start()
            voter.catch_up()
            for write in append(burst):
                write.result()
            peak = max(peak, voter.program.megabytes("VmHWM"))
        yield f"{len(BULK_BURSTS)} restarts after a crash, each with further writes: at most {peak:.0f} MB", peak <= BULK_LIMIT_MB


def long_keys(count: int) -> Figures:
    keys = [value(number, KEY_BYTES) for number in range(count)]
    with three_voters() as cluster:
        for version, first in itertools.product(range(VERSIONS), range(0, count, KEYS_IN_BATCH)):
            cluster.founder.write("kv", [(key, str(version)) for key in keys[first : first + KEYS_IN_BATCH]])
        until(cluster.has_equal_copies)
        peak = largest(cluster, "VmHWM")
        yield f"{VERSIONS} writes to each of {count} keys of 4 KiB: a voter has at most {peak:.0f} MB", peak <= LIMIT_MB

        last = cluster.voters[-1]
        last.stop()
        last.start()
        last.catch_up()
        assert {record["subject"]: record["text"] for record in last.keys("")} == dict.fromkeys(keys, str(VERSIONS - 1))
        peak = last.program.megabytes("VmHWM")
        yield f"after a restart, and a list of these keys: at most {peak:.0f} MB", peak <= LIMIT_MB


def change(voter: Node, method: str, path: str, body: object = b"", tag: int | None = None) -> Any:
    """Repeats the request as clients do, so that a busy machine does not end the run."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": uuid.uuid4().hex}
    if tag:
        headers["If-Match"] = f'"{tag}"'

    def attempt() -> str:
        answer = send(voter.socket, method, path, body, headers)
        assert answer.status < 300, answer
        return answer.text or "null"

    return json.loads(until(attempt))


def churn_keys(voter: Node, step: int) -> None:
    """Creates keys, deletes those of 100 steps ago, overwrites others, and lets one expire."""
    records: list[dict[str, object]] = []
    for number in range(10):
        records.append({"subject": f"passing/{step}/{number}", "text": value(step, 1_000)})
        records.append({"subject": f"lasting/{step % 100}/{number}", "text": value(step, 1_000)})
        if step >= 100:
            records.append({"subject": f"passing/{step - 100}/{number}", "deleted": True})
    change(voter, "POST", "/api/v1/streams/kv/records", {"records": records})
    change(voter, "PUT", f"/api/v1/kv/expiring/{step}?ttl=10s", step)


def churn_log(voter: Node, step: int) -> None:
    records = [{"subject": f"job.{step}.{number}", "text": value(step, 1_000)} for number in range(10)]
    change(voter, "POST", "/api/v1/streams/jobs/records", {"records": records})
    fetch = "/api/v1/streams/jobs/consumers/worker/fetch"
    fetched = change(voter, "POST", fetch, {"max": 100})["records"]
    change(voter, "POST", fetch, {"max": 0, "done": [record["revision"] for record in fetched]})


def churn_names(voter: Node, step: int) -> None:
    """A session, a lock, and a stream with a consumer come and go."""
    change(voter, "POST", "/api/v1/sessions?ttl=10s", {"name": f"session-{step}"})
    lock = f"/srv/lock-{step % 100}/leader"
    token = change(voter, "POST", f"{lock}?ttl=10min", {"name": f"holder-{step}"})["token"]
    change(voter, "DELETE", lock, tag=token)
    stream = f"/api/v1/streams/passing-{step}"
    change(voter, "PUT", stream, {})
    change(voter, "PUT", f"{stream}/consumers/reader", {})
    change(voter, "DELETE", stream)


def churn(seconds: int) -> Figures:
    """The amount of live data stays the same, while most names are new."""
    curve: list[float] = []
    with three_voters() as cluster:
        change(cluster.founder, "PUT", "/api/v1/streams/jobs", {"max_records": 10_000})
        change(cluster.founder, "PUT", "/api/v1/streams/jobs/consumers/worker", {})
        start = time.monotonic()
        step = 0
        while len(curve) < SAMPLES:
            due = time.monotonic() + STEP
            voter = cluster.voters[step % 3]
            churn_keys(voter, step)
            churn_log(voter, step)
            if step % 4 == 0:
                churn_names(voter, step)
            step += 1
            time.sleep(max(0, due - time.monotonic()))
            elapsed = time.monotonic() - start
            if elapsed >= seconds * (len(curve) + 1) / SAMPLES:
                curve.append(largest(cluster, "VmRSS"))
                each = " ".join(f"{voter.program.megabytes('VmRSS'):5.1f}" for voter in cluster.voters)
                print(f"{elapsed / 60:5.1f} min  {step:6} steps  {each} MB  {'#' * round(curve[-1] / 2)}", flush=True)
        peak = largest(cluster, "VmHWM")
        until(cluster.has_equal_copies)
    quarters = [statistics.median(curve[first : first + SAMPLES // 4]) for first in range(0, SAMPLES, SAMPLES // 4)]
    medians = ", ".join(f"{megabytes:.1f}" for megabytes in quarters)
    line = f"{step} steps of churn in {seconds} s: {medians} MB in its quarters, and at most {peak:.0f} MB"
    yield line, peak <= LIMIT_MB and quarters[3] <= LEVEL * quarters[2]
