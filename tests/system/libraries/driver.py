"""Carries out the calls of the stories with the blocking client of Python. `drivers.py` describes its input and output."""

import contextlib
import functools
import json
import queue
import sys
import threading

from hivemind_client import Client, Closed, Error, LockLost

OUTPUT = threading.Lock()


def new_client(credential):
    return Client(sys.argv[1:], credential=credential) if sys.argv[1:] else Client(credential=credential)


client_with = functools.cache(new_client)


def shown(record):
    return record and {"subject": record.subject, "value": None if record.deleted else record.value.hex(), "revision": record.revision}


class Conversation:
    def __init__(self, line):
        self.line = line
        # A stop closes the whole client.
        can_stop = line["call"].keys() & {"consume_until", "lead_until"}
        self.client = new_client(line["credential"]) if can_stop else client_with(line["credential"])
        self.replies = queue.Queue()
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        [(name, arguments)] = self.line["call"].items()
        try:
            self.say(value=getattr(self, name)(*arguments))
        except Error as error:
            self.say(error=[error.kind, error.may_have_changed, str(error)])

    def say(self, **fields):
        with OUTPUT:
            print(json.dumps({"id": self.line["id"], **fields}), flush=True)

    def ask(self, value):
        self.say(value=value)
        return self.replies.get()

    def put(self, key, value):
        return self.client.put(key, bytes.fromhex(value))

    def get(self, key):
        return shown(self.client.get(key))

    def delete(self, key):
        return self.client.delete(key)

    def list(self, prefix):
        return [shown(record) for record in self.client.list(prefix)]

    def list_partial(self, prefix):
        return [shown(record) for record in self.client.list(prefix, allow_partial=True)]

    def watch_partial(self, prefix):
        for record in self.client.watch(prefix, allow_partial=True):
            self.say(value=shown(record))

    def watch(self, prefix):
        for record in self.client.watch(prefix):
            self.say(value=shown(record))

    def get_stale(self, key):
        record = self.client.get(key, allow_stale=True)
        return [shown(record), record.stale]

    def list_stale(self, prefix):
        records = self.client.list(prefix, allow_stale=True)
        return [[shown(record) for record in records], records.stale]

    def watch_listing(self, prefix, allow_stale):
        watch = self.client.watch(prefix, allow_stale=allow_stale, mark_listed=True)
        keys = []
        while not (record := next(watch)).ends_listing:
            keys.append(shown(record))
        self.say(value=[keys, record.stale])
        change = next(watch)
        return [shown(change), change.stale]

    def report(self, name, key):
        while True:
            with contextlib.suppress(LockLost), self.client.lock(name) as lock:
                while lock.is_held():
                    self.client.transaction().check_lock(lock).put(key, str(lock.token)).commit()
                    self.say(value=lock.token)
                    lock.wait_until_lost(0.2)

    def transaction(self, checks, puts):
        steps = self.client.transaction()
        for key, revision in sorted(checks.items()):
            steps.check(key, revision)
        for key, value in sorted(puts.items()):
            steps.put(key, bytes.fromhex(value))
        return [shown(record) for record in steps.commit()]

    def append(self, stream, subject, value):
        return self.client.append(stream, subject, bytes.fromhex(value))

    def consume(self, stream, consumer):
        def work(record):
            if not self.ask([shown(record), record.attempt]):
                raise ValueError("the story says so")

        self.client.consume(stream, consumer, work)

    def consume_until(self, stream, consumer):
        with contextlib.suppress(Closed):
            self.consume(stream, consumer)
        return "stopped"

    def lead_until(self, name):
        with contextlib.suppress(Closed), self.client.lock(name, ttl=600) as lock:
            self.say(value=lock.token)
            lock.wait_until_lost()
            self.ask("stopping")
        return "stopped"

    def guarded_put(self, name, key):
        with self.client.lock(name, ttl=600) as lock:
            while self.ask(lock.token):
                self.client.transaction().check_lock(lock).put(key, b"").commit()

    def instances(self, service):
        return [instance.address for instance in self.client.instances(service)]

    def queue(self, stream, subject, value):
        self.client.queue(stream, subject, bytes.fromhex(value))

    def lock(self, name, ttl, wait):
        try:
            with self.client.lock(name, ttl=ttl, wait=wait) as lock:
                if self.ask(lock.token):
                    lock.wait_until_lost()
        except LockLost:
            return False
        return True

    def register(self, service, instance, endpoint):
        with self.client.register(service, instance, endpoint):
            self.ask(None)


conversations = {}
for line in map(json.loads, sys.stdin):
    if "call" in line:
        conversations[line["id"]] = Conversation(line)
    elif "stop" in line:
        conversations[line["id"]].client.close(wait=0)
    else:
        conversations[line["id"]].replies.put(line["reply"])
