"""The writes of a multi or a transaction, and the conditions of a transaction. A version of -1 matches any."""
import math
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Literal

from .v1 import coordination_pb2 as pb
from .values import ACL

_MODES = {  # by (ephemeral, sequence, container, has a TTL)
    (False, False, False, False): pb.PERSISTENT, (False, True, False, False): pb.PERSISTENT_SEQUENTIAL,
    (True, False, False, False): pb.EPHEMERAL, (True, True, False, False): pb.EPHEMERAL_SEQUENTIAL,
    (False, False, False, True): pb.PERSISTENT_TTL, (False, True, False, True): pb.PERSISTENT_SEQUENTIAL_TTL,
    (False, False, True, False): pb.CONTAINER,
}
_ON_EXISTING = {"fail": pb.FAIL, "keep": pb.KEEP, "set": pb.SET}
_TARGETS = {"exists": pb.Compare.NODE_EXISTS_IS, "version": pb.Compare.VERSION, "cversion": pb.Compare.CVERSION,
            "aversion": pb.Compare.AVERSION, "czxid": pb.Compare.CZXID, "mzxid": pb.Compare.MZXID,
            "ephemeral_owner": pb.Compare.EPHEMERAL_OWNER, "data": pb.Compare.VALUE}
_RELATIONS = {"==": pb.Compare.EQUAL, "!=": pb.Compare.NOT_EQUAL, "<": pb.Compare.LESS, "<=": pb.Compare.LESS_OR_EQUAL,
              ">": pb.Compare.GREATER, ">=": pb.Compare.GREATER_OR_EQUAL}

OnExisting = Literal["fail", "keep", "set"]


def _data(value: bytes | None) -> pb.NodeData | None:
    if value is not None and not isinstance(value, bytes):
        raise TypeError(f"the data of a znode is bytes or None, not {type(value).__name__}; encode it first")
    return None if value is None else pb.NodeData(value=value)


def _acl(entries: Sequence[ACL] | None) -> pb.Acl | None:
    if entries is None:
        return None
    return pb.Acl(entries=[pb.AclEntry(permissions=int(one.permissions), scheme=one.scheme, id=one.id) for one in entries])


@dataclass(frozen=True)
class Create:
    """`ttl` is in seconds. If the znode exists, "keep" succeeds without a change, and "set" replaces its data.

    With `ephemeral`, both accept only a znode of the same session.
    """

    path: str
    value: bytes | None = b""
    _: KW_ONLY
    acl: Sequence[ACL] | None = None
    ephemeral: bool = False
    sequence: bool = False
    container: bool = False
    ttl: float | None = None
    if_exists: OnExisting = "fail"

    def message(self, path: str) -> pb.Create:
        mode = _MODES.get((self.ephemeral, self.sequence, self.container, self.ttl is not None))
        if mode is None:
            raise ValueError(f"{self.path!r}: choose one of ephemeral, container and ttl; a container cannot have a sequence number")
        if self.if_exists not in _ON_EXISTING:
            raise ValueError(f"if_exists is {self.if_exists!r}; use one of {', '.join(_ON_EXISTING)}")
        return pb.Create(path=path, data=_data(self.value), mode=mode, acl=_acl(self.acl), ttl_ms=math.ceil(1000 * (self.ttl or 0)),
                         on_existing=_ON_EXISTING[self.if_exists])


@dataclass(frozen=True)
class SetData:
    path: str
    value: bytes | None
    version: int = -1

    def message(self, path: str) -> pb.SetData:
        return pb.SetData(path=path, data=_data(self.value), version=self.version)


@dataclass(frozen=True)
class SetACLs:
    """`version` is the znode's aversion."""

    path: str
    acl: Sequence[ACL]
    version: int = -1

    def message(self, path: str) -> pb.SetAcl:
        return pb.SetAcl(path=path, acl=_acl(self.acl), version=self.version)


@dataclass(frozen=True)
class Delete:
    path: str
    version: int = -1
    missing_ok: bool = False

    def message(self, path: str) -> pb.Delete:
        return pb.Delete(path=path, version=self.version, missing_ok=self.missing_ok)


@dataclass(frozen=True)
class DeleteTree:
    """Deletes a subtree of up to 5,000 znodes."""

    path: str
    version: int = -1

    def message(self, path: str) -> pb.DeleteTree:
        return pb.DeleteTree(path=path, version=self.version)


@dataclass(frozen=True)
class Check:
    path: str
    version: int = -1

    def message(self, path: str) -> pb.Check:
        return pb.Check(path=path, version=self.version)


Operation = Create | SetData | SetACLs | Delete | DeleteTree | Check
_FIELDS = {Create: "create", SetData: "set_data", SetACLs: "set_acl", Delete: "delete", DeleteTree: "delete_tree", Check: "check"}


def part_of_multi(operation: Operation, path: str) -> pb.MultiOperation:
    part = pb.MultiOperation()
    getattr(part, _FIELDS[type(operation)]).CopyFrom(operation.message(path))
    return part


@dataclass(frozen=True)
class Compare:
    """A condition, such as Compare("/a", "version", "==", 3). Data compares in byte order. Of a missing znode only "exists" can be true."""

    path: str
    target: Literal["exists", "version", "cversion", "aversion", "czxid", "mzxid", "ephemeral_owner", "data"]
    relation: Literal["==", "!=", "<", "<=", ">", ">="]
    value: int | bytes | None

    def message(self, path: str) -> pb.Compare:
        if self.target not in _TARGETS or self.relation not in _RELATIONS:
            raise ValueError(f"{self}: compare one of {', '.join(_TARGETS)} by one of {' '.join(_RELATIONS)}")
        target, relation = _TARGETS[self.target], _RELATIONS[self.relation]
        if isinstance(self.value, int) == (self.target == "data"):
            raise TypeError(f"{self}: data compares with bytes or None, and all else with a number")
        if isinstance(self.value, int):
            return pb.Compare(path=path, target=target, relation=relation, number=int(self.value))
        return pb.Compare(path=path, target=target, relation=relation, value=_data(self.value))
