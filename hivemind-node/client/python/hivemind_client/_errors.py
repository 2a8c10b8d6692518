"""The errors of a client, and what they say about the effect of a request."""

from ._http import Response


class Error(Exception):
    """A request has failed. Unless `may_have_changed` is set, nothing was changed."""

    may_have_changed = False
    #: Whether the cause can pass without a change of the request.
    is_temporary = False

    def __init__(self, detail: str, kind: str = "", *, key: str | None = None, revision: int | None = None) -> None:
        super().__init__(detail)
        #: The problem type of the HTTP API, such as "no-quorum".
        self.kind = kind
        #: The key whose condition has failed, and its present revision, if the node names them.
        self.key = key
        self.revision = revision


class Unavailable(Error):
    """The region has no quorum, or has too many requests."""

    is_temporary = True


class Unreachable(Unavailable):
    """No endpoint answers."""


class LostRecords(Unavailable):
    """The request needs records that no voter can read. It can succeed after an operator has salvaged them."""


class OutcomeUnknown(Error):
    """The change may have been made, or may still be made."""

    may_have_changed = True
    is_temporary = True


class Denied(Error):
    """The credential is missing or revoked, or lacks a grant. Or this user may not open the daemon's socket."""


class TooLarge(Error):
    """A value or a request is too large."""


class NotFound(Error):
    """The region, stream or table does not exist."""


class Conflict(Error):
    """A condition does not hold, or the request does not fit the state of the cluster."""


class LockHeld(Conflict):
    """The time to wait for a lock is over."""


class LockLost(Error):
    """The lock was lost before its block ended, so a part of the work may have run without it.

    A transaction with `check_lock` raises it too. Then `may_have_changed` is false, unless the response was lost.
    """

    may_have_changed = True


class Closed(Error):
    """The client was closed. For a worker, a watch and a wait for a lock, this is the orderly end."""


def closed_error() -> Closed:
    return Closed("the client is closed", "bad-request")


_BY_STATUS: dict[int, type[Error]] = {
    401: Denied,
    403: Denied,
    404: NotFound,
    408: Unavailable,
    409: Conflict,
    412: Conflict,
    413: TooLarge,
    429: Unavailable,
    503: Unavailable,
    504: OutcomeUnknown,
}


def error_of(response: Response) -> Error | None:
    """The error in a problem document. `None` if the response is from another server, such as a proxy."""
    try:
        problem = response.json()
        _, kind = problem["type"].split("urn:hivemind:problem:")
        error = LostRecords if kind == "lost-records" else _BY_STATUS.get(response.status, Error)
        return error(problem["detail"], kind, key=problem.get("subject"), revision=problem.get("revision"))
    except (ValueError, LookupError, TypeError, AttributeError):
        return None
