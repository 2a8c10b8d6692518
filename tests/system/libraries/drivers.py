"""Three daemons, and a process for each client, so that a story can pause any of them.

A driver reads and writes lines of JSON. `{"id", "call", "credential"}` begins a conversation, and `{"id", "reply"}` continues it.
`{"id", "stop"}` asks its worker or leader to stop in order.

A driver answers with `{"id", "value"}`, or with `{"id", "error": [kind, may have changed, text]}`. Values of records are hexadecimal.
"""

import contextlib
import itertools
import json
import queue
import subprocess
import sys
import threading
from pathlib import Path

from harness import PROGRAMS, until
from harness.consul import HivemindCluster

TIMEOUT = 120
RUST_DRIVER = PROGRAMS / "examples/story_driver"
PYTHONS = {"python": sys.executable, "newest": Path("target/newest-python/bin/python").absolute()}
# The drivers whose arguments are endpoints. Without any, they use the default of their client.
COMMANDS = {"http": [RUST_DRIVER]} | {name: [python, Path(__file__).with_name("driver.py")] for name, python in PYTHONS.items()}
COMMANDS["asyncio"] = [sys.executable, Path(__file__).with_name("asyncio_driver.py")]


class Failure(Exception):
    def __init__(self, kind, may_have_changed, text):
        super().__init__(kind, text)
        self.kind = kind
        self.may_have_changed = may_have_changed


class Conversation:
    def __init__(self, driver, number):
        self.driver = driver
        self.number = number
        self.lines = queue.Queue()

    def next(self):
        line = self.lines.get(timeout=TIMEOUT)
        if "error" in line:
            raise Failure(*line["error"])
        return line["value"]

    def reply(self, reply):
        self.driver.send(id=self.number, reply=reply)
        return self

    def stop(self):
        self.driver.send(id=self.number, stop=True)
        return self


class Driver:
    def __init__(self, site, name, *command):
        self.name = name
        self.credential = site.credential
        self.process = site.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        site.callback(self.process.kill)
        self.conversations = {}
        self.numbers = itertools.count()
        self.input = threading.Lock()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        with contextlib.suppress(ValueError):
            for line in map(json.loads, self.process.stdout):
                self.conversations[line["id"]].lines.put(line)

    def send(self, **line):
        with self.input:
            print(json.dumps(line, default=bytes.hex), file=self.process.stdin, flush=True)

    def begin(self, name, *arguments, credential=None):
        conversation = Conversation(self, next(self.numbers))
        self.conversations[conversation.number] = conversation
        self.send(id=conversation.number, call={name: arguments}, credential=credential or self.credential)
        return conversation

    def __call__(self, name, *arguments, **options):
        return self.begin(name, *arguments, **options).next()

    def works(self, **options):
        with contextlib.suppress(Failure):
            return self("put", "probe", b"", **options)


class Site(HivemindCluster):
    def __init__(self):
        super().__init__()
        self.tool = self.nodes[0].hivemind
        self.endpoints = [f"http://127.0.0.1:{node.ports.http}" for node in self.nodes]

    def set_up(self):
        super().set_up()
        self.credential = self.tool("credential", "create", "stories", "--right", "read", "--grant", "write global/*")

    def start_drivers(self):
        (self.folder / "token").write_text(self.tool("token", "create", "--roles", "host,observer"))
        self.drivers = [Driver(self, "embedded", RUST_DRIVER, "embedded", self.folder / "embedded", self.folder / "token")]
        self.drivers += [Driver(self, name, *command, *self.endpoints) for name, command in COMMANDS.items()]

    def until_healthy(self):
        for node in self.nodes:
            until(lambda node=node: node.request("PUT", "/api/v1/kv/probe", 1))
