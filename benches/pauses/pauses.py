"""Pauses voters, hosts of a region and holders of sessions. Exits with status 1 if a pause has changed anything lasting.

It takes about 8 minutes.
"""

import argparse
import json
import random
import sys
import time
from collections import Counter

from harness import Cluster, Node, paused, three_voters, wait_until


def add_host(cluster: Cluster, name: str, is_in_region: bool = True, is_voter: bool = False) -> Node:
    host = Node(cluster, name)
    host.is_voter = is_voter
    if is_in_region:
        host.admission_options = ["--regions", "eu"]
    if not is_voter:
        host.grants = ["admin */*"]
    cluster.admit(host)
    return host


def tie(host: Node, voter: Node) -> None:
    """Gives a host a session in each region, and a bound entry."""
    name = host.name
    for region in ("global", "eu"):
        voter.hivemind("session", "create", name, "--host", name, "--region", region)
    host.request("PUT", f"/srv/shop/{name}", {"name": name, "endpoints": {}, "bound_to_member": True})


def lasting_state(hosts: list[Node]) -> dict[str, object]:
    voter = hosts[0]
    events = voter.api("events?limit=1000")["events"]
    return {
        # The events also show a vote that has moved and come back.
        "votes": [event["position"] for event in events if event["type"] in ("voting_status_changed", "region_changed")],
        "copies": [sorted([*host.data.glob("groups/snapshots-*"), *host.data.glob("set-aside/*")]) for host in hosts],
        "sessions": [voter.hivemind("session", "list", "--region", region) for region in ("global", "eu")],
        "bound entries": sorted(json.loads(voter.request("GET", "/srv/shop"))),
        "reports of lost files": [host.program.log.read_text().count(f"{host.data} has lost") for host in hosts],
    }


def count_up(observer: Node) -> int:
    return sum(member["state"] == "reachable" for member in observer.api("members")["members"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pauses", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    choices = random.Random(options.seed)
    with three_voters() as cluster:
        first = cluster.founder
        in_region = [add_host(cluster, name) for name in ("eu1", "eu2", "eu3")]
        victims = [*cluster.voters, *in_region, add_host(cluster, "plain", is_in_region=False)]
        first.hivemind("region", "create", "eu")
        wait_until("the region is ready", lambda: first.api("regions/eu")["ready"])
        spare = add_host(cluster, "spare", is_voter=True)
        hosts = [*victims, spare]
        for host in hosts:
            tie(host, first)
        state = lasting_state(hosts)
        changes: Counter[str] = Counter()
        noticed = 0
        for number in range(options.pauses):
            with paused(victims[number % len(victims)].program.process):
                time.sleep(choices.uniform(3, 10))
                noticed += count_up(spare) < len(hosts)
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
