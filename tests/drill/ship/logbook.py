"""What the ship has sent and received. This is plain data, so the judges need no daemon."""

from dataclasses import dataclass, field


@dataclass
class Measurement:
    """An event for the queue of a host."""

    time: float
    host: str
    #: The SHA-256 hash of its content, which is random.
    digest: str
    is_acknowledged: bool = False
    #: Its host was deleted before it had arrived.
    is_given_up: bool = False


@dataclass
class Shipment:
    """A file for a command on each host aboard."""

    time: float
    digest: str
    hosts: list[str]
    #: The hash that the command has found, for each of its starts.
    starts: list[str] = field(default_factory=list)
    #: What the shore has read of the output of each host.
    outputs: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Sighting:
    """What a DNS server aboard has said about an announced instance."""

    time: float
    server: str
    is_alive: bool
    is_served: bool


@dataclass(frozen=True)
class Usage:
    """How much of the link something has taken, in bytes or in contacts."""

    time: float
    purpose: str
    taken: int
    allowed: int


@dataclass
class Logbook:
    #: Those of each host are in the order of their requests.
    measurements: list[Measurement] = field(default_factory=list)
    #: The hashes of the records ashore at the end, in their order.
    arrivals: list[str] = field(default_factory=list)
    shipments: list[Shipment] = field(default_factory=list)
    sightings: list[Sighting] = field(default_factory=list)
    contacts: list[Usage] = field(default_factory=list)
    traffic: list[Usage] = field(default_factory=list)
    #: The status of each request beyond the ship's grants.
    trespasses: dict[str, int] = field(default_factory=dict)

    def missing(self, arrivals: list[str]) -> list[Measurement]:
        arrived = set(arrivals)
        return [one for one in self.measurements if one.is_acknowledged and not one.is_given_up and one.digest not in arrived]

    def summary(self) -> str:
        lines = [f"{len(self.arrivals)} of {len(self.measurements)} events of the ship have arrived"]
        lines += [f"{usage.purpose}: {usage.taken} of {usage.allowed} contacts" for usage in self.contacts]
        lines += [f"{usage.purpose}: {usage.taken} of {usage.allowed} bytes" for usage in self.traffic]
        return "\n".join(lines)
