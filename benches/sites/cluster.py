"""The hosts of all sites, set up as in docs/sites.md."""

import contextlib
import http.client
import json
import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

from network import Internet, Namespace, Router
from voters import PROGRAMS, wait_until

Item = TypeVar("Item")
Result = TypeVar("Result")
# The region with a voter in each site ashore.
REGION = "eu"
SETUP_RETRIES = 10


def in_parallel(action: Callable[[Item], Result], items: Iterable[Item]) -> list[Result]:
    with ThreadPoolExecutor(6) as pool:
        return list(pool.map(action, items))


class Host(Namespace):
    """Each one has an instance of the service `web`."""

    def __init__(self, parent: Path, site: str, router: Router, number: int) -> None:
        super().__init__()
        self.site = site
        self.name = f"{site}{number}"
        self.address = router.connect(self, number)
        self.folder = parent / self.name
        self.credential = parent / "admin-credential"
        # A host that has lost its vote needs these options to change the cluster.
        self.as_admin = ["--credential-file", str(self.credential)]
        self.process: subprocess.Popen[bytes] | None = None
        self.roles = ["host"]
        # The options of both its token and `join`, of only the token, and of only `join`.
        self.options = ["--site", site]
        self.grants: list[str] = []
        self.settings = ["--name", self.name, "--data-dir", str(self.folder / "data"), "--set", "http.anonymous=write"]
        (self.folder / "hosts.d").mkdir(parents=True)
        self.publish("web", '[[service]]\nname = "web"\nport = 80\n')

    def publish(self, file: str, text: str) -> None:
        (self.folder / f"hosts.d/{file}.toml").write_text(text)

    def tool(self, *arguments: str) -> str:
        command = [str(PROGRAMS / "hivemind"), "--config", str(self.folder / "node.toml"), *arguments]
        with self.entered():
            return subprocess.run(command, capture_output=True, text=True, check=True, timeout=180).stdout

    def insist(self, *arguments: str) -> str:
        """Repeats a command of the setup, because a busy machine can cost the cluster its leader."""
        for _ in range(SETUP_RETRIES):
            try:
                return self.tool(*arguments)
            except subprocess.CalledProcessError as error:
                if "exists already" in error.stderr:
                    return ""
                time.sleep(1)
        return self.tool(*arguments)

    def set_up(self, first: "Host") -> None:
        options = [*self.options, "--roles", ",".join(self.roles)]
        if self is first:
            options.remove("--voter")
            self.credential.touch(mode=0o600)
            self.credential.write_text(self.tool("init", *options, *self.settings).splitlines()[0])
        else:
            token = first.insist("token", "create", *self.as_admin, *options, *self.grants)
            self.insist("join", token.strip(), *options, *self.settings)
        self.start()

    def start(self) -> None:
        command = [str(PROGRAMS / "hivemind-node"), "--config", str(self.folder / "node.toml")]
        with open(self.folder / "log", "a") as log, self.entered():
            # Linux shares a busy CPU by session. In this one, the daemons would delay the thread that passes their packets on.
            self.process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)
        wait_until(f"{self.name} is a member", lambda: self.api("status")["phase"] == "member")

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def request(self, port: int, path: str, body: object = None) -> str:
        """A GET, or with a body a POST, to a port on the loopback address of the host."""
        with self.entered(), contextlib.closing(http.client.HTTPConnection("localhost", port, timeout=30)) as connection:
            if body is None:
                connection.request("GET", path)
            else:
                connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            content = response.read().decode()
        if response.status >= 300:
            raise OSError(f"{self.name}: {path}: {response.status} {content[:300]}")
        return content

    def api(self, path: str, body: object = None) -> Any:
        return json.loads(self.request(6553, f"/api/v1/{path}", body))

    def resolve(self, name: str) -> set[str]:
        """The IPv4 addresses from the DNS server of this host. Over TCP, an answer has all of them."""
        labels = b"".join(bytes([len(label)]) + label.encode() for label in [*name.split("."), ""])
        query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack("!2H", 1, 1)
        with self.entered(), socket.create_connection(("127.0.0.1", 5300), timeout=30) as client, client.makefile("rb") as reader:
            client.sendall(len(query).to_bytes(2) + query)
            response = reader.read(int.from_bytes(reader.read(2)))
        # Each record has 16 bytes, because its name points to the question.
        records = response[len(query) :][: 16 * int.from_bytes(response[6:8])]
        return {socket.inet_ntoa(address) for (address,) in struct.iter_unpack("12x4s", records)}


