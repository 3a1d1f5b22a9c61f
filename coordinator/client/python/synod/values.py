"""What reads return and watches deliver."""
import base64
import enum
import hashlib
from typing import NamedTuple

from .v1 import coordination_pb2 as pb


class Consistency(enum.IntEnum):
    """How current a read is."""

    SESSION = pb.SESSION  # never older than what this client has seen, in a reply or an event
    LINEARIZABLE = pb.LINEARIZABLE  # includes every write that was acknowledged to anybody before the call
    LOCAL = pb.LOCAL  # whatever the server has; it may be stale


class Stat(NamedTuple):
    """ZooKeeper's Stat. Times are milliseconds since the epoch."""

    czxid: int
    mzxid: int
    pzxid: int
    ctime: int
    mtime: int
    version: int
    cversion: int
    aversion: int
    ephemeral_owner: int
    data_length: int
    num_children: int


def stat_of(stat: pb.Stat) -> Stat:
    return Stat(stat.czxid, stat.mzxid, stat.pzxid, stat.ctime_ms, stat.mtime_ms, stat.version, stat.cversion, stat.aversion,
                stat.ephemeral_owner, stat.data_length, stat.num_children)


def data_of(message: pb.Reply | pb.ListEntry | pb.WatchStreamEvent) -> bytes | None:
    """Null data differs from empty data."""
    return message.data.value if message.HasField("data") else None


class Permissions(enum.IntFlag):
    READ = 1
    WRITE = 2
    CREATE = 4
    DELETE = 8
    ADMIN = 16
    ALL = 31


class ACL(NamedTuple):
    """One entry of a znode's access control list."""

    permissions: Permissions
    scheme: str
    id: str


def make_digest_acl(user: str, password: str, permissions: Permissions = Permissions.ALL) -> ACL:
    """The entry for a client with auth_data=[("digest", "USER:PASSWORD")]."""
    digest = hashlib.sha1(f"{user}:{password}".encode()).digest()
    return ACL(permissions, "digest", f"{user}:{base64.b64encode(digest).decode()}")


class Child(NamedTuple):
    """Without READ on the child, `data` and `stat` are None."""

    name: str
    data: bytes | None
    stat: Stat | None


class Result(NamedTuple):
    """Of one operation of a multi. `path` is that of a created znode, and a delete has no `stat`."""

    path: str | None
    stat: Stat | None


class Cursor(NamedTuple):
    """A position in the history of the tree, valid on every server. Cursor(zxid) follows all events of that zxid."""

    zxid: int
    ordinal: int = 0xFFFFFFFF


class EventType(enum.IntEnum):
    CREATED = pb.WatchEvent.CREATED
    DELETED = pb.WatchEvent.DELETED
    CHANGED = pb.WatchEvent.DATA_CHANGED
    CHILD = pb.WatchEvent.CHILDREN_CHANGED


class Event(NamedTuple):
    """`stat` and `data` are those that the change produced. `stat` is None if they were not asked for, or if a later event follows."""

    type: EventType
    path: str
    cursor: Cursor
    data: bytes | None
    stat: Stat | None
