"""Work on all keys of a cluster: backups, restores, and the restart of a voter."""

import json
from pathlib import Path

from connections import Http
from harness import free_port
from key_rows import fill_keys, get, local_get, values_in
from measuring import TIMEOUT
from rows import Row
from servers import Consul, Etcd, Hivemind, HttpSystem, soon

#: Any public key of age.
RECIPIENT = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
SAVE: dict[type, list[str]] = {Hivemind: ["backup"], Consul: ["snapshot", "save"], Etcd: ["snapshot", "save"]}


def saved(system: HttpSystem, size: int) -> Path:
    fill_keys(system, size)
    file = system.folder / f"backup-{size}"
    if not file.exists():
        system.prepare(*SAVE[type(system)], file)
    return file


def back_up(system: HttpSystem, size: int) -> int:
    """Even a compressed file has a byte for each key. The next rows read such a file."""
    fill_keys(system, size)
    file = system.folder / system.new_name()
    system.call(*SAVE[type(system)], file)
    length = file.stat().st_size
    file.unlink()
    return min(length, size)


def back_up_encrypted(hive: Hivemind, size: int) -> int:
    fill_keys(hive, size)
    file = hive.folder / "encrypted"
    hive.call("backup", "--force", "--recipient", RECIPIENT, file)
    return min(file.stat().st_size, size)


def verify(hive: Hivemind, size: int) -> int:
    lines = hive.call("backup", "verify", saved(hive, size)).splitlines()
    return next((int(words[3].replace(",", "")) for words in map(str.split, lines) if words[:2] == ["global", "kv"]), 0)


def etcd_verify(etcd: Etcd, size: int) -> int:
    return min(size, json.loads(etcd.command("etcdutl", "snapshot", "status", "--write-out=json", saved(etcd, size)))["totalKey"])


def has_key(system: HttpSystem, port: int, size: int) -> bool:
    """Whether the server at this port has the last key in its own replica, and also answers a linearizable read."""
    key = f"data/{size - 1:07}"
    try:
        return all(values_in(Http(port).ask(request)) for request in (local_get(system, key), get(system, key)))
    except OSError:
        return False


def restore(hive: Hivemind, size: int) -> int:
    """Creates the data directory of a new sole voter, on a network without the cluster, like the guide's test of a restore."""
    file, directory = saved(hive, size), hive.folder / hive.new_name()
    directory.mkdir()
    places = ["--config", directory / "node.toml", "--data-dir", directory / "data", "--listen", f"127.0.0.1:{free_port()}"]
    alone = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    hive.command(*alone, hive.cli[0], "restore", file, "--name=test", "--without-key", "--new-ca", "--yes", *places)
    return min(size, sum(path.stat().st_size for path in directory.rglob("*")))


def etcd_restore(etcd: Etcd, size: int) -> int:
    directory = etcd.folder / etcd.new_name()
    etcd.command("etcdutl", "snapshot", "restore", saved(etcd, size), f"--data-dir={directory}")
    return min(size, (directory / "member/snap/db").stat().st_size)


def compare_replicas(hive: Hivemind, size: int) -> int:
    """The command fails if they differ."""
    fill_keys(hive, size)
    hive.call("region", "verify", "global")
    return size


def restart(system: Hivemind | Consul | Etcd, size: int) -> int:
    """From SIGTERM to a follower until it returns a key again."""
    fill_keys(system, size)
    server, port = system.follower()
    with system.timed():
        server.process.terminate()
        server.process.wait(TIMEOUT)
        server.start()
        soon(lambda: has_key(system, port, size))
    return size


ROWS = [
    Row("cli-backup", 10_000, back_up, back_up, back_up),
    Row("cli-backup-encrypted", 10_000, back_up_encrypted),
    Row("cli-backup-verify", 10_000, verify, etcd=etcd_verify),
    Row("cli-restore", 10_000, restore, etcd=etcd_restore),
    Row("cli-region-verify", 10_000, compare_replicas),
    Row("daemon-restart", 10_000, restart, restart, restart),
]
