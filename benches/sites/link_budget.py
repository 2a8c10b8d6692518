"""What a ship sends and receives over its link. Each row has a fleet of its own, and counts whole IP packets, also the lost ones."""

import hashlib
import itertools
import json
import os
import socket
import time
from collections.abc import Callable
from pathlib import Path

from harness import Node, until, wait_until
from harness.links import Shape
from harness.report import Figure, Figures
from topology import Fleet, Host, addresses, in_parallel

# The link of the shore adds 40 ms.
FLAPPING = Shape(round_trip=0.56, bits_per_second=128_000)
UP_SECONDS = 20
DOWN_SECONDS = 25
MAX_CONTACTS = 20
EVENT_SIZES = [30_000] * 20 + [400_000]
FILE_SIZE = 2_000_000
SYSLOG_PORT = 5514
MESSAGE_SIZES = [40_000] * 16
# The connections of the setup end within this time.
SETTLE_SECONDS = 45
TICK_SECONDS = 2


def flapping(fleet: Fleet, _seconds: int) -> Figures:
    ship = fleet.ship
    signing = ["--signing-key-file", fleet.folder / "signing-key"]
    key = fleet.oslo.dns.hivemind("signing-key", *signing)
    for host in ship.hosts:
        host.settings["commands.allow"] = f"shellcommand={key}"
    fleet.start()
    ship.link.set(FLAPPING)
    ship.link.is_cut = True

    events = [os.urandom(size // 2).hex() for size in EVENT_SIZES]
    for text in events:
        fleet.queue(ship.hosts[0], text)
    file = fleet.folder / "update"
    file.write_bytes(os.urandom(FILE_SIZE))
    hashes = fleet.folder / "hashes"
    hashes.touch()
    command = ["sh", "-c", f'sha256sum < "$HIVEMIND_FILE" >> {hashes}']
    fleet.founder.hivemind("run", *signing, "--site", ship.name, "--file", file, "--detach", "--", *command)

    up, down = ship.link.up.sent_bytes, ship.link.down.sent_bytes
    progress: list[int] = []
    while len(progress) < MAX_CONTACTS:
        contact(fleet, len(progress))
        progress.append(until(lambda: fleet.founder.api("streams/readings"))["records"])
        if progress[-1] >= len(events) and len(lines_of(hashes)) >= len(ship.hosts):
            break
        time.sleep(DOWN_SECONDS)
    up, down = ship.link.up.sent_bytes - up, ship.link.down.sent_bytes - down

    # Repeated events would arrive before this one.
    ship.link.is_cut = False
    fleet.queue(ship.hosts[0], "end")
    yield f"flapping, with a `kill -9` on each side, events ashore after each contact: {progress}", progress[-1] == len(events)
    expected = [f"{hashlib.sha256(file.read_bytes()).hexdigest()}  -"] * len(ship.hosts)
    yield f"commands that got the file within {len(progress)} contacts: {len(lines_of(hashes))}", lines_of(hashes) == expected
    factor = (up + down) / (sum(EVENT_SIZES) + FILE_SIZE)
    yield f"on the link: {factor:.2f} times their size, {up / 1e6:.2f} MB from the ship and {down / 1e6:.2f} MB to it", factor <= 1.5
    until(lambda: "end" in fleet.founder.texts("readings"))
    is_exact = fleet.founder.texts("readings") == [*events, "end"] and lines_of(hashes) == expected
    yield "each event has arrived once and in order, and no command has run again", is_exact


def lines_of(file: Path) -> list[str]:
    return file.read_text().splitlines()


def contact(fleet: Fleet, number: int) -> None:
    """All hosts aboard crash in the second one, and the voter with the most traffic in the third one."""
    link = fleet.ship.link
    link.bytes_by_peer.clear()
    link.is_cut = False
    end = time.monotonic() + UP_SECONDS
    time.sleep(UP_SECONDS * 0.7)
    busiest = max(fleet.voters, key=lambda voter: link.bytes_by_peer[voter.address])
    for victim in {1: fleet.ship.hosts, 2: [fleet.hosts[busiest.name]]}.get(number, []):
        victim.kill()
        # The link does not wait until it is a member again.
        Node.start(victim)
    time.sleep(max(0, end - time.monotonic()))
    link.is_cut = True


def syslog(fleet: Fleet, _seconds: int) -> Figures:
    """All messages together are too large for one contact."""
    host = fleet.ship.hosts[0]
    host.settings["syslog.listen"] = f"engine=127.0.0.1:{SYSLOG_PORT}"
    fleet.start()
    fleet.change("stream", "create", "events")
    fleet.ship.link.set(FLAPPING)
    fleet.ship.link.is_cut = True
    messages = [os.urandom(size // 2).hex() for size in MESSAGE_SIZES]
    with host.entered(), socket.socket(type=socket.SOCK_DGRAM) as sender:
        for text in messages:
            sender.sendto(f"<14>1 - - - - - - {text}".encode(), ("127.0.0.1", SYSLOG_PORT))
            # The buffer of the socket holds only a few.
            time.sleep(0.2)

    progress: list[int] = []
    while len(progress) < MAX_CONTACTS and len(messages) not in progress:
        time.sleep(DOWN_SECONDS)
        contact(fleet, len(progress))
        progress.append(until(lambda: fleet.founder.api("streams/events"))["records"])
    arrived = [json.loads(text)["message"] for text in fleet.founder.texts("events")]
    yield f"flapping, with a `kill -9` on each side, syslog messages ashore after each contact: {progress}", arrived == messages


def daily(fleet: Fleet, what: str, limit: int, seconds: int, *loads: Callable[[int], object]) -> Figure:
    """Counts both directions of a working link, and what the ship offers to a dead one. Each load gets the number of each tick."""
    link = fleet.ship.link
    link.bytes_by_peer.clear()
    start = time.monotonic()

    def repeat(load: Callable[[int], object]) -> None:
        for tick in range(seconds // TICK_SECONDS):
            load(tick)
            time.sleep(max(0, start + (tick + 1) * TICK_SECONDS - time.monotonic()))

    in_parallel(repeat, loads)
    time.sleep(max(0, start + seconds - time.monotonic()))
    counted = link.bytes_by_peer.copy()
    scale = 86400 / 1e6 / (time.monotonic() - start)
    names = {host.address: host.name for host in fleet.hosts.values()}
    shares = ", ".join(f"{names.get(peer, peer)} {count * scale:.1f}" for peer, count in counted.most_common(6))
    return f"{what}: {counted.total() * scale:.1f} MB a day ({shares})", counted.total() * scale <= limit


def take_lock(fleet: Fleet) -> Callable[[int], object]:
    return lambda _: until(lambda: fleet.founder.hivemind("lock", "report", "--", "echo", "locked"))


def flap(host: Host, service: str) -> Callable[[int], object]:
    host.hivemind("service", "create", service, "--port", "8080")
    return lambda tick: host.hivemind("service", *(["resume"] if tick % 2 else ["drain", "--allow-outage"]), service)


def register(fleet: Fleet) -> Callable[[int], object]:
    def change(tick: int) -> None:
        entry = {"name": "worker", "endpoints": {"http": f"http://{fleet.founder.address}:{8000 + tick}"}}
        until(lambda: fleet.founder.request("PUT", "/srv/jobs/worker", entry))

    return change


def replace_ephemeral_host(fleet: Fleet) -> Callable[[int], object]:
    """One joins every 10 s, with a service, and leaves after 6 s."""
    token = fleet.founder.hivemind("token", "create", "--ephemeral", "--uses", "100", "--site", "oslo", "--roles", "host")
    machines = itertools.cycle([fleet.oslo.router.add_machine() for _ in range(4)])
    running: list[Host] = []

    def step(tick: int) -> None:
        if tick % 5 == 0:
            host = Host(fleet, "oslo", 100 + tick, next(machines))
            host.publish("web", '[[service]]\nname = "batch"\nport = 80\n')
            host.create(token)
            host.start()
            running.append(host)
        elif tick % 5 == 3:
            running.pop().stop()

    return step


def follows_the_shore(fleet: Fleet) -> Figure:
    """A ship that has stopped listening would be cheap too."""
    drained = fleet.oslo.dns
    expected = addresses(host for site in [fleet.ship, *fleet.ashore] for host in site.hosts) - {drained.address}
    drained.hivemind("service", "drain", "web", "--allow-outage")
    seconds = wait_until("the ship follows", lambda: all(host.addresses_of("web.service.hive") == expected for host in fleet.ship.hosts))
    return f"afterwards, a drain ashore reaches all DNS servers aboard: {seconds:.1f} s", seconds <= 10


def busy(fleet: Fleet, seconds: int) -> Figures:
    fleet.start()
    loads = [take_lock(fleet), flap(fleet.ships[1].dns, "pump")]
    time.sleep(SETTLE_SECONDS)
    yield daily(fleet, "a ship beside locks ashore and a flapping service on another ship", 5, seconds, *loads)
    yield follows_the_shore(fleet)


def limited(fleet: Fleet, seconds: int) -> Figures:
    for host in fleet.ship.hosts:
        host.settings["remote_services"] = "web"
    fleet.start()
    loads = [
        take_lock(fleet),
        flap(fleet.ships[1].dns, "pump"),
        flap(fleet.oslo.dns, "mail"),
        register(fleet),
        replace_ephemeral_host(fleet),
    ]
    time.sleep(SETTLE_SECONDS)
    yield daily(fleet, "a ship with `remote_services`, also beside other services and ephemeral hosts ashore", 10, seconds, *loads)
    yield follows_the_shore(fleet)


def cut_and_queue(fleet: Fleet) -> None:
    """The hosts keep their route, as behind a modem without a signal."""
    fleet.ship.link.is_cut = True
    for host in fleet.ship.hosts:
        fleet.queue(host, host.name)


def dead(fleet: Fleet, seconds: int) -> Figures:
    fleet.start()
    time.sleep(SETTLE_SECONDS)
    cut_and_queue(fleet)
    for half in ("first", "second"):
        yield daily(fleet, f"offered to a dead link, in the {half} {seconds // 2} s", 40, seconds // 2)
    fleet.ship.link.is_cut = False
    waited = wait_until("the events have arrived", lambda: len(fleet.founder.texts("readings")) == len(fleet.ship.hosts))
    yield f"from the return of the link until an event of each host is ashore: {waited:.1f} s", waited <= 10


def refused(fleet: Fleet, seconds: int) -> Figures:
    ship = fleet.ship
    fleet.start()
    cut_and_queue(fleet)
    for _ in range(2):
        fleet.change("ca", "rotate", "--yes")
        # The other hosts get their new certificates meanwhile.
        time.sleep(SETTLE_SECONDS)
        fleet.change("ca", "retire", "--now", "--yes")
    ship.link.is_cut = False
    # The first handshakes are paid once, so they do not extend to a day.
    ship.link.bytes_by_peer.clear()
    time.sleep(SETTLE_SECONDS)
    first = ship.link.bytes_by_peer.total()
    yield f"a ship that is refused after two rotations of the CA, in the first {SETTLE_SECONDS} s: {first / 1e3:.0f} kB", first <= 250_000
    yield daily(fleet, "from then on", 40, seconds)
    problems = fleet.founder.api("problems")["problems"]
    yield "a problem ashore names its certificate", any(one["kind"] == "certificate" and ship.name in one["message"] for one in problems)
    is_served = all(host.addresses_of("web.service.hive") == addresses(ship.hosts) for host in ship.hosts)
    yield "it serves its own site, and has delivered nothing", is_served and not fleet.founder.texts("readings")


LINK_ROWS: dict[str, Callable[[Fleet, int], Figures]] = {
    "flapping": flapping,
    "syslog": syslog,
    "busy": busy,
    "limited": limited,
    "dead": dead,
    "refused": refused,
}
