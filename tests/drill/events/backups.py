"""An operator saves a backup, and practices its restore on a machine without a network."""

import shutil
import uuid
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from harness import CommandError, Namespace, Node

from ..bank.ledger import Copy
from ..company import Company
from ..costs import Costs
from ..layout import Layout
from .event import HostEvent, Part


class Backup(HostEvent):
    kind = "backup"
    durations = (5,)

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [voter.name for voter in layout.voters]

    def disturbs(self) -> Iterable[Part]:
        return []

    def needs(self) -> Iterable[Part]:
        return [*self.layout.voters, *(voter.site for voter in self.layout.voters)]

    def happen(self, company: Company, costs: Costs) -> None:
        spare = Node(company, f"restored-{uuid.uuid4().hex[:8]}", Namespace("127.0.0.1"))
        file = spare.folder / "cluster.backup"
        start = company.bank.now()
        self.save(company.machines[self.host], file)
        try:
            copy = replace(self._restore(company, spare, file), time=start)
        except CommandError as error:
            copy = Copy(spare.name, start, {}, str(error))
        company.bank.ledger.backups.append(copy)
        shutil.rmtree(spare.folder)

    def save(self, voter: Node, file: Path) -> None:
        voter.hivemind("backup", file)

    def _restore(self, company: Company, spare: Node, file: Path) -> Copy:
        spare.hivemind("backup", "verify", file)
        options = ["--name", spare.name, "--data-dir", spare.data, "--address", spare.address]
        spare.hivemind("restore", file, "--without-key", "--new-ca", "--yes", *options)
        spare.start()
        copy = company.bank.copy_on(spare)
        spare.kill()
        return copy


class OfflineBackup(Backup):
    kind = "offline-backup"

    def disturbs(self) -> Iterable[Part]:
        return [self.host]

    def save(self, voter: Node, file: Path) -> None:
        # Otherwise, one voter can lack the last acknowledged writes.
        voter.catch_up()
        with voter.stopped(is_crash=True):
            voter.hivemind("backup", file, "--data-dir", voter.data)
