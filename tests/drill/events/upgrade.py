"""The company goes from the last release to this version, with the steps of docs/guides/upgrading.md."""

from collections.abc import Iterable
from pathlib import Path

from harness import PROGRAMS, until

from ..company import Company
from ..costs import Costs
from ..layout import Host
from .daemons import DaemonKilled, DaemonPaused, DaemonRestarted
from .event import Event, Part
from .voters import LogEndLost

#: The seconds of each fault while the versions are mixed.
FAULT_SECONDS = 5


class Upgrade(Event):
    """No seed draws it, because it can only be the first round. The users work for `seconds` with each mix of versions."""

    kind = "upgrade"
    is_planned = True

    def disturbs(self) -> Iterable[Part]:
        return [*self.layout.hosts.values(), *self.layout.sites.values()]

    def happen(self, company: Company, costs: Costs) -> None:
        assert company.release
        # DNS servers and proxies come first, and voters last.
        hosts = sorted(self.layout.hosts.values(), key=lambda host: (host.is_voter, not (host.is_dns_server or host.is_proxy)))
        company.bank.archive_documents()
        self.last()
        for host in hosts:
            self._install(company, costs, host, PROGRAMS)
            if host.is_voter and host != hosts[-1]:
                self._disturb(company, costs, new=host, old=hosts[-1])
        # A host can downgrade until a new feature is enabled.
        for programs in (company.release, PROGRAMS):
            self._install(company, costs, hosts[-1], programs)
        company.administer("features", "enable", "--all", "--yes")
        until(lambda: all(feature["enabled"] for feature in company.founder.api("features")["features"]))

    def _disturb(self, company: Company, costs: Costs, new: Host, old: Host) -> None:
        """A leader of each version fails, and a voter is repaired."""
        for leader, fault in ((new, DaemonKilled), (old, DaemonPaused)):
            until(company.is_healthy)
            company.make_region_leader(company.machines[leader])
            with costs.returning_votes():
                fault(self.layout, leader.name, FAULT_SECONDS).happen(company, costs)
                until(company.is_healthy)
        LogEndLost(self.layout, "leader,killed", 0).happen(company, costs)
        until(company.is_whole)

    def _install(self, company: Company, costs: Costs, host: Host, programs: Path) -> None:
        until(lambda: [company.founder.hivemind("voters", "--can-stop", host.name)])
        company.machines[host].programs = programs
        DaemonRestarted(self.layout, host.name, 0).happen(company, costs)
        until(company.is_whole)
        self.last()
