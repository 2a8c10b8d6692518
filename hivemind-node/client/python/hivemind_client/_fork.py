"""Takes the connections of its parent away from a forked child, so that it can neither use them nor keep them open."""

import os
import socket
import weakref

_SOCKETS: weakref.WeakKeyDictionary[object, socket.socket] = weakref.WeakKeyDictionary()


def keep_from_children(owner: object, opened: socket.socket) -> None:
    """Notes a socket for as long as its owner lives."""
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
