"""The exceptions. Where kazoo has one with the same meaning, the name is kazoo's."""
from .v1 import coordination_pb2 as pb


class SynodError(Exception):
    """`may_have_happened` is False if the request certainly had no effect. `index` is that of the failed operation of a multi."""

    def __init__(self, message: str, *, may_have_happened: bool = False, index: int | None = None) -> None:
        super().__init__(message + ("; the write may have been applied" if may_have_happened else ""))
        self.may_have_happened = may_have_happened
        self.index = index


class NoNodeError(SynodError):
    """the znode, or the parent of a new one, does not exist"""


class NodeExistsError(SynodError):
    """the znode already exists"""


class BadVersionError(SynodError):
    """the znode does not have the expected version; read it again"""


class NotEmptyError(SynodError):
    """the znode has children; delete them first, or pass recursive=True"""


class NoChildrenForEphemeralsError(SynodError):
    """an ephemeral znode cannot have children"""


class BadArgumentsError(SynodError):
    """the path or an option is invalid; a path begins with / and does not end with one"""


class InvalidACLError(SynodError):
    """the ACL is empty, or has an invalid scheme or id"""


class NoAuthError(SynodError):
    """the ACL of the znode or of its parent does not allow this; check auth_data"""


class AuthFailedError(SynodError):
    """credentials are missing or were refused; check auth_data and the certificate"""


class QuotaExceededError(SynodError):
    """the request exceeds a hard quota, or this client's limit of watches or ephemeral znodes"""


class UnimplementedError(SynodError):
    """the ensemble does not offer this; TTL znodes need extendedTypesEnabled=true"""


class TooLargeError(SynodError):
    """the request or its reply exceeds a limit of the server; send or ask for less"""


class OutOfSpaceError(SynodError):
    """the ensemble is short of memory or disk space, and refuses writes that add data"""


class SessionExpiredError(SynodError):
    """the session has expired, with its ephemeral znodes; the next request opens a new one"""


class ConnectionLoss(SynodError):
    """no server with a quorum could be reached"""


class OperationTimeoutError(ConnectionLoss):
    """there was no reply within request_timeout"""


class ConnectionClosedError(SynodError):
    """the client is not started, or is closed"""


class EventsLostError(SynodError):
    """the servers no longer hold the events after the cursor; start a new watch, and then read the znodes again"""


class WatchRefusedError(SynodError):
    """every server refuses it; close other watches, or wait and iterate again"""


class LockTimeout(SynodError):
    """the lock was not granted in time"""


class LockLostError(SynodError):
    """the lock was lost while it was held, so another process may have had it"""


_BY_CODE: dict[int, type[SynodError]] = {
    pb.NO_NODE: NoNodeError, pb.NODE_EXISTS: NodeExistsError, pb.BAD_VERSION: BadVersionError, pb.NOT_EMPTY: NotEmptyError,
    pb.NO_CHILDREN_FOR_EPHEMERALS: NoChildrenForEphemeralsError, pb.BAD_ARGUMENTS: BadArgumentsError, pb.INVALID_ACL: InvalidACLError,
    pb.NO_AUTH: NoAuthError, pb.SESSION_EXPIRED: SessionExpiredError, pb.QUOTA_EXCEEDED: QuotaExceededError,
    pb.UNIMPLEMENTED: UnimplementedError, pb.TOO_LARGE: TooLargeError, pb.REFUSED_MEMORY: OutOfSpaceError,
    pb.REFUSED_DISK: OutOfSpaceError, pb.AUTH_FAILED: AuthFailedError, pb.NO_QUORUM: ConnectionLoss,
    pb.LIMIT_EXCEEDED: QuotaExceededError,
}


def error_of(reply: pb.Reply, subject: str, index: int | None = None) -> SynodError:
    """For a reply with an error. `subject` is the path of the request."""
    kind = _BY_CODE.get(reply.error, SynodError)
    meaning = f"the server answered with error {reply.error}" if kind is SynodError else kind.__doc__
    return kind(f"{subject!r}: {reply.message or meaning}", may_have_happened=reply.error == pb.REPLY_LOST, index=index)
