"""Free ports on loopback, and networks of namespaces. Namespaces need `run --isolated`, and last as long as this process."""

import contextlib
import ctypes
import os
import socket
from collections.abc import Iterator

from .programs import run

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000
RESERVATIONS: list[socket.socket] = []


def free_port() -> int:
    """A port below the automatic range. A socket 10,000 above it reserves it, as in the Rust tests."""
    for offset in range(10_000):
        port = 12_000 + (os.getpid() + offset) % 10_000
        with contextlib.suppress(OSError), socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            reservation = socket.socket(type=socket.SOCK_DGRAM)
            reservation.bind(("127.0.0.1", port + 10_000))
            RESERVATIONS.append(reservation)
            tcp.bind(("127.0.0.1", port))
            udp.bind(("127.0.0.1", port))
            return port
    raise OSError("no port is free")


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), "cannot change the network namespace; start this with tests/harness/run --isolated")


def _open_current_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def _returning_to_current_namespace() -> Iterator[None]:
    current = _open_current_namespace()
    try:
        yield
    finally:
        _check(LIBC.setns(current, CLONE_NEWNET))
        os.close(current)


class Namespace:
    """The network of one machine."""

    def __init__(self, address: str) -> None:
        self.address = address
        with _returning_to_current_namespace():
            _check(LIBC.unshare(CLONE_NEWNET))
            self._file = _open_current_namespace()
        self.path = f"/proc/{os.getpid()}/fd/{self._file}"
        self.sh("ip link set lo up")

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """The sockets and processes that this thread creates meanwhile stay in the namespace."""
        with _returning_to_current_namespace():
            _check(LIBC.setns(self._file, CLONE_NEWNET))
            yield

    def sh(self, *commands: str) -> None:
        with self.entered():
            run("sh", "-ec", "\n".join(commands))


class Router(Namespace):
    """Connects the machines of the network PREFIX.0/24. With a bridge, 60 would overflow the ARP table, which all namespaces share."""

    def __init__(self, prefix: str) -> None:
        super().__init__(f"{prefix}.1")
        self._prefix = prefix
        self._numbers = iter(range(2, 255))
        self.sh("echo 1 > /proc/sys/net/ipv4/ip_forward", f"ip address add {self.address} dev lo")

    def connect(self, other: "Router") -> None:
        """Adds a cable between both networks. Unlike those of `links`, it has no delay, and needs no thread."""
        self.sh(f"ip link add to{other._prefix} type veth peer name to{self._prefix} netns {other.path}")
        for near, far in ((self, other), (other, self)):
            near.sh(
                f"ip link set to{far._prefix} up",
                f"ip route add {far._prefix}.0/24 via {far.address} dev to{far._prefix} onlink",
            )

    def add_machine(self) -> Namespace:
        """The addresses count up from PREFIX.2."""
        number = next(self._numbers)
        machine = Namespace(f"{self._prefix}.{number}")
        self.sh(
            f"ip link add port{number} up type veth peer name eth0 netns {machine.path}",
            f"ip route add {machine.address} dev port{number}",
        )
        machine.sh(
            f"ip address add {machine.address} dev eth0",
            "ip link set eth0 up",
            f"ip route add {self.address} dev eth0",
            f"ip route add {self._prefix}.0/24 via {self.address}",
            f"ip route add default via {self.address}",
        )
        return machine
