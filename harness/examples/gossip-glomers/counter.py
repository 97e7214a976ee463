#!/usr/bin/env python3
"""Challenge 4: a grow-only counter on seq-kv. Each node adds to its own key, and a read sums all keys."""

import asyncio
import uuid

from node import Node, Store

node = Node()
store = Store(node, "seq-kv")


@node.handler
async def add(request):
    await store.update(node.id, 0, lambda total: total + request["delta"])


@node.handler
async def read(_request):
    # seq-kv may return stale state, but never from before this node's last write. Writing a new value applies to the latest
    # state, so subsequent reads are fresh.
    await store.write("barrier", uuid.uuid4().hex)
    totals = await asyncio.gather(*(store.read(other, 0) for other in node.ids))
    return {"value": sum(totals)}


node.run()
