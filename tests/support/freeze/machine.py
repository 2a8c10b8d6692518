"""The machine on which all hosts of an archive run. Each host has a folder in /run, and a loopback address."""

import subprocess
import sys
import time
import uuid
from pathlib import Path

# The data of the first phase ends up in snapshots, that of the second in the logs.
PHASES = ["snapshot", "log"]
HOOK_SECRET = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

# These scripts go into the archive. The tests set CLOCK_LIBRARY to libfaketime.
SCRIPTS = {
    "on": '#!/bin/sh\nhost=$1; shift\nLD_PRELOAD=$CLOCK_LIBRARY exec hivemind --config "/run/$host/node.toml" "$@"\n',
    # Without the boot id of the archive, each host would report a reboot, which ends its sessions and bound entries.
    "as-host": "#!/bin/sh\nexec unshare --mount sh -ec 'mount -n --bind /run/boot-id /proc/sys/kernel/random/boot_id\n"
    'LD_PRELOAD=$CLOCK_LIBRARY exec "$@"\' sh "$@"\n',
    # A host with a file `program` runs that instead of the daemon.
    "daemon": '#!/bin/sh\n[ ! -e "/run/$1/program" ] || exec "/run/$1/program"\nexec as-host hivemind-node --config "/run/$1/node.toml"\n',
    "api": "#!/bin/sh\nhost=$1 path=$2; shift 2\n"
    'exec curl -sS --fail-with-body -m 30 --unix-socket "/run/$host/data/hivemind.sock" "http://localhost$path" "$@"\n',
    "ask-dns": '#!/bin/sh\ndig @127.0.0.1 -p 5300 +short +tries=1 "$@" | sort\n',
    "receive-hook": f'''#!/usr/bin/env python3
"""Receives one web-hook, and prints its body and whether its secrets are right."""
import base64, hmac, http.server, json

class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body, headers = self.rfile.read(int(self.headers["content-length"])), self.headers
        signed = f"{{headers['webhook-id']}}.{{headers['webhook-timestamp']}}.".encode() + body
        signature = base64.b64encode(hmac.digest(base64.b64decode("{HOOK_SECRET[6:]}"), signed, "sha256")).decode()
        is_signed = f"v1,{{signature}}" in headers["webhook-signature"].split()
        print(json.dumps({{"name": json.loads(body)["name"], "signed": is_signed, "authorization": headers["authorization"]}}))
        self.send_response(204)
        self.end_headers()

server = http.server.HTTPServer(("127.0.0.1", 4322), Receiver)
server.timeout = 60
server.handle_request()
''',
}

daemons: dict[str, subprocess.Popen[bytes]] = {}


def attempt(command: str) -> subprocess.CompletedProcess[str]:
    arguments = ["bash", "-eo", "pipefail", "-c", command]
    return subprocess.run(arguments, cwd="/run", capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)


def sh(command: str) -> str:
    """Returns the output of a command, which must succeed."""
    result = attempt(command)
    if result.returncode:
        sys.exit(f"{command}\n{result.stdout}{result.stderr}")
    return result.stdout


def until(command: str, *expected: str, seconds: int = 90) -> str:
    """Repeats a command until it succeeds, and prints all expected texts."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        result = attempt(command)
        if result.returncode == 0 and all(text in result.stdout for text in expected):
            return result.stdout
        time.sleep(0.5)
    sys.exit(f"{command} does not print {expected}: {sh(command)}")


def start(host: str) -> None:
    with open(f"/run/{host}.log", "a") as log:
        daemons[host] = subprocess.Popen(["daemon", host], stderr=log)


def stop(*hosts: str) -> None:
    for host in hosts:
        daemons[host].terminate()
        assert daemons.pop(host).wait() == 0


def kill(*hosts: str) -> None:
    for host in hosts:
        daemons[host].kill()
        daemons.pop(host).wait()


def node_options(host: str, number: int) -> str:
    return f"--name {host} --data-dir /run/{host}/data --listen 127.0.0.{number}:6550 --http-listen 127.0.0.{number}:6553"


def take_snapshots(voter: str, in_region: str, in_control_plane: str) -> None:
    """Waits until the snapshots contain these texts. A purge causes one of `global`. The control plane needs at most 1,536 entries."""
    sh(f"on {voter} kv put purged x; on {voter} kv purge purged")
    until(f"grep -q {in_region} {voter}/data/groups/snapshots-*/*")
    sh(f"""api {voter} '/api/v1/grants#[1-1536]' --json '{{"enabled": true}}'""")
    until(f"grep -q {in_control_plane} {voter}/data/snapshots/*")


def clear() -> None:
    """Ends all daemons, and deletes all files."""
    kill(*daemons)
    sh("find /run -mindepth 1 -delete")


def new_boot_id() -> None:
    """Each host that starts afterwards believes that its machine has rebooted."""
    Path("/run/boot-id").write_text(f"{uuid.uuid4()}\n")


def begin_cluster() -> None:
    clear()
    new_boot_id()
    Path("/run/bin").mkdir()
    for name, text in SCRIPTS.items():
        Path("/run/bin", name).write_text(text)
        Path("/run/bin", name).chmod(0o755)


def pack(archive: Path) -> None:
    sh(f"tar -cf - --sort=name --owner=0 --group=0 --numeric-owner * | xz -9 > {archive}")


def pack_cluster(output: Path) -> None:
    """Writes the archive of the stopped hosts, and its time."""
    assert not daemons
    output.mkdir(exist_ok=True)
    (output / "time").write_text(f"{int(time.time())}\n")
    sh("rm -f *.log")
    pack(output / "cluster.tar.xz")
