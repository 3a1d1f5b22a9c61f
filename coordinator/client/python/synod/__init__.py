"""Client of the Synod coordination service. `AsyncClient` is for asyncio, and `Client` is the same for blocking code."""
from . import errors
from .blocking import Client, Lock, Registration, View, Watch
from .client import AsyncClient
from .lock import AsyncLock
from .operations import Check, Compare, Create, Delete, DeleteTree, Operation, SetACLs, SetData
from .registration import AsyncRegistration
from .servers import Tls
from .session import State
from .values import ACL, Child, Consistency, Cursor, Event, EventType, Permissions, Result, Stat, make_digest_acl
from .views import AsyncView
from .watch import AsyncWatch

__all__ = ["ACL", "AsyncClient", "AsyncLock", "AsyncRegistration", "AsyncView", "AsyncWatch", "Check", "Child", "Client", "Compare",
           "Consistency", "Create", "Cursor", "Delete", "DeleteTree", "Event", "EventType", "Lock", "Operation", "Permissions",
           "Registration", "Result", "SetACLs", "SetData", "Stat", "State", "Tls", "View", "Watch", "errors", "make_digest_acl"]
