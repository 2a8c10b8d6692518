# tour.py on eu1
from hivemind_client import Client

hive = Client(credential_file="credential")
revision = hive.put("settings/colour", "blue")
print(hive.get("settings/colour").text)
hive.transaction().check("settings/colour", revision).put("settings/colour", "red").commit()

with hive.lock("import") as lock:
    hive.append("orders", "order.1001", f"imported under the token {lock.token}")

for record in hive.watch("settings/"):
    print(record.subject, record.value)
    break
