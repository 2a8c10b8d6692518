# worker.py on eu1
import signal
from contextlib import suppress
from hivemind_client import Client, Closed

def bill(order):
    print(order.subject, order.value)

with Client(credential_file="credential") as hive, suppress(Closed):
    signal.signal(signal.SIGTERM, lambda *_: hive.close())
    hive.consume("orders", "billing", bill)
