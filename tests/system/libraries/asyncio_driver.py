"""Carries out the calls of the stories with Python's client for asyncio. `drivers.py` describes its input and output."""

import asyncio
import contextlib
import functools
import json
import sys

from hivemind_client import AsyncClient, Closed, Error, LockLost


def new_client(credential):
    return AsyncClient(sys.argv[1:], credential=credential) if sys.argv[1:] else AsyncClient(credential=credential)


client_with = functools.cache(new_client)


def shown(record):
    return record and {"subject": record.subject, "value": None if record.deleted else record.value.hex(), "revision": record.revision}


class Conversation:
    def __init__(self, line):
        self.line = line
        # A stop closes the whole client.
        can_stop = line["call"].keys() & {"consume_until", "lead_until"}
        self.client = new_client(line["credential"]) if can_stop else client_with(line["credential"])
        self.replies = asyncio.Queue()
        self.task = asyncio.create_task(self.run())

    async def run(self):
        [(name, arguments)] = self.line["call"].items()
        try:
            self.say(value=await getattr(self, name)(*arguments))
        except Error as error:
            self.say(error=[error.kind, error.may_have_changed, str(error)])

    def say(self, **fields):
        print(json.dumps({"id": self.line["id"], **fields}), flush=True)

    async def ask(self, value):
        self.say(value=value)
        return await self.replies.get()

    async def put(self, key, value):
        return await self.client.put(key, bytes.fromhex(value))

    async def get(self, key):
        return shown(await self.client.get(key))

    async def delete(self, key):
        return await self.client.delete(key)

    async def list(self, prefix):
        return [shown(record) for record in await self.client.list(prefix)]

    async def list_partial(self, prefix):
        return [shown(record) for record in await self.client.list(prefix, allow_partial=True)]

    async def watch_partial(self, prefix):
        async for record in self.client.watch(prefix, allow_partial=True):
            self.say(value=shown(record))

    async def watch(self, prefix):
        async for record in self.client.watch(prefix):
            self.say(value=shown(record))

    async def get_stale(self, key):
        record = await self.client.get(key, allow_stale=True)
        return [shown(record), record.stale]

    async def list_stale(self, prefix):
        records = await self.client.list(prefix, allow_stale=True)
        return [[shown(record) for record in records], records.stale]

    async def watch_listing(self, prefix, allow_stale):
        watch = self.client.watch(prefix, allow_stale=allow_stale, mark_listed=True)
        keys = []
        while not (record := await anext(watch)).ends_listing:
            keys.append(shown(record))
        self.say(value=[keys, record.stale])
        change = await anext(watch)
        return [shown(change), change.stale]

    async def report(self, name, key):
        while True:
            with contextlib.suppress(LockLost):
                async with self.client.lock(name) as lock:
                    while lock.is_held():
                        await self.client.transaction().check_lock(lock).put(key, str(lock.token)).commit()
                        self.say(value=lock.token)
                        await lock.wait_until_lost(0.2)

    async def transaction(self, checks, puts):
        steps = self.client.transaction()
        for key, revision in sorted(checks.items()):
            steps.check(key, revision)
        for key, value in sorted(puts.items()):
            steps.put(key, bytes.fromhex(value))
        return [shown(record) for record in await steps.commit()]

    async def append(self, stream, subject, value):
        return await self.client.append(stream, subject, bytes.fromhex(value))

    async def consume(self, stream, consumer):
        async def work(record):
            if not await self.ask([shown(record), record.attempt]):
                raise ValueError("the story says so")

        await self.client.consume(stream, consumer, work)

    async def consume_until(self, stream, consumer):
        with contextlib.suppress(Closed):
            await self.consume(stream, consumer)
        return "stopped"

    async def lead_until(self, name):
        with contextlib.suppress(Closed):
            async with self.client.lock(name, ttl=600) as lock:
                self.say(value=lock.token)
                await lock.wait_until_lost()
                await self.ask("stopping")
        return "stopped"

    async def guarded_put(self, name, key):
        async with self.client.lock(name, ttl=600) as lock:
            while await self.ask(lock.token):
                await self.client.transaction().check_lock(lock).put(key, b"").commit()

    async def instances(self, service):
        return [instance.address for instance in await self.client.instances(service)]

    async def queue(self, stream, subject, value):
        await self.client.queue(stream, subject, bytes.fromhex(value))

    async def lock(self, name, ttl, wait):
        try:
            async with self.client.lock(name, ttl=ttl, wait=wait) as lock:
                if await self.ask(lock.token):
                    await lock.wait_until_lost()
        except LockLost:
            return False
        return True

    async def register(self, service, instance, endpoint):
        async with await self.client.register(service, instance, endpoint):
            await self.ask(None)


async def main():
    lines = asyncio.StreamReader(limit=16 << 20)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    conversations = {}
    async for text in lines:
        line = json.loads(text)
        if "call" in line:
            conversations[line["id"]] = Conversation(line)
        elif "stop" in line:
            await conversations[line["id"]].client.close(wait=0)
        else:
            conversations[line["id"]].replies.put_nowait(line["reply"])


asyncio.run(main())
