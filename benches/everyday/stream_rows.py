"""Streams, consumers, and the queue of a host."""

import json

from browser import console_row
from connections import Http, Nats, Request, encoded
from harness import until
from rows import Row, Task
from servers import Hivemind, JetStream, soon

LINE = "x" * 200
#: Records in a request, and unacknowledged messages of JetStream.
BATCH = 1_000
#: The API gives a reader no more records at once.
MAX_FETCH = 256


def new_stream(hive: Hivemind) -> str:
    name = hive.new_name()
    hive.load([Request("PUT", f"/api/v1/streams/{name}", {})])
    return name


def batches(path: str, numbers: range, subjects: int = 1) -> list[Request]:
    parts = (numbers[start : start + BATCH] for start in range(0, len(numbers), BATCH))
    return [Request("POST", path, encoded({"records": [{"subject": f"a.{n % subjects}", "text": LINE} for n in part]})) for part in parts]


def fill_stream(hive: Hivemind, size: int, name: str = "lines", subjects: int = 1) -> str:
    hive.load([Request("PUT", f"/api/v1/streams/{name}", {})])
    hive.load(batches(f"/api/v1/streams/{name}/records", hive.missing(name, size), subjects))
    return name


def count_records(hive: Hivemind, stream: str) -> int:
    return int(Http(hive.leader.socket).json("GET", f"/api/v1/streams/{stream}")["records"])


def count_and_delete(hive: Hivemind, stream: str) -> int:
    count = count_records(hive, stream)
    hive.load([Request("DELETE", f"/api/v1/streams/{stream}")], hive.leader.socket)
    return count


def append(hive: Hivemind, size: int) -> int:
    stream, lines = new_stream(hive), hive.new_file(f"{LINE}\n" * size)
    hive.call("stream", "append", stream, "a.b", stdin=lines)
    lines.unlink()
    return count_and_delete(hive, stream)


def queue(hive: Hivemind, size: int) -> int:
    """Until the stream has the events."""
    stream, lines = new_stream(hive), hive.new_file(f"{LINE}\n" * size)
    with hive.timed():
        hive.call("stream", "append", "--queue", stream, "a.b", stdin=lines)
        soon(lambda: count_records(hive, stream) >= size)
    return count_and_delete(hive, stream)


def http_append(hive: Hivemind, size: int) -> int:
    stream = new_stream(hive)
    hive.requests(batches(f"/api/v1/streams/{stream}/records", range(size)))
    return count_and_delete(hive, stream)


def single_appends(hive: Hivemind, size: int) -> int:
    stream = new_stream(hive)
    hive.requests([Request("POST", f"/api/v1/streams/{stream}/records/a.b", LINE.encode())] * size)
    return count_and_delete(hive, stream)


def read(hive: Hivemind, size: int) -> int:
    return hive.call("stream", "watch", fill_stream(hive, size), "--from=start", f"--count={size}").count(LINE)


def read_as_json(hive: Hivemind, size: int) -> int:
    return hive.call("stream", "watch", fill_stream(hive, size), "--from=start", f"--count={size}", "--json").count(LINE)


def http_read(hive: Hivemind, size: int) -> int:
    path, http = f"/api/v1/streams/{fill_stream(hive, size)}/records?limit={BATCH}", Http(hive.port)
    count, position = 0, "start"
    with hive.timed():
        while (page := http.json("GET", f"{path}&from={position}"))["records"]:
            count, position = count + len(page["records"]), page["next"]
    return count


def consumes(subjects: int) -> Task[Hivemind]:
    def task(hive: Hivemind, size: int) -> int:
        stream = fill_stream(hive, size, f"jobs{subjects}", subjects)
        return hive.call("stream", "watch", stream, "--consumer", hive.new_name(), "--ack", f"--count={size}").count(LINE)

    return task


def consume_with_command(hive: Hivemind, size: int) -> int:
    stream = fill_stream(hive, size, "commands", BATCH)
    return hive.call("stream", "watch", stream, "--consumer", hive.new_name(), "--exec=cat", "--parallel=4", f"--count={size}").count(LINE)


def http_consume(hive: Hivemind, size: int) -> int:
    path, http = f"/api/v1/streams/{fill_stream(hive, size, f'jobs{BATCH}', BATCH)}/consumers/{hive.new_name()}", Http(hive.port)
    http.json("PUT", path, {})
    count, done = 0, list[int]()
    with hive.timed():
        while done := [record["revision"] for record in http.json("POST", f"{path}/fetch", {"done": done, "max": MAX_FETCH})["records"]]:
            count += len(done)
    return count


def new_consumers(stream: str, numbers: range) -> list[Request]:
    return [Request("PUT", f"/api/v1/streams/{stream}/consumers/c{number}", {}) for number in numbers]


