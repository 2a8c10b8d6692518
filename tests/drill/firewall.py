"""Drops packets on their way, so the sender gets no error."""

import contextlib
from collections.abc import Iterable, Iterator

from harness import Namespace, Router


@contextlib.contextmanager
def _dropping(networks: Iterable[Namespace], table: str, rules: str, hook: str = "input") -> Iterator[None]:
    with contextlib.ExitStack() as undo:
        for network in networks:
            network.sh(f"nft 'table inet {table} {{ chain in {{ type filter hook {hook} priority 0; {rules}; }}; }}'")
            undo.callback(network.sh, f"nft delete table inet {table}")
        yield


def unplugged(network: Namespace) -> contextlib.AbstractContextManager[None]:
    return _dropping([network], "unplugged", "drop")


def cut_off(router: Router) -> contextlib.AbstractContextManager[None]:
    """Its own machines still reach each other."""
    return _dropping([router], "cut_off", 'iifname "port*" oifname "port*" accept; drop', hook="forward")


def without_udp(networks: Iterable[Namespace], port: int) -> contextlib.AbstractContextManager[None]:
    """Drops UDP from and to one port, so DNS still works."""
    return _dropping(networks, "without_udp", f"udp dport {port} drop; udp sport {port} drop")
