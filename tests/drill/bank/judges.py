"""The claims about the data of the bank. Each yields its violations."""

import itertools
from collections import Counter
from collections.abc import Iterator

from ..record import Note, Record
from .ledger import ACCOUNTS, ACK_TIMEOUT, RECEIPTS, Copy, Entry, Hold, Ledger, Reply, Task


def keys_and_locks_go_on(record: Record) -> Iterator[Note]:
    def user_and_verdict(task: Task) -> tuple[str, bool]:
        return f"{task.work} in {task.site.name}", bool(task.error) and _had_majority(record, task)

    # Failures of one user in a row are one violation.
    tasks = sorted(record.ledger.tasks, key=lambda task: (task.work, task.site.name))
    for (user, is_violation), group in itertools.groupby(tasks, user_and_verdict):
        if is_violation:
            series = list(group)
            yield Note(series[0].span.start, f"{len(series)} {user}, until {series[-1].span.end:.1f} s: {series[0].error}")


def reads_are_whole_and_current(record: Record) -> Iterator[Note]:
    readings = record.ledger.readings
    for reading in readings:
        if reading.total != 0:
            yield Note(reading.span.start, f"the accounts add up to {reading.total} at revision {reading.revision}")
        seen = max((other.revision for other in readings if other.span.end < reading.span.start), default=0)
        if reading.revision < seen:
            yield Note(reading.span.start, f"the accounts went back from revision {seen} to {reading.revision}")


def the_lock_has_one_holder(record: Record) -> Iterator[Note]:
    return _one_at_a_time(record.ledger.holds)


def clients_of_consul_elect_one_leader(record: Record) -> Iterator[Note]:
    if not record.ledger.consul_holds and any(task.work == "elections" for task in record.ledger.tasks):
        yield Note(0, "no client of Consul has ever got its lock")
    yield from _one_at_a_time(record.ledger.consul_holds)


def _one_at_a_time(holds: list[Hold]) -> Iterator[Note]:
    for former, later in itertools.pairwise(sorted(holds, key=lambda hold: hold.span.start)):
        if later.span.overlaps(former.span):
            yield Note(later.span.start, f"the tokens {former.token} and {later.token} hold the lock at once")
        if later.token <= former.token:
            yield Note(later.span.start, f"fencing would refuse the holder: its token {later.token} follows {former.token}")


def the_consumer_gets_each_order(record: Record) -> Iterator[Note]:
    for write in record.ledger.undelivered_orders():
        if write.entry.subject not in record.ledger.failed_attempts:
            yield Note(write.span.end, f"the order {write.entry.subject} was never delivered")
    done_at: dict[str, float] = {}
    for delivery in sorted(record.ledger.deliveries, key=lambda delivery: delivery.span.start):
        if delivery.subject in done_at and done_at[delivery.subject] < delivery.span.start:
            yield Note(delivery.span.start, f"the order {delivery.subject} came again after it was done")
        # A late reader cannot settle an order that another one has by then.
        if delivery.span.end - delivery.span.start < ACK_TIMEOUT:
            done_at.setdefault(delivery.subject, delivery.span.end)


def jobs_outlast_their_database(record: Record) -> Iterator[Note]:
    for write in record.ledger.undelivered_orders():
        if attempts := record.ledger.failed_attempts.get(write.entry.subject):
            yield Note(write.span.end, f"the order {write.entry.subject} was never done after {attempts} failed attempts")


def acknowledged_data_is_there_once(record: Record) -> Iterator[Note]:
    return _audit(record.ledger, record.ledger.copies + record.ledger.final_copies)


def voters_have_equal_copies(record: Record) -> Iterator[Note]:
    copies = record.ledger.final_copies
    if len(copies) != len(record.layout.voters):
        yield Note(0, f"only {len(copies)} copies were read at the end")
    for first, second in itertools.pairwise(copy for copy in copies if not copy.error):
        if revisions := {revision for revision, _ in first.entries.items() ^ second.entries.items()}:
            yield Note(second.time, f"{first.holder} and {second.holder} differ in {len(revisions)} revisions, first in {min(revisions)}")


def no_difference_is_reported(record: Record) -> Iterator[Note]:
    """No event changes a copy without a trace. So such a problem is a bug or a false alarm, even if it ends by itself."""
    last_seen = {problem: found.span.end for found in record.problem_lists for problem in found.problems}
    for problem, time in last_seen.items():
        if problem.kind in ("storage", "region") and "differ" in problem.message:
            yield Note(time, f"{problem.member}: {problem.message}")


def each_backup_restores(record: Record) -> Iterator[Note]:
    return _audit(record.ledger, record.ledger.backups)


def _had_majority(record: Record, task: Task) -> bool:
    losses = [loss for loss in record.lost_voters if loss.span.overlaps(task.span) and loss.site in (None, task.site)]
    return 2 * len({loss.voter for loss in losses}) < len(record.layout.voters)


def _audit(ledger: Ledger, copies: list[Copy]) -> Iterator[Note]:
    for copy in copies:
        for fault in _faults_of(copy, ledger):
            yield Note(copy.time, f"{copy.holder}: {fault}")


def _faults_of(copy: Copy, ledger: Ledger) -> Iterator[str]:
    if copy.error:
        yield copy.error
        return
    counts = Counter(entry for entry in copy.entries.values() if entry.subject not in ACCOUNTS)
    required = [write.entry for write in ledger.writes if write.reply is Reply.ACKNOWLEDGED and write.span.end < copy.time]
    allowed = {write.entry for write in ledger.writes if write.reply is not Reply.REFUSED}
    faults = {
        "acknowledged entries are missing": [entry for entry in required if entry not in counts],
        "entries are there more than once": [entry for entry, count in counts.items() if count > 1],
        "entries were refused, or never written": [entry for entry in counts if entry not in allowed],
    }
    for what, entries in faults.items():
        if entries:
            yield f"{len(entries)} {what}, such as {entries[0].subject} in {entries[0].stream}"

    balances = {entry.subject: entry.value for entry in copy.entries.values() if entry.subject in ACCOUNTS}
    expected = _balances_after([entry for entry in counts if entry in allowed and entry.subject.startswith(RECEIPTS)])
    if balances != expected:
        yield f"the accounts have {balances}, but their receipts give {expected}"


def _balances_after(receipts: list[Entry]) -> dict[str, str]:
    balances: Counter[str] = Counter()
    for receipt in receipts:
        payer, payee, amount = receipt.value.split()
        balances[payer] -= int(amount)
        balances[payee] += int(amount)
    return {account: str(balance) for account, balance in balances.items()}
