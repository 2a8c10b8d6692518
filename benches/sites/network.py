"""Network namespaces, a router for each site, and the links between the routers."""

import contextlib
import ctypes
import fcntl
import heapq
import os
import selectors
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Iterator

from relay import Link, Shape

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000
TUNSETIFF = 0x400454CA
# IFF_TUN and IFF_NO_PI: plain IP packets.
TUN_FLAGS = 0x1001
# Each packet passes two links. So the data centres are 80 ms apart, and 600 ms from a ship.
ASHORE = Shape(round_trip=0.04)
AT_SEA = Shape(round_trip=0.56, bits_per_second=512_000, loss=0.02)


def check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), "cannot change the network namespace")


def open_current_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def returning_to_current_namespace() -> Iterator[None]:
    current = open_current_namespace()
    try:
        yield
    finally:
        check(LIBC.setns(current, CLONE_NEWNET))
        os.close(current)


class Namespace:
    def __init__(self) -> None:
        with returning_to_current_namespace():
            check(LIBC.unshare(CLONE_NEWNET))
            self.file = open_current_namespace()
        self.path = f"/proc/{os.getpid()}/fd/{self.file}"
        self.sh("ip link set lo up")

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """The sockets and processes that this thread creates meanwhile stay in the namespace."""
        with returning_to_current_namespace():
            check(LIBC.setns(self.file, CLONE_NEWNET))
            yield

    def sh(self, *commands: str) -> None:
        with self.entered():
            subprocess.run(["sh", "-ec", "\n".join(commands)], check=True, timeout=60)


class Router(Namespace):
    """Site N has the public network 10.N.0.0/24. All ships have 192.168.1.0/24 behind it."""

    def __init__(self, number: int, is_ship: bool) -> None:
        super().__init__()
        self.public = f"10.{number}.0.1"
        self.prefix = "192.168.1" if is_ship else f"10.{number}.0"
        self.gateway = f"{self.prefix}.1"
        self.is_cut = False
        self.link = Link()
        self.link.set(AT_SEA if is_ship else ASHORE)
        with self.entered():
            self.tun = os.open("/dev/net/tun", os.O_RDWR)
            fcntl.ioctl(self.tun, TUNSETIFF, struct.pack("16sH22x", b"wan", TUN_FLAGS))
        self.sh(
            "echo 1 > /proc/sys/net/ipv4/ip_forward",
            f"ip address add {self.public} dev wan",
            "ip link set wan up",
            "ip route add default dev wan",
        )
        if is_ship:
            self.sh(
                f"ip address add {self.gateway} dev lo",
                "nft add table ip nat",
                "nft 'add chain ip nat out { type nat hook postrouting priority 100; }'",
                "nft add rule ip nat out oifname wan masquerade random",
            )

    def connect(self, host: Namespace, number: int) -> str:
        """Returns the address of the host. With a bridge, 60 hosts would overflow the ARP table, which all namespaces share."""
        address = f"{self.prefix}.{10 + number}"
        self.sh(f"ip link add port{number} up type veth peer name eth0 netns {host.path}", f"ip route add {address} dev port{number}")
        host.sh(
            f"ip address add {address} dev eth0",
            "ip link set eth0 up",
            f"ip route add {self.gateway} dev eth0",
            f"ip route add {self.prefix}.0/24 via {self.gateway}",
            f"ip route add default via {self.gateway}",
        )
        return address


class Internet(threading.Thread):
    """Passes packets between the routers, and to nothing else. Not every kernel has netem."""

    def __init__(self, routers: list[Router]) -> None:
        super().__init__(daemon=True)
        self.routers = {socket.inet_aton(router.public)[:3]: router for router in routers}
        self.queue: list[tuple[float, int, bytes]] = []

    def receive(self, source: Router) -> None:
        packet = os.read(source.tun, 65536)
        is_ipv4 = packet[0] >> 4 == 4
        if source.is_cut or not is_ipv4:
            return
        now = time.monotonic()
        due = source.link.up.arrival(len(packet), now)
        target = self.routers.get(packet[16:19])
        if due is None or target is None or target.is_cut:
            return
        arrival = target.link.down.arrival(len(packet), now)
        if arrival is not None:
            heapq.heappush(self.queue, (due + arrival - now, target.tun, packet))

    def run(self) -> None:
        selector = selectors.DefaultSelector()
        for router in self.routers.values():
            selector.register(router.tun, selectors.EVENT_READ, router)
        while True:
            while self.queue and self.queue[0][0] <= time.monotonic():
                _, tun, packet = heapq.heappop(self.queue)
                os.write(tun, packet)
            for key, _ in selector.select(self.queue[0][0] - time.monotonic() if self.queue else None):
                self.receive(key.data)