def create_consumers(hive: Hivemind, size: int) -> int:
    stream = new_stream(hive)
    bodies = hive.requests(new_consumers(stream, range(size)), 16)
    count_and_delete(hive, stream)
    return len(bodies)


def fill_consumers(hive: Hivemind, size: int) -> str:
    stream = fill_stream(hive, 100, "shared")
    hive.load(new_consumers(stream, hive.missing("consumers", size)))
    return stream


def list_consumers(hive: Hivemind, size: int) -> int:
    return len(hive.call("consumer", "list", fill_consumers(hive, size)).splitlines()) - 1


def list_streams(hive: Hivemind, size: int) -> int:
    hive.load(Request("PUT", f"/api/v1/streams/listed{number}", {}) for number in hive.missing("streams", size))
    return hive.call("stream", "list").count("listed")


def list_refused(hive: Hivemind, size: int) -> int:
    hive.load(batches("/api/v1/host/queue/missing", hive.missing("refused", size)), hive.leader.socket)
    soon(lambda: Http(hive.leader.socket).json("GET", "/api/v1/host/queue")["set_aside"] == size)
    return len(json.loads(hive.call("queue", "show", "--json"))["events"])


def publish(nats: Nats, stream: str, count: int, in_flight: int) -> int:
    """Returns the number of acknowledgements."""
    acknowledged = 0
    for start in range(0, count, in_flight):
        part = min(in_flight, count - start)
        nats.publish([(f"{stream}.a", LINE.encode())] * part)
        acknowledged += sum(b"error" not in nats.receive()[1] for _ in range(part))
    return acknowledged


def nats_appends(in_flight: int) -> Task[JetStream]:
    def task(jetstream: JetStream, size: int) -> int:
        stream = jetstream.new_name()
        nats = jetstream.create_stream(stream)
        with jetstream.timed():
            count = publish(nats, stream, size, in_flight)
        nats.api(f"STREAM.DELETE.{stream}")
        return count

    return task


def nats_pull(jetstream: JetStream, size: int, stream: str, is_durable: bool) -> int:
    """A durable consumer is replicated, and gets an acknowledgement for each message."""
    nats, name = jetstream.create_stream(stream), jetstream.new_name()
    publish(nats, stream, len(jetstream.missing(stream, size)), BATCH)
    reader = {"name": name, "ack_policy": "none", "num_replicas": 1, "mem_storage": True}
    config = {"durable_name": name, "ack_policy": "explicit"} if is_durable else reader
    nats.api(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})
    # A new consumer needs a moment until it answers.
    until(lambda: nats.api(f"CONSUMER.INFO.{stream}.{name}"))
    jetstream.settle()
    count = 0
    with jetstream.timed():
        for start in range(0, size, BATCH):
            part = min(BATCH, size - start)
            nats.publish([(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", encoded({"batch": part}))])
            messages = [nats.receive() for _ in range(part)]
            count += sum(body == LINE.encode() for _, body in messages)
            if is_durable:
                nats.publish((subject, b"+ACK") for subject, _ in messages)
                for _ in messages:
                    nats.receive()
    nats.api(f"CONSUMER.DELETE.{stream}.{name}")
    return count


def nats_read(jetstream: JetStream, size: int) -> int:
    return nats_pull(jetstream, size, "lines", is_durable=False)


def nats_consume(jetstream: JetStream, size: int) -> int:
    return nats_pull(jetstream, size, "jobs", is_durable=True)


ROWS = [
    Row("cli-append", 20_000, append, jetstream=nats_appends(BATCH), old_limit=0.5),
    Row("cli-read", 20_000, read, jetstream=nats_read, old_limit=0.15),
    Row("cli-read-json", 20_000, read_as_json),
    Row("http-append", 20_000, http_append, jetstream=nats_appends(BATCH)),
    Row("http-append-singly", 30, single_appends, jetstream=nats_appends(1)),
    Row("http-read", 20_000, http_read, jetstream=nats_read),
    console_row("records", 20_000, fill_stream, "streams?name=lines", LINE[:20]),
    Row("cli-consume", 2_000, consumes(BATCH), jetstream=nats_consume),
    Row("cli-consume-one-subject", 2_000, consumes(1)),
    Row("cli-consume-exec", 50, consume_with_command),
    Row("http-consume", 2_000, http_consume, jetstream=nats_consume),
    Row("http-consumer-create", 1_000, create_consumers),
    Row("cli-consumer-list", 1_000, list_consumers),
    console_row("consumers", 1_000, fill_consumers, "streams?name=shared", "c1"),
    Row("cli-stream-list", 90, list_streams),
    Row("cli-queue", 5_000, queue),
    Row("cli-queue-show", 5_000, list_refused),
]
