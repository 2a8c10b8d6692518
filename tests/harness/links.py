"""Links with delay, rate, queue, loss and MTU, and an internet of routers behind such links. Not every kernel has netem."""

import fcntl
import heapq
import os
import random
import selectors
import socket
import struct
import threading
import time
from collections import Counter
from dataclasses import dataclass

from .network import Router

TUNSETIFF = 0x400454CA
# IFF_TUN and IFF_NO_PI: plain IP packets.
TUN_FLAGS = 0x1001


@dataclass(frozen=True)
class Shape:
    """Times are in seconds. All but the round trip apply to each direction."""

    round_trip: float = 0
    bits_per_second: float = 1e9
    loss: float = 0
    queue: float = 1
    mtu: int = 1500


@dataclass
class Direction:
    shape: Shape
    # Including the packets that were lost or dropped.
    sent_bytes: int = 0
    free_at: float = 0

    def arrival(self, size: int, now: float) -> float | None:
        """When a packet leaves the link, if at all."""
        self.sent_bytes += size
        if size > self.shape.mtu or self.free_at > now + self.shape.queue:
            return None
        self.free_at = max(self.free_at, now) + size * 8 / self.shape.bits_per_second
        if random.random() < self.shape.loss:
            return None
        return self.free_at + self.shape.round_trip / 2


class Link:
    """Connects one host or site to all others."""

    def __init__(self) -> None:
        self.up = Direction(Shape())
        self.down = Direction(Shape())

    def set(self, shape: Shape) -> None:
        self.up.shape = shape
        self.down.shape = shape


class Uplink(Link):
    """Connects a router to the internet. If the public address is not the router's own, its network is behind NAT."""

    def __init__(self, router: Router, public_address: str, shape: Shape) -> None:
        super().__init__()
        self.set(shape)
        self.public_address = public_address
        self.is_cut = False
        #: The bytes from and to each other address. It includes what the site sends while the link is cut.
        self.bytes_by_peer: Counter[str] = Counter()
        with router.entered():
            self.tun = os.open("/dev/net/tun", os.O_RDWR)
            fcntl.ioctl(self.tun, TUNSETIFF, struct.pack("16sH22x", b"wan", TUN_FLAGS))
        router.sh(f"ip address add {public_address} dev wan", "ip link set wan up", "ip route add default dev wan")
        if public_address != router.address:
            router.sh(
                "nft add table ip nat",
                "nft 'add chain ip nat out { type nat hook postrouting priority 100; }'",
                "nft add rule ip nat out oifname wan masquerade random",
            )


class Internet(threading.Thread):
    """Passes packets between the uplinks, and to nothing else. Each one gets the network /24 of its public address."""

    def __init__(self, uplinks: list[Uplink]) -> None:
        super().__init__(daemon=True)
        self.uplinks = {socket.inet_aton(uplink.public_address)[:3]: uplink for uplink in uplinks}
        self.queue: list[tuple[float, int, bytes]] = []

    def receive(self, source: Uplink) -> None:
        packet = os.read(source.tun, 65536)
        is_ipv4 = packet[0] >> 4 == 4
        if not is_ipv4:
            return
        source.bytes_by_peer[socket.inet_ntoa(packet[16:20])] += len(packet)
        if source.is_cut:
            return
        now = time.monotonic()
        due = source.up.arrival(len(packet), now)
        target = self.uplinks.get(packet[16:19])
        if due is None or target is None or target.is_cut:
            return
        target.bytes_by_peer[socket.inet_ntoa(packet[12:16])] += len(packet)
        arrival = target.down.arrival(len(packet), now)
        if arrival is not None:
            heapq.heappush(self.queue, (due + arrival - now, target.tun, packet))

    def run(self) -> None:
        selector = selectors.DefaultSelector()
        for uplink in self.uplinks.values():
            selector.register(uplink.tun, selectors.EVENT_READ, uplink)
        while True:
            while self.queue and self.queue[0][0] <= time.monotonic():
                _, tun, packet = heapq.heappop(self.queue)
                os.write(tun, packet)
            for key, _ in selector.select(self.queue[0][0] - time.monotonic() if self.queue else None):
                self.receive(key.data)