def addresses(hosts: Iterable[Host]) -> set[str]:
    return {host.address for host in hosts}


class Site:
    """Its first hosts may vote, and its last one is the DNS server."""

    def __init__(self, folder: Path, number: int, name: str, size: int, is_ship: bool = False) -> None:
        self.name = name
        self.is_ship = is_ship
        self.router = Router(number, is_ship)
        self.hosts = [Host(folder, name, self.router, host + 1) for host in range(size)]
        self.dns = self.hosts[-1]
        self.dns.roles.append("dns_processor")
        if is_ship:
            for host in self.hosts:
                host.options += ["--regions", name]
                host.grants += ["--grant", "read */*", "--grant", f"write {name}/*", "--grant", "write global/readings"]
                host.settings.append("--behind-nat")
        else:
            for host in self.hosts[: 2 if size > 3 else 1]:
                host.options += ["--voter", "--regions", REGION]
                host.roles.append("observer")

    @contextlib.contextmanager
    def cut_off(self) -> Iterator[None]:
        """The hosts of a ship also lose their default route."""
        self.set_link(is_cut=True)
        try:
            yield
        finally:
            self.set_link(is_cut=False)

    def set_link(self, is_cut: bool) -> None:
        self.router.is_cut = is_cut
        if self.is_ship:
            for host in self.hosts:
                host.sh(f"ip route {'delete' if is_cut else 'add'} default via {self.router.gateway}")


class Cluster:
    def __init__(self, folder: Path, hosts: int, ship_hosts: int) -> None:
        self.oslo = Site(folder, 1, "oslo", hosts // 2)
        self.bergen = Site(folder, 2, "bergen", hosts - hosts // 2)
        self.ashore = [self.oslo, self.bergen, Site(folder, 3, "tromso", 1)]
        self.ships = [Site(folder, 4, "aurora", ship_hosts, is_ship=True), Site(folder, 5, "borealis", ship_hosts, is_ship=True)]
        self.sites = self.ashore + self.ships
        self.hosts = {host.name: host for site in self.sites for host in site.hosts}
        self.first = self.oslo.hosts[0]

    def start(self) -> None:
        Internet([site.router for site in self.sites]).start()
        self.first.set_up(self.first)
        wait_until("the first voter leads", lambda: self.first.api("status").get("leader"))
        # The ships begin, because they take the longest.
        in_parallel(lambda host: host.set_up(self.first), [host for host in reversed(self.hosts.values()) if host is not self.first])
        self.first.insist("stream", "create", "readings")
        self.first.insist("region", "create", *self.first.as_admin, REGION)
        for ship in self.ships:
            self.first.insist("region", "create", *self.first.as_admin, ship.name, "--voters", "3" if len(ship.hosts) >= 3 else "1")
        wait_until("the votes are spread", self.are_votes_spread)

    def members(self, site: Site) -> list[Any]:
        """As the first host sees them."""
        return [member for member in self.first.api("members")["members"] if member["site"] == site.name]

    def is_connected(self, site: Site) -> bool:
        is_listed = [member["state"] for member in self.members(site)] == ["reachable"] * len(site.hosts)
        expected = addresses(host for other in [site, *self.ashore] for host in other.hosts)
        return is_listed and site.dns.resolve("web.service.hive") == expected and not site.dns.api("status").get("cut_off")

    def wait_until_connected(self) -> None:
        wait_until("all hosts are reachable and in DNS", lambda: all(map(self.is_connected, self.sites)))

    def voters(self) -> list[list[Host]]:
        """The voters with current copies: of the control plane, and of both regions ashore."""
        groups = [group for group in self.first.api("voters")["groups"] if group.get("region") in (None, "global", REGION)]
        return [[self.hosts[copy["member"]["name"]] for copy in group["copies"] if copy["state"] == "current"] for group in groups]

    def are_votes_spread(self) -> bool:
        return [sorted(host.site for host in group) for group in self.voters()] == [sorted(site.name for site in self.ashore)] * 3
