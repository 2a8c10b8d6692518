"""Takes the connections of its parent away from a forked child, so that it can neither use them nor keep them open."""

import os
import socket
import weakref
from asyncio.trsock import TransportSocket

_SOCKETS: weakref.WeakKeyDictionary[object, socket.socket | TransportSocket] = weakref.WeakKeyDictionary()


def keep_from_children(owner: object, opened: object) -> None:
    """Notes a socket for as long as its owner lives."""
    # The sockets of other event loops can still name a descriptor after they have closed it.
    if isinstance(opened, socket.socket | TransportSocket):
        _SOCKETS[owner] = opened


def _give_up_sockets() -> None:
    for opened in list(_SOCKETS.values()):
        if opened.fileno() >= 0:
            # The number of the descriptor stays in use, because an inherited object closes it later.
            with open(os.devnull, "rb") as nothing:
                os.dup2(nothing.fileno(), opened.fileno(), inheritable=False)
    # The child may close all descriptors and use their numbers again, before it forks too.
    _SOCKETS.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_give_up_sockets)
