"""What a row of the table is."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeVar

from servers import Consul, Etcd, Hivemind, JetStream

S = TypeVar("S")
#: Prepares and times work of some size. It returns how many items it has found in the result, which must be that size.
#: Without a size, it gets 1, and returns whether the result is right.
Task = Callable[[S, int], int]


@dataclass(frozen=True)
class Row:
    #: The interface and the work, such as `cli-kv-list`.
    name: str
    #: The usual size. The row also runs at ten times that, unless it is 1.
    size: int
    hivemind: Task[Hivemind]
    consul: Task[Consul] | None = None
    etcd: Task[Etcd] | None = None
    jetstream: Task[JetStream] | None = None
    #: The highest ratio to the faster peer.
    limit: float = 1
    #: The highest ratio to version 0.1.5, at the larger size.
    old_limit: float | None = None
    #: Whether the peers also run at the larger size. Some would need minutes.
    has_large_peers: bool = True
