"""Three voters, and machines with namespaces of their own that share one settings file and one token."""

import contextlib
import socket
import struct
import subprocess
from pathlib import Path

from voters import PROGRAMS, Voter, is_healthy, wait_until

VOTER_ADDRESS = "10.0.0.1"
DNS = ("127.0.0.1", 5300)


def run(*command: str) -> None:
    subprocess.run(command, check=True, timeout=30)


def start_voters(stack: contextlib.ExitStack, folder: Path) -> list[Voter]:
    """The first one answers DNS queries."""
    run("ip", "link", "add", "lan", "address", "02:00:00:00:00:01", "up", "type", "bridge")
    run("ip", "address", "add", f"{VOTER_ADDRESS}/16", "dev", "lan")
    voters = [Voter(folder) for _ in range(3)]
    command = ["init", "--roles", "observer,dns_processor"]
    for voter in voters:
        if voter is not voters[0]:
            options = ["--voter", "--roles", "observer"]
            command = ["join", voters[0].tool("token", "create", *options).strip(), *options]
        addresses = ["--listen", f"{VOTER_ADDRESS}:{7000 + voter.number}", "--http-listen", f"127.0.0.1:{9000 + voter.number}"]
        voter.tool(*command, "--name", voter.folder.name, "--data-dir", str(voter.data), *addresses)
        voter.start()
        stack.callback(voter.kill)
        wait_until("the first voter runs", lambda: voters[0].request("GET", "/readyz"))
    wait_until("all three vote", lambda: is_healthy(voters))
    return voters


def write_shared_files(folder: Path, token: str) -> None:
    """Each machine sees its own disk in `local`."""
    local = folder / "local"
    local.mkdir()
    (folder / "node.toml").write_text(f'data_dir = "{local}/data"\n[roles.host]\nfolder = "{local}/hosts.d"\n')
    (folder / "join-token").write_text(token)


class Port:
    """A network namespace with one address, which one machine after the other has."""

    def __init__(self, stack: contextlib.ExitStack, folder: Path, number: int) -> None:
        self.address = f"10.0.1.{number + 1}"
        namespace = folder / f"port{number}"
        namespace.touch()
        run("unshare", f"--net={namespace}", "ip", "link", "set", "lo", "up")
        stack.callback(run, "umount", str(namespace))
        self.enter = ["nsenter", f"--net={namespace}"]
        run("ip", "link", "add", namespace.name, "master", "lan", "up", "type", "veth", "peer", "name", "eth0", "netns", str(namespace))
        run(*self.enter, "ip", "address", "add", f"{self.address}/16", "dev", "eth0")
        run(*self.enter, "ip", "link", "set", "eth0", "up")


class Machine:
    """It has a service that no other machine has, so each answer for that service after its end is wrong."""

    def __init__(self, folder: Path, number: int, name: str, port: Port) -> None:
        self.name = name
        self.port = port
        self.service = f"spot-job{number}"
        disk = folder / self.service
        (disk / "hosts.d").mkdir(parents=True)
        (disk / "hosts.d/job.toml").write_text(f'[[service]]\nname = "{self.service}"\nport = 80\n')
        boot = 'hostname "$1" && mount --bind "$2" "$3/local" && exec "$4" --config "$3/node.toml"'
        arguments = [name, str(disk), str(folder), str(PROGRAMS / "hivemind-node")]
        self.log = disk / "log"
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([*port.enter, "unshare", "--uts", "--mount", "sh", "-c", boot, "-", *arguments], stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def is_in_dns(self) -> bool:
        """Whether DNS leads its service to its address. Raises an error for any other address."""
        labels = b"".join(bytes([len(label)]) + label.encode() for label in (self.service, "service", "hive", ""))
        query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack("!2H", 1, 1)
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
            client.settimeout(10)
            client.sendto(query, DNS)
            response = client.recv(512)
        answers = int.from_bytes(response[6:8])
        if answers > 1 or (answers == 1 and socket.inet_aton(self.port.address) not in response[len(query) :]):
            raise RuntimeError(f"DNS leads {self.service} to another address than {self.port.address}: {response!r}")
        return answers == 1
