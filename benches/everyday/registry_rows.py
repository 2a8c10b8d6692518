"""The registry, its webhooks, and templates with keys."""

import functools
import socketserver
import threading

from browser import console_row
from connections import Http, Request
from key_rows import VALUE, fill_keys, put
from rows import Row
from servers import Hivemind, soon


class Receiver(socketserver.ThreadingTCPServer):
    """Accepts each request, and keeps the bodies."""

    daemon_threads = True
    request_queue_size = 1_024

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Delivery)
        self.port = self.server_address[1]
        self.bodies: list[bytes] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Delivery(socketserver.StreamRequestHandler):
    server: Receiver

    def handle(self) -> None:
        length = 0
        for line in self.rfile:
            if line.lower().startswith(b"content-length:"):
                length = int(line.split(b":")[1])
            elif not line.strip():
                self.server.bodies.append(self.rfile.read(length))
                self.wfile.write(b"HTTP/1.1 204 No Content\r\n\r\n")


@functools.cache
def receiver(_: Hivemind) -> Receiver:
    return Receiver()


def set_application(name: str, config: object) -> Request:
    return Request("PUT", f"/app/{name}", {"name": name, "config": config})


def new_hook(hive: Hivemind, application: str, number: int) -> Request:
    url = f"http://127.0.0.1:{receiver(hive).port}/{number}"
    return Request("POST", f"/app/{application}/web-hooks", {"name": f"hook{number}", "endpoint": url})


def fill_hooks(hive: Hivemind, size: int) -> None:
    if numbers := hive.missing("hooks", size):
        hive.load([set_application("hooked", {})])
        hive.load(new_hook(hive, "hooked", number) for number in numbers)
        hive.settle()


def notify_many(hive: Hivemind, size: int) -> int:
    """From one change until all its webhooks have arrived."""
    fill_hooks(hive, size)
    bodies = receiver(hive).bodies
    hive.settle()
    bodies.clear()
    with hive.timed():
        hive.requests([set_application("hooked", hive.new_name())])
        soon(lambda: len(bodies) >= size)
    return len(set(bodies))


def notify_often(hive: Hivemind, size: int) -> int:
    """From many changes until their only webhook has delivered each."""
    application, bodies = hive.new_name(), receiver(hive).bodies
    hive.load([set_application(application, {})])
    hive.load([new_hook(hive, application, 0)])
    hive.settle()
    bodies.clear()
    with hive.timed():
        hive.requests((set_application(application, number) for number in range(size)), 16)
        soon(lambda: len(bodies) >= size)
    return len(bodies)


def list_hooks(hive: Hivemind, size: int) -> int:
    fill_hooks(hive, size)
    return hive.call("hook", "list").count("app/hooked")


def fill_applications(hive: Hivemind, size: int) -> None:
    hive.load(set_application(f"listed{number}", {"port": number}) for number in hive.missing("applications", size))


def list_applications(hive: Hivemind, size: int) -> int:
    fill_applications(hive, size)
    return hive.call("app", "list").count("listed")


def instances(service: str, numbers: range) -> list[Request]:
    entries = ({"name": f"instance{number}", "endpoints": {"http": f"http://127.0.0.1:{30_000 + number}/"}} for number in numbers)
    return [Request("POST", f"/srv/{service}?ttl=1h", entry) for entry in entries]


def register(hive: Hivemind, size: int) -> int:
    service = hive.new_name()
    hive.requests(instances(service, range(size)), 16)
    count = len(Http(hive.port).json("GET", f"/srv/{service}"))
    hive.load([Request("DELETE", f"/srv/{service}")])
    return count


def list_instances(hive: Hivemind, size: int) -> int:
    hive.load(instances("listed", hive.missing("instances", size)))
    return hive.call("srv", "list", "listed").count("instance")


def render_prefix(hive: Hivemind, size: int) -> int:
    template = hive.new_file(
        '{% for name, value in keys("PREFIX")|items %}\n{{ name }}={{ value }}\n{% endfor %}\n'.replace("PREFIX", fill_keys(hive, size))
    )
    return hive.call("watch", "--once", "--template", template).count(VALUE)


def render_single_keys(hive: Hivemind, size: int) -> int:
    prefix = fill_keys(hive, size, "single/")
    template = hive.new_file("".join(f'{{{{ key("{prefix}{number:07}") }}}}\n' for number in range(size)))
    return hive.call("watch", "--once", "--template", template).count(VALUE)


def render_again(hive: Hivemind, size: int) -> int:
    """From a change of one of the keys until a running watcher has replaced its file."""
    prefix, output, value = fill_keys(hive, size, "followed/"), hive.folder / hive.new_name(), hive.new_name()
    template = hive.new_file(f'{{{{ keys("{prefix}")|items|map("last")|join("\\n") }}}}\n')
    watcher = hive.spawn("watcher", *hive.cli, "watch", "--template", template, "--output", output, "--quiet-time=0s")
    soon(output.exists)
    first = output.stat().st_ino
    with hive.timed():
        hive.requests([put(hive, f"{prefix}{0:07}", value)])
        soon(lambda: output.stat().st_ino != first)
    watcher.kill()
    lines = output.read_text().split()
    return len(lines) if value in lines else 0


ROWS = [
    Row("cli-template-prefix", 2_000, render_prefix),
    Row("cli-template-keys", 20, render_single_keys),
    Row("cli-template-change", 2_000, render_again),
    Row("cli-app-list", 500, list_applications),
    console_row("applications", 500, fill_applications, "applications", "listed1"),
    Row("http-webhooks", 100, notify_many),
    Row("http-webhook-changes", 100, notify_often),
    Row("cli-hook-list", 100, list_hooks),
    console_row("timeline", 500, fill_applications, "timeline", "registry"),
    Row("cli-srv-list", 100, list_instances),
    Row("http-srv-register", 100, register),
]
