# leader.py on eu1
import signal
from contextlib import suppress
from hivemind_client import Client, Closed, LockLost

with Client(credential_file="credential") as hive, suppress(Closed):
    signal.signal(signal.SIGTERM, lambda *_: hive.close())
    while True:
        with suppress(LockLost), hive.lock("jobs/report") as lock:
            while lock.is_held():
                hive.transaction().check_lock(lock).put("report", "up to date").commit()
                print("leading with the token", lock.token)
                lock.wait_until_lost(60)
