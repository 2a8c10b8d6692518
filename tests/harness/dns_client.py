"""One DNS query (RFC 1035)."""

import io
import os
import socket
import struct
from dataclasses import dataclass

TYPES = {"A": 1, "NS": 2, "CNAME": 5, "SOA": 6, "PTR": 12, "MX": 15, "TXT": 16, "AAAA": 28, "SRV": 33}
TYPE_NAMES = {number: name for name, number in TYPES.items()}
STATUSES = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"]
RECURSION_DESIRED = 0x0100
CLASS_INTERNET = 1
POINTER = 0xC0


@dataclass(frozen=True)
class Record:
    name: str
    type: str
    ttl: int
    #: As in a zone file. An SOA record has only its first name.
    data: str


@dataclass(frozen=True)
class Reply:
    status: str
    answers: list[Record]
    authority: list[Record]
    additional: list[Record]


def lookup(port: int, name: str, record_type: str = "A", flags: int = RECURSION_DESIRED) -> Reply:
    """Asks a port on loopback. It uses TCP, so the reply has all records."""
    query = _query(name, record_type, flags)
    with socket.create_connection(("127.0.0.1", port), timeout=30) as client, client.makefile("rb") as reader:
        client.sendall(len(query).to_bytes(2) + query)
        data = reader.read(int.from_bytes(reader.read(2)))
    if not data:
        raise ConnectionError(f"the DNS server has closed the connection for {name}")
    return _reply(query, data)


def lookup_over_udp(address: str, port: int, name: str, timeout: float) -> Reply:
    """Asks for the A records, with a single packet. Its id is random, as with real clients, because the order of the records depends on it."""
    query = os.urandom(2) + _query(name, "A", RECURSION_DESIRED)[2:]
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(timeout)
        client.connect((address, port))
        client.send(query)
        return _reply(query, client.recv(512))


def _query(name: str, record_type: str, flags: int) -> bytes:
    labels = [*name.removesuffix(".").encode().split(b"."), b""]
    query = struct.pack("!6H", 1, flags, 1, 0, 0, 0)
    query += b"".join(bytes([len(label)]) + label for label in labels)
    return query + struct.pack("!2H", TYPES[record_type], CLASS_INTERNET)


def _reply(query: bytes, data: bytes) -> Reply:
    message = _Message(data)
    _, flags, _, *counts = message.unpack("!6H")
    message.seek(len(query))
    sections = [[message.record() for _ in range(count)] for count in counts]
    return Reply(STATUSES[flags & 0xF], *sections)


class _Message(io.BytesIO):
    def unpack(self, layout: str) -> tuple[int, ...]:
        return struct.unpack(layout, self.read(struct.calcsize(layout)))

    def domain(self) -> str:
        name = ""
        while length := self.read(1)[0]:
            if length >= POINTER:
                rest = _Message(self.getvalue())
                rest.seek((length - POINTER) << 8 | self.read(1)[0])
                return name + rest.domain()
            name += self.read(length).decode() + "."
        return name

    def record(self) -> Record:
        name = self.domain()
        number, _, ttl, size = self.unpack("!HHIH")
        end = self.tell() + size
        record = Record(name, TYPE_NAMES[number], ttl, self.data(TYPE_NAMES[number], end))
        self.seek(end)
        return record

    def data(self, record_type: str, end: int) -> str:
        match record_type:
            case "A":
                return socket.inet_ntop(socket.AF_INET, self.read(4))
            case "AAAA":
                return socket.inet_ntop(socket.AF_INET6, self.read(16))
            case "SRV" | "MX":
                numbers = self.unpack("!3H" if record_type == "SRV" else "!H")
                return " ".join([*map(str, numbers), self.domain()])
            case "TXT":
                texts = []
                while self.tell() < end:
                    texts.append(self.read(self.read(1)[0]).decode())
                return " ".join(f'"{text}"' for text in texts)
            case _:
                return self.domain()
