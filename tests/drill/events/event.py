"""What all events have in common."""

import time
from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import ClassVar, Generic, TypeVar

from ..company import Company
from ..costs import Costs
from ..layout import Host, Layout, Service, Site

#: A site stands for its network.
Part = Host | Site | Service
ClusterT = TypeVar("ClusterT")


class BaseEvent(ABC, Generic[ClusterT]):
    """A fault with its repair, or a task of an operator."""

    kind: ClassVar[str]
    #: The seed chooses for how many seconds a fault lasts. For a task, this is an estimate.
    durations: ClassVar[tuple[int, ...]] = (3, 8, 20, 30)
    #: Planned work and allowed voyages must not call an operator.
    is_planned: ClassVar[bool] = False
    #: It can be over within the pause of a user, so all users act when it begins.
    is_brief: ClassVar[bool] = False

    def __init__(self, layout: Layout, subject: str, seconds: int) -> None:
        self.layout = layout
        self.subject = subject
        self.seconds = seconds

    def __str__(self) -> str:
        return f"{self.kind}:{self.subject}:{self.seconds}"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        """The names of the hosts, services or sites to which it can happen."""
        return ["all"]

    @abstractmethod
    def disturbs(self) -> Iterable[Part]:
        """No other event may disturb or need these at the same time."""

    def needs(self) -> Iterable[Part]:
        """The stated costs hold only while these work."""
        return []

    @abstractmethod
    def happen(self, cluster: ClusterT, costs: Costs, /) -> None:
        """States each cost just before it causes it, and repairs all that it breaks."""

    def last(self) -> None:
        time.sleep(self.seconds)

    def fits_beside(self, other: "BaseEvent[ClusterT]") -> bool:
        ours = set(self.disturbs())
        theirs = set(other.disturbs())
        return ours.isdisjoint(theirs) and ours.isdisjoint(other.needs()) and theirs.isdisjoint(self.needs())


Event = BaseEvent[Company]


class HostEvent(Event):
    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return list(layout.hosts)

    @property
    def host(self) -> Host:
        return self.layout.hosts[self.subject]

    def disturbs(self) -> Iterable[Part]:
        return [self.host]

    def needs(self) -> Iterable[Part]:
        # Users need one of their two DNS servers.
        return self.layout.dns_servers_for(self.host.site) if self.host.is_dns_server else []
