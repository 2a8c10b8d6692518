"""Three voters, and machines with namespaces of their own that share one settings file and one token."""

from pathlib import Path

from harness import PROGRAMS, Cluster, Namespace, Node, Router


def start_voters(cluster: Cluster, router: Router) -> None:
    """The first one answers DNS queries."""
    voters = [Node(cluster, name, router.add_machine()) for name in ("v1", "v2", "v3")]
    for voter in voters:
        voter.roles = ["observer"]
    voters[0].roles.append("dns_processor")
    cluster.bootstrap(voters)


def write_shared_files(folder: Path, token: str) -> None:
    """Each machine sees its own disk in `local`."""
    local = folder / "local"
    local.mkdir()
    (folder / "node.toml").write_text(f'data_dir = "{local}/data"\n[roles.host]\nfolder = "{local}/hosts.d"\n')
    (folder / "join-token").write_text(token)


class Machine:
    """It has a service that no other machine has, so each answer for that service after its end is wrong."""

    def __init__(self, cluster: Cluster, number: int, name: str, network: Namespace) -> None:
        self.name = name
        self.network = network
        self.dns = cluster.founder
        self.service = f"spot-job{number}"
        disk = cluster.folder / self.service
        (disk / "hosts.d").mkdir(parents=True)
        (disk / "hosts.d/job.toml").write_text(f'[[service]]\nname = "{self.service}"\nport = 80\n')
        boot = 'hostname "$1" && mount --bind "$2" "$3/local" && exec "$4" --config "$3/node.toml"'
        arguments = [name, disk, cluster.folder, PROGRAMS / "hivemind-node"]
        with network.entered():
            self.program = cluster.spawn(self.service, "unshare", "--uts", "--mount", "sh", "-c", boot, "-", *arguments)

    def is_in_dns(self) -> bool:
        """Whether DNS leads its service to its address. Raises an error for any other address."""
        addresses = self.dns.addresses_of(f"{self.service}.service.hive")
        if addresses - {self.network.address}:
            raise RuntimeError(f"DNS leads {self.service} to another address than {self.network.address}: {addresses}")
        return bool(addresses)
