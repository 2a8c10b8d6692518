"""Remote commands, rollouts, and syslog."""

import os
import socket

from browser import console_row
from connections import Http
from measuring import TIMEOUT
from rows import Row
from servers import Consul, Hivemind, soon

HOSTS = 3
#: Without these pauses, a rollout takes only the time of its own work.
NO_PAUSES = ["--drain-time=0s", "--min-healthy=0s", "--watch-time=0s"]


def run(hive: Hivemind, _: int) -> int:
    return hive.call("run", "--all", "--", "echo", "hello").count("| hello") == HOSTS


def consul_exec(consul: Consul, _: int) -> int:
    return consul.call("exec", "echo", "hello").count(": hello") == HOSTS


def verbose(hive: Hivemind, size: int) -> int:
    """Each of three hosts prints `size` lines."""
    return hive.call("run", "--all", "--", "seq", "-f", "line%040g", size).count("| line") // HOSTS


def consul_verbose(consul: Consul, size: int) -> int:
    """It prints its output in pieces, which can end within a line."""
    return consul.call("exec", f"seq -f @%043g {size}").count("@") // HOSTS


def send_file(hive: Hivemind, kilobytes: int) -> int:
    file = hive.new_file("")
    file.write_bytes(os.urandom(kilobytes * 1_000))
    output = hive.call("run", "--all", "--file", file, "--", "sh", "-c", 'wc -c <"$HIVEMIND_FILE"')
    file.unlink()
    return kilobytes if output.count(f"| {kilobytes * 1_000}") == HOSTS else 0


def fill_web(hive: Hivemind) -> str:
    if hive.missing("web", 1):
        for node in hive.nodes:
            node.publish("web", f'[[service]]\nname = "web"\nport = {node.ports.http}\ncheck = "/healthz"\n')
        soon(lambda: hive.prepare("services").count("passing") == HOSTS)
    return "web"


def rollout(hive: Hivemind, _: int) -> int:
    return hive.call("run", f"--rollout={fill_web(hive)}", *NO_PAUSES, "--", "echo", "hello").count("| hello") == HOSTS


def list_releases(hive: Hivemind, _: int) -> int:
    if hive.missing("release", 1):
        hive.prepare("run", f"--rollout={fill_web(hive)}", "--release=first", *NO_PAUSES, "--", "true")
    return "first" in hive.call("releases", "web")


def fill_runs(hive: Hivemind, size: int) -> None:
    for _ in hive.missing("runs", size):
        hive.prepare("run", "--on=v1", "--detach", "--", "echo", "listed")


def list_runs(hive: Hivemind, size: int) -> int:
    fill_runs(hive, size)
    return len(hive.call("runs", f"--last={size}").splitlines()) - 1


def count_logs(hive: Hivemind) -> int:
    streams = Http(hive.leader.socket).json("GET", "/api/v1/streams")["streams"]
    return sum(stream["records"] for stream in streams if stream["name"] == "events")


def send_syslog(hive: Hivemind, count: int) -> int:
    """Returns the number of new records in the stream. A Unix socket makes the sender wait, where UDP would lose messages."""
    before = count_logs(hive)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        sender.settimeout(TIMEOUT)
        sender.connect(str(hive.syslog_socket))
        for number in range(count):
            sender.send(f"<14>app: request {number} {'x' * 150}".encode())
    soon(lambda: count_logs(hive) >= before + count)
    return count_logs(hive) - before


def receive_syslog(hive: Hivemind, size: int) -> int:
    if hive.missing("stream", 1):
        send_syslog(hive, 1)
        hive.prepare("stream", "set", "events", "--max-size=1G")
    with hive.timed():
        return send_syslog(hive, size)


def fill_logs(hive: Hivemind, size: int) -> None:
    send_syslog(hive, len(hive.missing("logs", size)))


def print_logs(hive: Hivemind, size: int) -> int:
    fill_logs(hive, size)
    return hive.call("logs", f"--lines={size}").count("request")


def search_logs(hive: Hivemind, size: int) -> int:
    fill_logs(hive, size)
    return size if "request 7 " in hive.call("logs", "--grep", "request 7 ", "--since=1h") else 0


ROWS = [
    Row("cli-run", 1, run, consul_exec),
    Row("cli-run-output", 10_000, verbose, consul_verbose, has_large_peers=False),
    Row("cli-run-file", 3_000, send_file),
    Row("cli-rollout", 1, rollout),
    Row("cli-releases", 1, list_releases),
    Row("cli-runs", 20, list_runs),
    console_row("runs", 20, fill_runs, "runs", "listed"),
    Row("cli-logs", 5_000, print_logs),
    Row("cli-logs-search", 5_000, search_logs),
    console_row("logs", 5_000, fill_logs, "logs", "request"),
]
#: It would add to the messages that the other rows search.
SYSLOG_ROWS = [Row("syslog-receive", 5_000, receive_syslog)]
