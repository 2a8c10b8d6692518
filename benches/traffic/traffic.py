"""Compares what a rollout and a request cost with another version. The clusters are made from the parts of the drill."""

import argparse
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from drill.layout import Host, Layout, Service, Site
from harness.report import Figures, caught, report
from versions import request_cost, rollout_time

NO_SITE = Site("")
WEB = Service("web", 8080, ("app1", "app2", "app3"), "www.example.org")
HOSTS = [
    Host("voter1", NO_SITE, is_voter=True, is_dns_server=True),
    *(Host(name, NO_SITE) for name in WEB.hosts),
    Host("proxy1", NO_SITE, is_proxy=True, is_dns_server=True),
]
ROWS: dict[str, Callable[[Path], Figures]] = {"rollout-time": partial(rollout_time, Layout(HOSTS, [WEB])), "request-cost": request_cost}


def main() -> int:
    parser = argparse.ArgumentParser("benches/traffic/run", description=__doc__)
    parser.add_argument("--only", choices=ROWS, nargs="+", default=list(ROWS), help="the rows to measure")
    parser.add_argument("--compare-with", type=Path, required=True, metavar="DIRECTORY", help="the binaries of the other version")
    options = parser.parse_args()
    return report(figure for name in options.only for figure in caught(name, ROWS[name](options.compare_with.absolute())))


if __name__ == "__main__":
    sys.exit(main())
