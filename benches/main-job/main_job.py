"""Measures how fast, and at what cost, DNS and nginx follow what works. It needs Consul, Knot, dnsperf, nginx and nftables."""

import argparse
import resource
import sys
from collections.abc import Callable

import beside_consul
import dns_rate
import fleet_size
import listeners
import many_routes
import work_per_change
from harness import PROGRAMS, run
from harness.report import Figures, caught, report


def main() -> int:
    rows: dict[str, Callable[[], Figures]] = {
        "change": beside_consul.change,
        "crash": beside_consul.crash,
        "restart": listeners.restart,
        "loop": listeners.crash_loop,
        "idle": listeners.idle_host,
        "watch": listeners.idle_watch,
        "death": beside_consul.death,
        "rack": fleet_size.dead_rack,
        "dns": dns_rate.rates,
        "catalog": work_per_change.large_catalog,
        "checks": work_per_change.fast_checks,
        "https": work_per_change.https_names,
        "routes": many_routes.thousand_routes,
        "fleet": lambda: fleet_size.large_fleet(options.hosts),
    }
    parser = argparse.ArgumentParser("benches/main-job/run", description=__doc__)
    parser.add_argument("--only", choices=rows, nargs="+", default=list(rows), help="the rows to measure")
    parser.add_argument("--hosts", type=int, default=200, help="for the row fleet; default: %(default)s")
    options = parser.parse_args()
    # This process has the namespaces and the application ports of all machines.
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    print(*(run(program, "--version").splitlines()[0] for program in (PROGRAMS / "hivemind", "consul", "knotd")), sep="; ")
    return report(figure for row in options.only for figure in caught(row, rows[row]()))


if __name__ == "__main__":
    sys.exit(main())
