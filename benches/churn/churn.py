"""Ephemeral hosts come and go, with reused names and addresses. Every second one is killed, and the others get SIGTERM.

Exits with status 1 if DNS is wrong for too long, a host does not join, or a host or a problem is left at the end. It takes about 11 minutes.
"""

import argparse
import contextlib
import json
import random
import statistics
import sys
import time
from dataclasses import dataclass

from fleet import Machine, start_voters, write_shared_files
from harness import Cluster, Node, Router, wait_until

INTERVAL = 0.05
# DNS is asked for the service of a machine for this many seconds after its end. Its name has a new owner by then.
WATCH_SECONDS = 40
JOIN_SECONDS = 120


@dataclass
class Life:
    machine: Machine
    is_killed: bool
    started: float
    planned_end: float
    served: float | None = None
    ended: float | None = None
    wrong_seconds: float = 0.0

    def advance(self) -> None:
        """Asks DNS, and ends the machine when its time has come."""
        now = time.monotonic()
        if self.ended is not None:
            if now - self.ended < self.wrong_seconds + WATCH_SECONDS and self.machine.is_in_dns():
                self.wrong_seconds = time.monotonic() - self.ended
        elif not self.machine.program.is_running() or (self.served is None and now - self.started > JOIN_SECONDS):
            raise RuntimeError(f"{self.machine.name} has stopped, or does not join:\n{self.machine.program.log.read_text()}")
        elif self.served is None:
            self.served = now if self.machine.is_in_dns() else None
        elif now >= self.planned_end:
            self.ended = now
            if self.is_killed:
                self.machine.program.kill()
            else:
                self.machine.program.process.terminate()

    def is_over(self) -> bool:
        return self.ended is not None and not self.machine.program.is_running()


def churn(cluster: Cluster, router: Router, options: argparse.Namespace) -> list[Life]:
    choices = random.Random(options.seed)
    networks = [router.add_machine() for _ in range(options.at_a_time)]
    # With one spare name, an address gets another name in about half of the cases.
    names = [f"spot{number}" for number in range(options.at_a_time + 1)]
    lives: list[Life] = []
    start = time.monotonic()
    while len(lives) < options.hosts or not all(life.is_over() for life in lives):
        if time.monotonic() - start > 2 * options.seconds + JOIN_SECONDS:
            raise TimeoutError(f"only {sum(life.is_over() for life in lives)} hosts have come and gone")
        running = [life.machine for life in lives if not life.is_over()]
        free_networks = [network for network in networks if all(machine.network is not network for machine in running)]
        if free_networks and len(lives) < options.hosts:
            number = len(lives) + 1
            name = choices.choice([name for name in names if all(machine.name != name for machine in running)])
            machine = Machine(cluster, number, name, free_networks[0])
            lives.append(Life(machine, number % 2 == 0, time.monotonic(), start + options.seconds * number / options.hosts))
        advance_all(lives)
    end = time.monotonic()
    print(f"{len(lives)} hosts came and went in {end - start:.0f} s, {options.at_a_time} at a time")
    while time.monotonic() < end + 2 * options.limit:
        advance_all(lives)
    return lives


def advance_all(lives: list[Life]) -> None:
    for life in lives:
        life.advance()
    time.sleep(INTERVAL)


def leftovers(voters: list[Node]) -> list[str]:
    """The problems, and the lists that still have an ephemeral host."""
    found = []
    for voter in voters:
        paths = ("members", "failed", "services?down=true", "prometheus/members", "prometheus/services")
        lists = {path: json.dumps(voter.api(path)) for path in paths}
        lists["members --all"] = voter.hivemind("members", "--all")
        found += [f"{voter.name}: {name}: {text}" for name, text in lists.items() if "spot" in text]
        found += [f"{voter.name}: {problem}" for problem in voter.api("problems")["problems"]]
    return found


def report(what: str, seconds: list[float]) -> None:
    print(f"{what}: median {statistics.median(seconds):.2f} s, longest {max(seconds):.2f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--hosts", type=int, default=200, help="number of all hosts")
    parser.add_argument("--at-a-time", type=int, default=20, help="number of hosts that run together")
    parser.add_argument("--seconds", type=int, default=600, help="time until the last host ends")
    parser.add_argument("--forget-after", type=int, default=30, help="seconds that the token names")
    parser.add_argument("--limit", type=float, default=5, help="seconds that failure detection may take")
    parser.add_argument("--seed", type=int, default=1, help="for the choice of names")
    options = parser.parse_args()
    if options.hosts < 2 or not 1 <= options.at_a_time <= 250:
        parser.error("choose at least 2 hosts, and 1 to 250 at a time")
    with Cluster() as cluster:
        router = Router("10.0.0")
        start_voters(cluster, router)
        voters = cluster.voters
        terms = ["--forget-after", f"{options.forget_after}s", "--uses", str(options.at_a_time + 1), "--ttl", "90d"]
        write_shared_files(cluster.folder, voters[0].hivemind("token", "create", "--ephemeral", *terms))
        lives = churn(cluster, router, options)
        report("from the start until DNS answers", [life.served - life.started for life in lives if life.served is not None])
        report("DNS was wrong after SIGKILL", [life.wrong_seconds for life in lives if life.is_killed])
        report("DNS was wrong after SIGTERM", [life.wrong_seconds for life in lives if not life.is_killed])
        with contextlib.suppress(TimeoutError):
            wait_until("all hosts are forgotten", lambda: not leftovers(voters), options.forget_after + 30)
        left = leftovers(voters) + [f"DNS: {life.machine.service}" for life in lives if life.machine.is_in_dns()]
    print(f"problems and lists with such hosts at the end: {len(left)}", *left, sep="\n")
    sys.exit(1 if left or any(life.wrong_seconds > options.limit for life in lives) else 0)


if __name__ == "__main__":
    main()
