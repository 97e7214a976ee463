#!/usr/bin/env python3
"""Challenge 4: a grow-only counter on seq-kv. Each node adds to a key of its own, and a read sums all keys."""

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
    # seq-kv may show a node an old state, but none from before that node's last write. A write of a new value is
    # applied to the newest state, so the reads after it are fresh.
    await store.write("barrier", uuid.uuid4().hex)
    totals = await asyncio.gather(*(store.read(other, 0) for other in node.ids))
    return {"value": sum(totals)}


node.run()
