"""The terms in which an event states what it may cost. Any other failure is a violation."""

import contextlib
from collections.abc import Callable, Iterator

from .layout import Host, Instance, Site
from .record import Cost, Loss, LostProxy, LostVoter, Outage, Record
from .span import Span

#: The seconds for which unbound keeps an answer: its time to live, and the rest of that second.
CACHED = 6
#: The seconds from a failure until no client is led there: 4 to detect it, 4 more on a busy machine, and the cache.
NOTICED = 8 + CACHED


class Costs:
    """Those of one round."""

    def __init__(self, record: Record, now: Callable[[], float]) -> None:
        self._record = record
        self._now = now
        self._open: list[Span] = []
        self._reloads: list[int] = []

    def now(self) -> float:
        """The time of the record."""
        return self._now()

    def failure_of(self, instances: list[Instance], site: Site | None = None, noticed: float = NOTICED) -> None:
        """These stop working now, for all users or for those in one site. Requests to them may fail until that is noticed."""
        self._record.costs.append(Cost(Loss.REQUESTS, instances, Span(self._now(), self._now() + noticed), site))
        self.absence_of(instances, site)

    def absence_of(self, instances: list[Instance], site: Site | None = None) -> None:
        """These need not be served for the rest of the round. Each may cost a reload to leave, and one to return."""
        span = Span(self._now())
        self._open.append(span)
        self._record.costs.append(Cost(Loss.INSTANCE, instances, span, site))
        self.reloads_for(instances)

    @contextlib.contextmanager
    def meanwhile(self, loss: Loss, instances: list[Instance]) -> Iterator[None]:
        """This loss lasts only for the context, and for the cache."""
        span = Span(self._now())
        self._record.costs.append(Cost(loss, instances, span))
        try:
            yield
        finally:
            span.end = self._now() + CACHED

    @contextlib.contextmanager
    def stale_proxy(self, host: Host) -> Iterator[None]:
        """Within the context, the nginx of this host may send requests to the host's own instances although they are not ready."""
        start = self._now()
        yield
        self._record.costs.append(Cost(Loss.REQUESTS, self._record.layout.instances_on(host), Span(start, self._now()), proxy=host.name))

    def connections_of(self, proxy: Host, seconds: float) -> None:
        """Its machine was shutting down, off or booting for these last seconds."""
        self._record.lost_proxies.append(LostProxy(proxy.name, Span(self._now() - seconds, self._now())))

    def silence_of(self, instances: list[Instance]) -> None:
        """The daemons of these fall silent now. Most instances must then be served as soon as their service needs them."""
        self.absence_of([instance for instance in instances if not instance.outlives_silence])
        # An instance can leave twice: while enough others are heard, and later until it has a fresh result.
        self.reloads_for([instance for instance in instances if instance.outlives_silence] * 2)

    def votes_of(self, hosts: list[Host], site: Site | None = None) -> None:
        """The voters among these do not count for the rest of the round, for all users or for those in one site."""
        span = Span(self._now())
        self._open.append(span)
        self._record.lost_voters.extend([LostVoter(host, span, site) for host in hosts if host.is_voter])

    @contextlib.contextmanager
    def returning_votes(self) -> Iterator[None]:
        """The votes that are lost within the context count again after it, so that faults in a row excuse no outage."""
        known = len(self._record.lost_voters)
        yield
        for lost in self._record.lost_voters[known:]:
            lost.span.end = self._now()
            self._open = [span for span in self._open if span is not lost.span]

    def stock_ledger(self) -> None:
        """No majority of its hosts is connected for the rest of the round."""
        span = Span(self._now())
        self._open.append(span)
        self._record.stock.outages.append(span)

    @contextlib.contextmanager
    def outage_of(self, subject: str) -> Iterator[None]:
        """This must cost a call to the operator, if it lasts."""
        start = self._now()
        yield
        self._record.outages.append(Outage(subject, Span(start, self._now())))

    def reloads_for(self, instances: list[Instance]) -> None:
        """Each of these may leave nginx once, and return."""
        self.reloads(sum(2 for instance in instances if instance.service.server_name))

    def reloads(self, count: int) -> None:
        self._reloads.append(count)

    def allowed_reloads(self) -> int:
        """For each proxy."""
        return sum(self._reloads)

    def end_round(self) -> None:
        for span in self._open:
            span.end = self._now() + CACHED
