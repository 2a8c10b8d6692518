"""Networks fail, while all daemons and applications run."""

from collections.abc import Iterable

from harness import Ports

from ..company import Company
from ..costs import Costs
from ..firewall import cut_off, without_udp
from ..layout import Layout, Site
from .event import Event, Part


class UdpDropped(Event):
    """A wrong firewall rule on all machines: no daemon hears another."""

    kind = "udp-dropped"

    def disturbs(self) -> Iterable[Part]:
        return self.layout.sites.values()

    def happen(self, company: Company, costs: Costs) -> None:
        costs.silence_of(self.layout.instances)
        costs.votes_of(self.layout.voters)
        costs.stock_ledger()
        networks = [machine.network for machine in company.machines.values()] + [host.network for host in company.stock_hosts]
        with without_udp(networks, Ports().peer):
            self.last()


class LinkCut(Event):
    kind = "link-cut"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return list(layout.sites)

    @property
    def site(self) -> Site:
        return self.layout.sites[self.subject]

    def disturbs(self) -> Iterable[Part]:
        return {host.site for host in self.layout.hosts_for(self.site)}

    def needs(self) -> Iterable[Part]:
        if self.site.is_ship:
            return []
        # Each data centre is left with one DNS server, one proxy, and often one instance of a service.
        return [host for host in self.layout.hosts_for(self.site) if not host.is_voter]

    def happen(self, company: Company, costs: Costs) -> None:
        # Users aboard need nothing from the shore, so the link of a ship costs nothing.
        hosts = self.layout.hosts_for(self.site)
        sides = {host.site for host in hosts}
        for side in sides:
            beyond = [host for host in hosts if host.site != side]
            costs.failure_of(self.layout.instances_on(*beyond), side)
            costs.votes_of(beyond, side)
        with cut_off(company.routers[self.site]):
            self.last()
            # Resolvers reach the DNS server of the other side again before that one hears their side.
            for service in self.layout.services_for(self.site):
                if {host.site for host in self.layout.hosts_of(service)} != sides:
                    costs.absence_of(self.layout.instances_of(service))
