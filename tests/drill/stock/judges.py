"""The claims about the stock ledger. Each yields its violations."""

import itertools
import math
from collections.abc import Iterator

from ..record import Note, Record
from .books import Books, Inventory

#: The seconds without a leader on a busy machine. A lock that is not released lasts for at least 10 s.
HANDOVER = 3


def the_stock_ledger_answers(record: Record) -> Iterator[Note]:
    if all(len(movement.counts) > 1 for movement in record.stock.movements):
        yield Note(0, "nothing was acknowledged")
    for failure in record.stock.failures:
        if not any(outage.overlaps(failure.span) for outage in record.stock.outages):
            yield Note(failure.span.start, failure.error)


def acknowledged_commands_are_there_once(record: Record) -> Iterator[Note]:
    return _audit(record.stock, record.stock.final_inventories)


def hosts_have_equal_stock(record: Record) -> Iterator[Note]:
    inventories = record.stock.final_inventories
    if len(inventories) != len(record.layout.stock_hosts):
        yield Note(0, f"only {len(inventories)} inventories were read at the end")
    for first, second in itertools.pairwise(inventory for inventory in inventories if not inventory.error):
        if items := {item for item, _ in first.counts.items() ^ second.counts.items()}:
            yield Note(second.time, f"{first.holder} and {second.holder} differ in {len(items)} items, such as {min(items)}")


def each_backup_restores_the_stock(record: Record) -> Iterator[Note]:
    return _audit(record.stock, record.stock.backups)


def workers_stop_in_order(record: Record) -> Iterator[Note]:
    for restart in record.stock.restarts:
        for item in restart.items:
            if (attempts := record.stock.attempts.get(item, [])) != [1]:
                yield Note(restart.time, f"the delivery {item} had the attempts {attempts}")


def leaders_stop_in_order(record: Record) -> Iterator[Note]:
    terms = record.stock.terms
    if record.stock.restarts and all(term.end == math.inf for term in terms.values()):
        yield Note(record.stock.restarts[0].time, "all hosts have restarted, but no leader has finished its work")
    for token, term in terms.items():
        next_start = min((later.start for other, later in terms.items() if other > token), default=math.inf)
        if term.end < math.inf and not 0 <= next_start - term.end <= HANDOVER:
            yield Note(term.end, f"the next leader began {next_start - term.end:.3f} s after the work under the token {token} had ended")


def _audit(books: Books, inventories: list[Inventory]) -> Iterator[Note]:
    for inventory in inventories:
        if inventory.error:
            yield Note(inventory.time, f"{inventory.holder}: {inventory.error}")
        elif faults := list(_faults_of(inventory, books)):
            yield Note(inventory.time, f"{inventory.holder}: {len(faults)} items are wrong; {faults[0]}")


def _faults_of(inventory: Inventory, books: Books) -> Iterator[str]:
    for movement in books.movements:
        count = inventory.counts.get(movement.item)
        may_be_missing = movement.span.end >= inventory.time
        if count not in movement.counts and not (count is None and may_be_missing):
            yield f"{movement.item} has {count}, and not one of {movement.counts}"
    for item in inventory.counts.keys() - {movement.item for movement in books.movements}:
        yield f"{item} was never sent"
