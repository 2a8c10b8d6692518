"""The rows `killed` and `udp` of benches/traffic with a real Consul. It has no proxy for HTTP routes, so the users only use DNS."""

import argparse
import time

from drill.application import Application
from drill.firewall import without_udp
from drill.layout import Host, Layout, Service, Site
from drill.machine import consul_registration
from drill.office import DNS_PORT, Office
from drill.plan import parse_duration
from drill.record import Record
from drill.users import Users, summary
from drill.works import lookup
from harness import Program, Router, Sandbox, send, until
from harness.consul import agent_command

GOSSIP_PORT = 8301
HTTP_PORT = 8500
BETWEEN_REQUESTS = 0.05
SITE = Site("")
WEB = Service("web", 8080, ("app1", "app2", "app3"))
SERVERS = [Host(f"server{number}", SITE, is_voter=True) for number in (1, 2, 3)]
LAYOUT = Layout(SERVERS + [Host(name, SITE) for name in WEB.hosts], [WEB])


class Datacenter(Sandbox):
    def set_up(self) -> None:
        router = Router("10.1.0")
        self.networks = {host: router.add_machine() for host in LAYOUT.hosts.values()}
        self.agents = {host: self._start_agent(host) for host in self.networks}
        names = {network.address: host.name for host, network in self.networks.items()}
        dns_servers = [self.networks[server].address for server in SERVERS[:2]]
        self.office = Office(SITE, router.add_machine(), [WEB], names, dns_servers, zone="consul.")
        self.office.start_resolver(self)
        with self.office.network.entered():
            until(lambda: lookup(self.office, WEB).led_to == set(WEB.hosts))

    def _start_agent(self, host: Host) -> Program:
        network = self.networks[host]
        settings: dict[str, object] = {
            "bind_addr": network.address,
            "retry_join": [self.networks[SERVERS[0]].address],
            "addresses": {"dns": network.address},
            "ports": {"dns": DNS_PORT},
        }
        if host.is_voter:
            settings |= {"server": True, "bootstrap_expect": len(SERVERS)}
        with network.entered():
            agent = self.spawn(host.name, *agent_command(self.folder / host.name, host.name, GOSSIP_PORT, **settings))
            until(lambda: send(HTTP_PORT, "GET", "/v1/agent/self").json())
            for instance in LAYOUT.instances_on(host):
                Application(instance, network).start()
                send(HTTP_PORT, "PUT", "/v1/agent/service/register", consul_registration(instance)).json()
        return agent

    def observe(self, what: str, seconds: int) -> None:
        record = Record(LAYOUT)
        with Users(record, [self.office], BETWEEN_REQUESTS):
            time.sleep(seconds)
        failures = [request.span.start for request in record.requests if request.outcome.error]
        first = f", the first after {min(failures):.1f} s" if failures else ""
        print(f"Consul, {what} for {seconds} s: {summary(record.requests)}{first}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--duration", type=parse_duration, default="5m", help="of each fault; default: 5m")
    seconds = parser.parse_args().duration
    with Datacenter() as consul:
        for host in LAYOUT.hosts_of(WEB):
            consul.agents[host].kill()
        consul.observe("all agents of a service are killed", seconds)
    with Datacenter() as consul, without_udp(consul.networks.values(), GOSSIP_PORT):
        consul.observe("UDP is dropped everywhere", seconds)


if __name__ == "__main__":
    main()
