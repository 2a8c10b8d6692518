"""Passes UDP between ports on loopback, with the delay, rate, queue, loss and MTU of a link."""

import heapq
import itertools
import selectors
import socket
import threading
import time

from harness.links import Link

# The headers of IPv4 and UDP.
HEADER_BYTES = 28


class Relay(threading.Thread):
    """Each port has a public one here. Others send to that, and get their packets from it."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.selector = selectors.DefaultSelector()
        self.public: dict[int, socket.socket] = {}
        self.links: dict[int, Link] = {}
        # Enrollment, tunnels and the tool use any free port. A new one gets this link.
        self.link_of_new_ports = Link()
        self.queue: list[tuple[float, int, bytes, int, int]] = []
        self.order = itertools.count()
        self.ends = threading.Event()

    def add(self, port: int, public_port: int, link: Link) -> None:
        public = socket.socket(type=socket.SOCK_DGRAM)
        public.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        public.bind(("127.0.0.1", public_port))
        self.public[port] = public
        self.links[port] = link
        self.selector.register(public, selectors.EVENT_READ, port)

    def receive(self, target: int) -> None:
        data, (_, source) = self.public[target].recvfrom(65536)
        if source not in self.public:
            self.add(source, 0, self.link_of_new_ports)
        size = len(data) + HEADER_BYTES
        now = time.monotonic()
        due = self.links[source].up.arrival(size, now)
        if due is None:
            return
        # The second link is asked now too: a time in the future would hold back the packets of faster hosts.
        arrival = self.links[target].down.arrival(size, now)
        if arrival is not None:
            heapq.heappush(self.queue, (due + arrival - now, next(self.order), data, source, target))

    def run(self) -> None:
        while not self.ends.is_set():
            while self.queue and self.queue[0][0] <= time.monotonic():
                _, _, data, source, target = heapq.heappop(self.queue)
                self.public[source].sendto(data, ("127.0.0.1", target))
            for key, _ in self.selector.select(self.queue[0][0] - time.monotonic() if self.queue else 0.1):
                self.receive(key.data)
        for public in self.public.values():
            public.close()
