#!/usr/bin/env python3
"""Challenges 5a and 5b: logs in lin-kv. Each log is one list, and the offset of a message is its index."""

from node import Node, Store

node = Node()
store = Store(node, "lin-kv")


@node.handler
async def send(request):
    log = await store.update(f"log/{request['key']}", [], lambda log: log + [request["msg"]])
    return {"offset": len(log) - 1}


@node.handler
async def poll(request):
    messages = {}
    for key, first in request["offsets"].items():
        log = await store.read(f"log/{key}", [])
        messages[key] = list(enumerate(log[first:], first))
    return {"msgs": messages}


@node.handler
async def commit_offsets(request):
    for key, offset in request["offsets"].items():
        await store.update(f"committed/{key}", 0, lambda committed: max(committed, offset))


@node.handler
async def list_committed_offsets(request):
    offsets = {key: await store.read(f"committed/{key}") for key in request["keys"]}
    return {"offsets": {key: offset for key, offset in offsets.items() if offset is not None}}


node.run()
