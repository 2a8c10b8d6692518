"""A change of a route on the three machines."""

import time
from pathlib import Path

from harness import until

from ..costs import Costs
from ..span import Span
from .application import LOADING, SLOW, WARM_UP
from .cluster import Machines
from .files import host_file
from .hosts import RELOAD, MachineEvent, without_power
from .layout import SHOP

GREEN = "shop-green"
GREEN_PORT = 8091
#: With this header, the check passes only after the warm-up.
GREEN_SERVICE = f"""[[service]]
name = "{GREEN}"
port = {GREEN_PORT}
check = "/health"
check_headers = {{ X-Forwarded-Proto = "https" }}
"""
#: The seconds for which the route must stay after the return of the machine.
WATCHED = 10


class BlueGreenSwitch(MachineEvent):
    """`shop` moves to another service while a machine is off. That machine returns with its old route.

    The old service keeps running, so nothing but the routes can move the requests.
    """

    kind = "blue-green-switch"
    durations = (10,)

    def happen(self, cluster: Machines, costs: Costs) -> None:
        # One for the switch, and one back.
        costs.reloads(2)
        with without_power(cluster, costs, self.host):
            others = cluster.running()
            for name in others:
                cluster.machines[name].sh(
                    f"mkdir -p /srv/{GREEN}; cd /srv/{GREEN}; echo good-0 > release; : > served; "
                    f"systemd-run --unit {GREEN} --same-dir /usr/bin/python3 -S /srv/application.py {SHOP.name} {GREEN_PORT}"
                )
                cluster.publish(name, GREEN, GREEN_SERVICE)
            time.sleep(LOADING + WARM_UP)
            until(lambda: cluster.hivemind("services", GREEN).expect().count("passing") == len(others))
            switch = Span(costs.now())
            cluster.switches.append(switch)
            self._route_to(cluster, others, GREEN)
            to_blue = self._requests_to_blue(cluster, self.seconds)

        until(lambda: "update the host file" in cluster.hivemind("routes", on=self.subject).expect())
        after_return = self._requests_to_blue(cluster, WATCHED)
        switch.end = costs.now()
        to_green = sum(len(self._green_log(cluster, name).read_text().splitlines()) for name in others)
        figure = f"the new service got {to_green} requests, the old one {to_blue} after the switch and {after_return} after the return"
        cluster.figures.append(f"{self}: {figure}")

        self._route_to(cluster, others, SHOP.name)
        time.sleep(SLOW)
        for name in others:
            cluster.publish(name, GREEN, "# The service is retired.\n")
            cluster.machines[name].sh(f"systemctl stop {GREEN}")
        assert to_green and not to_blue and not after_return, figure

    def _route_to(self, cluster: Machines, names: list[str], service: str) -> None:
        """Changes the route on these machines, and waits until their proxies use it."""
        for name in names:
            cluster.publish(name, SHOP.name, host_file(SHOP).replace(f'service = "{SHOP.name}"', f'service = "{service}"'))
        configs = [cluster.machines[name].root / "etc/nginx/conf.d/hivemind.conf" for name in names]
        until(lambda: all(f"http://hivemind_{service};" in config.read_text() for config in configs))
        time.sleep(2 * RELOAD)

    def _requests_to_blue(self, cluster: Machines, seconds: float) -> int:
        def total() -> int:
            return sum(len(cluster.served(name, SHOP)) for name in cluster.running())

        before = total()
        time.sleep(seconds)
        return total() - before

    def _green_log(self, cluster: Machines, name: str) -> Path:
        return cluster.machines[name].root / f"srv/{GREEN}/served"
