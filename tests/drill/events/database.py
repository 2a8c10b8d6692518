"""The workers of the bank lose their database, so each order fails until it returns."""

from collections.abc import Iterable

from harness import until

from ..bank.ledger import MANY_ATTEMPTS
from ..company import Company
from ..costs import Costs
from .event import Event, Part


class DatabaseDown(Event):
    kind = "database-down"
    durations = (8, 20)

    def disturbs(self) -> Iterable[Part]:
        return []

    def needs(self) -> Iterable[Part]:
        # Without a quorum, no order would get its attempts.
        return [*self.layout.voters, *(voter.site for voter in self.layout.voters)]

    def fits_beside(self, other: Event) -> bool:
        return not isinstance(other, DatabaseDown) and super().fits_beside(other)

    def happen(self, company: Company, costs: Costs) -> None:
        ledger = company.bank.ledger
        earlier = set(ledger.failed_attempts)

        def has_failed_often() -> bool:
            attempts = ledger.failed_attempts.copy()
            return any(count >= MANY_ATTEMPTS for order, count in attempts.items() if order not in earlier)

        ledger.is_database_down = True
        try:
            self.last()
            until(has_failed_often)
            until(lambda: "consumer billing of orders" in company.founder.hivemind("problems"))
        finally:
            ledger.is_database_down = False
