"""The claims about the ship. Each yields its violations."""

from collections import Counter
from collections.abc import Iterator
from http import HTTPStatus

from ..record import Note, Record
from .logbook import Usage


def queued_events_arrive_once_and_in_order(record: Record) -> Iterator[Note]:
    logbook = record.logbook
    acknowledged = [one for one in logbook.measurements if one.is_acknowledged]
    if not acknowledged:
        yield Note(0, "nothing was acknowledged")
    if missing := logbook.missing(logbook.arrivals):
        yield Note(missing[0].time, f"{len(missing)} events are missing, the first from {missing[0].host}")
    if surplus := Counter(logbook.arrivals) - Counter(one.digest for one in logbook.measurements):
        yield Note(0, f"{surplus.total()} records are repeated, changed or invented")
    places = {digest: place for place, digest in enumerate(logbook.arrivals)}
    for host in sorted({one.host for one in acknowledged}):
        order = [places[one.digest] for one in acknowledged if one.host == host and one.digest in places]
        if order != sorted(order):
            yield Note(0, f"the events of {host} have changed their order")


def the_ship_only_appends(record: Record) -> Iterator[Note]:
    if not record.logbook.trespasses:
        yield Note(0, "nothing was tried")
    for request, status in record.logbook.trespasses.items():
        if status != HTTPStatus.FORBIDDEN:
            yield Note(0, f"{request} got the status {status}")


def dns_aboard_follows_announcements(record: Record) -> Iterator[Note]:
    if wrong := [sighting for sighting in record.logbook.sightings if sighting.is_served != sighting.is_alive]:
        fault = "denies a live instance" if wrong[0].is_alive else "serves an expired instance"
        yield Note(wrong[0].time, f"{wrong[0].server} {fault}; {len(wrong)} answers are wrong")


def each_host_gets_its_file_once(record: Record) -> Iterator[Note]:
    for shipment in record.logbook.shipments:
        expected = [shipment.digest] * len(shipment.hosts)
        if shipment.starts != expected or shipment.outputs != expected:
            yield Note(shipment.time, f"the commands found {shipment.starts} and printed {shipment.outputs}, instead of {expected}")


def each_contact_makes_progress(record: Record) -> Iterator[Note]:
    return _excesses(record.logbook.contacts, "contacts")


def the_ship_pays_only_for_what_it_uses(record: Record) -> Iterator[Note]:
    return _excesses(record.logbook.traffic, "bytes")


def _excesses(usages: list[Usage], unit: str) -> Iterator[Note]:
    for usage in usages:
        if usage.taken > usage.allowed:
            yield Note(usage.time, f"{usage.purpose} took {usage.taken} {unit}, and may take {usage.allowed}")
