"""Pauses voters, hosts of a region and holders of sessions. Exits with status 1 if a pause has changed anything lasting."""

import argparse
import contextlib
import json
import random
import re
import signal
import sys
import time
from collections import Counter

from voters import Voter, cluster, wait_until

REGION = ("--regions", "eu")


def add_host(stack: contextlib.ExitStack, voter: Voter, *options: str) -> Voter:
    host = Voter(voter.folder.parent)
    grants = () if "--voter" in options else ("--grant", "admin */*")
    host.create("join", re.findall(r"hm1-\S+", voter.tool("token", "create", *options, *grants))[0], *options)
    host.start()
    stack.callback(host.kill)
    wait_until("the host runs", lambda: host.request("GET", "/readyz"))
    return host


def tie(host: Voter, voter: Voter) -> None:
    """Gives a host a session in each region, and a bound entry."""
    name = host.folder.name
    for region in ("global", "eu"):
        voter.tool("session", "create", name, "--host", name, "--region", region)
    host.request("PUT", f"/srv/shop/{name}", {"name": name, "endpoints": {}, "bound_to_member": True})


def lasting_state(hosts: list[Voter]) -> dict[str, object]:
    voter = hosts[0]
    events = voter.get("events?limit=1000")["events"]
    return {
        # The events also show a vote that has moved and come back.
        "votes": [event["position"] for event in events if event["type"] in ("voting_status_changed", "region_changed")],
        "copies": [sorted([*host.data.glob("groups/snapshots-*"), *host.data.glob("set-aside/*")]) for host in hosts],
        "sessions": [voter.tool("session", "list", "--region", region) for region in ("global", "eu")],
        "bound entries": sorted(json.loads(voter.request("GET", "/srv/shop"))),
        "reports of lost files": [(host.folder / "log").read_text().count(f"{host.data} has lost") for host in hosts],
    }


def count_up(observer: Voter) -> int:
    return sum(member["state"] == "reachable" for member in observer.get("members")["members"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pauses", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    choices = random.Random(options.seed)
    with cluster() as voters, contextlib.ExitStack() as stack:
        first = voters[0]
        paused = [*voters, *(add_host(stack, first, *REGION) for _ in range(3)), add_host(stack, first)]
        first.tool("region", "create", "eu")
        wait_until("the region is ready", lambda: first.get("regions/eu")["ready"])
        spare = add_host(stack, first, "--voter", *REGION)
        hosts = [*paused, spare]
        for host in hosts:
            tie(host, first)
        state = lasting_state(hosts)
        changes: Counter[str] = Counter()
        noticed = 0
        for number in range(options.pauses):
            host = paused[number % len(paused)]
            host.process.send_signal(signal.SIGSTOP)
            time.sleep(choices.uniform(3, 10))
            noticed += count_up(spare) < len(hosts)
            host.process.send_signal(signal.SIGCONT)
            # After the last pause, each timer that was left running has time to end.
            time.sleep(35 if number == options.pauses - 1 else 1)
            wait_until("all hosts are up", lambda: count_up(spare) == len(hosts))
            wait_until("the regions answer", lambda: lasting_state(hosts))
            former = state
            state = lasting_state(hosts)
            changes.update(kind for kind in state if state[kind] != former[kind])
    print(f"{options.pauses} pauses of 3 to 10 s; the host was down in {noticed}")
    for kind in state:
        print(f"pauses that changed {kind}: {changes[kind]}")
    sys.exit(1 if changes else 0)


if __name__ == "__main__":
    main()
