"""What a trial has seen, and what its events may cost. Times are seconds since the start of the trial."""

from dataclasses import dataclass, field
from enum import Enum, auto

from .bank.ledger import Ledger
from .layout import Host, Instance, Layout, Service, Site
from .ship.logbook import Logbook
from .span import Span
from .stock.books import Books


@dataclass(frozen=True)
class Outcome:
    #: Empty after a success.
    error: str = ""
    #: The hosts to which DNS or nginx has led the client.
    led_to: frozenset[str] = frozenset()
    #: The name of the instance that has answered, if any.
    answered_by: str = ""
    #: That of the HTTP response, if there was one.
    status: int | None = None
    #: The host whose nginx has accepted the connection, if the client knows several.
    proxy: str = ""
    #: The proxy had no certificate, or one that the client has rejected.
    has_bad_certificate: bool = False

    def __str__(self) -> str:
        result = self.error or "success"
        source = self.answered_by or ", ".join(sorted(self.led_to))
        if self.proxy:
            result += f" at the proxy {self.proxy}"
        return f"{result} from {source}" if source else result


@dataclass(frozen=True)
class Request:
    """A web request or a lookup."""

    span: Span
    work: str
    site: Site
    service: Service
    outcome: Outcome


class Loss(Enum):
    #: Requests that are led to the instance may fail, because hivemind cannot know better yet.
    REQUESTS = auto()
    #: The instance need not be served. That excuses a failure only if it holds for all instances of the service.
    INSTANCE = auto()


@dataclass(frozen=True)
class Cost:
    loss: Loss
    instances: list[Instance]
    span: Span
    #: It applies only to the users in this site. `None` means all.
    site: Site | None = None
    #: It applies only to the requests through the proxy with this name. `None` means all.
    proxy: str | None = None


@dataclass(frozen=True)
class LostVoter:
    """Keys and locks may fail only while that holds for a majority."""

    voter: Host
    span: Span
    #: It is lost only for the users in this site. `None` means all.
    site: Site | None = None


@dataclass(frozen=True)
class LostProxy:
    """Its machine goes down, which breaks the connections that its nginx has accepted. So does `nginx -t` during the boot."""

    name: str
    span: Span


@dataclass(frozen=True)
class Problem:
    member: str
    kind: str
    message: str
    #: Such as `service/web/errors`. Empty if it is not known.
    id: str = ""


@dataclass(frozen=True)
class ProblemList:
    """One look at `hivemind problems`."""

    span: Span
    site: Site
    problems: list[Problem]


@dataclass(frozen=True)
class Outage:
    #: As in a problem, such as `service/pay`.
    subject: str
    span: Span


@dataclass(frozen=True)
class Report:
    """The receiver of the web-hook has heard that a problem began or ended."""

    time: float
    problem: str
    #: Its own, and those that it affects.
    subjects: frozenset[str]
    since: float
    is_end: bool = False

    def __str__(self) -> str:
        return f"the receiver hears that {self.problem} has {'ended' if self.is_end else 'begun'}"


@dataclass(frozen=True)
class Reloads:
    """Of one proxy, in one round."""

    time: float
    proxy: str
    count: int
    allowed: int


@dataclass(frozen=True)
class Certificate:
    """An automatic one. Its times are seconds since 1970."""

    name: str
    serial: int
    not_before: int
    not_after: int

    @property
    def renewal(self) -> int:
        """When it is due for renewal: after two thirds of its lifetime."""
        return self.not_before + (self.not_after - self.not_before) * 2 // 3


@dataclass(frozen=True)
class ServedCertificate:
    """What a proxy has presented for a server name, between two rounds."""

    #: In seconds since 1970.
    time: float
    proxy: str
    name: str
    #: `None` if the handshake has failed.
    certificate: Certificate | None

    @property
    def is_fresh(self) -> bool:
        return self.certificate is not None and self.time < self.certificate.renewal


@dataclass(frozen=True)
class Occurrence:
    """An event that has happened."""

    kind: str
    span: Span


@dataclass(frozen=True, order=True)
class Note:
    time: float
    text: str

    def __str__(self) -> str:
        return f"{self.time:6.1f} s  {self.text}"


@dataclass
class Record:
    layout: Layout
    #: The start of the trial, in seconds since 1970.
    epoch: float = 0
    timeline: list[Note] = field(default_factory=list)
    events: list[Occurrence] = field(default_factory=list)
    requests: list[Request] = field(default_factory=list)
    costs: list[Cost] = field(default_factory=list)
    lost_voters: list[LostVoter] = field(default_factory=list)
    lost_proxies: list[LostProxy] = field(default_factory=list)
    ledger: Ledger = field(default_factory=Ledger)
    stock: Books = field(default_factory=Books)
    logbook: Logbook = field(default_factory=Logbook)
    reloads: list[Reloads] = field(default_factory=list)
    #: All that the CA has issued, the oldest first.
    certificates: list[Certificate] = field(default_factory=list)
    served_certificates: list[ServedCertificate] = field(default_factory=list)
    problem_lists: list[ProblemList] = field(default_factory=list)
    #: Those that the drill has caused on purpose. The requests show further ones.
    outages: list[Outage] = field(default_factory=list)
    reports: list[Report] = field(default_factory=list)
    #: The rounds without a fault.
    planned_rounds: list[Span] = field(default_factory=list)
    #: One for each site, after the last round.
    final_problem_lists: list[ProblemList] = field(default_factory=list)
    #: Commands that have failed, and rounds after which the company was not whole again.
    errors: list[Note] = field(default_factory=list)

    def events_during(self, request: Request) -> set[str]:
        """Their kinds. A long request that has met several rounds counts for the last."""
        met = [event for event in self.events if event.span.overlaps(request.span)]
        return {event.kind for event in met if all(event.span.end >= other.span.start for other in met)}
