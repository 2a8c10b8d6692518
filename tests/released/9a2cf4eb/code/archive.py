# archive.py on eu1
import asyncio
import signal
from contextlib import suppress
from hivemind_client import AsyncClient, Closed

async def main():
    async with AsyncClient(credential_file="credential") as hive:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, lambda: asyncio.create_task(hive.close()))

        async def archive(order):
            await hive.put(f"archive/{order.revision}", order.value)
            print(order.subject)

        with suppress(Closed):
            await hive.consume("orders", "archive", archive)

asyncio.run(main())
