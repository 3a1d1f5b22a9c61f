"""`if_exists` for ephemeral znodes. The server accepts any existing znode, but only the session's own lasts as long as the session."""
import asyncio

from .session import Session
from .v1 import coordination_pb2 as pb


def _creates(request: pb.Request) -> list[pb.Create]:
    parts = (*request.multi.operations, *request.txn.then_operations, *request.txn.else_operations)
    return [create for create in (request.create, *(part.create for part in parts)) if create.mode == pb.EPHEMERAL]


async def submit_write(session: Session, request: pb.Request, timeout: float) -> pb.Reply:
    """Lets such creates fail on an existing znode, and sends the write again with their `if_exists` where the znode is the session's."""
    lenient = {index: create.on_existing for index, create in enumerate(_creates(request)) if create.on_existing != pb.FAIL}
    if not lenient:
        return await session.submit(request, True, timeout)
    deadline, strict = session.loop.time() + timeout, pb.Request()
    strict.CopyFrom(request)
    for create in _creates(strict):
        create.on_existing = pb.FAIL
    reply = await session.submit(strict, True, timeout)
    if reply.error != pb.NODE_EXISTS:
        return reply
    creates = _creates(request)
    questions = [pb.Request(get_ephemerals=pb.GetEphemerals(prefix=creates[index].path, limit=1)) for index in lenient]
    answers = await asyncio.gather(*(session.submit(one, False, deadline - session.loop.time()) for one in questions))
    foreign = [creates[index] for index, answer in zip(lenient, answers, strict=True) if creates[index].path not in answer.children]
    for create in foreign:
        create.on_existing = pb.FAIL
    if len(foreign) < len(lenient):
        return await session.submit(request, True, deadline - session.loop.time())
    if request.HasField("create"):
        reply.message = "the znode exists, and is not an ephemeral znode of this session; delete it, or use register(), which waits for it"
    return reply
