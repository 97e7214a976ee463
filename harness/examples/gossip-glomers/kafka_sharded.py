#!/usr/bin/env python3
"""Challenge 5c: each log is in the memory of one node, its owner, and the other nodes forward requests to it.

No cas is ever retried, and a request costs at most two messages for each other node. The price is that a log is
unavailable while its owner is cut off, and lost if its owner is killed.
"""

import zlib
from collections import defaultdict

from node import Node

node = Node()
logs = defaultdict(list)
committed = {}


def owner(key):
    # hash() would differ between processes.
    return node.ids[zlib.crc32(key.encode()) % len(node.ids)]


async def at_owners(request, argument, result=None):
    """Forwards the keys in request[argument] that other nodes own. Returns the local keys and the remote results."""
    keys, shares = request[argument], defaultdict(list)
    for key in keys:
        shares[owner(key)].append(key)
    own, results = shares.pop(node.id, []), {}
    for other, share in shares.items():
        part = {key: keys[key] for key in share} if isinstance(keys, dict) else share
        reply = await node.call(other, request["type"], **{argument: part})
        results.update(reply.get(result, {}))
    return own, results


@node.handler
async def send(request):
    key, message = request["key"], request["msg"]
    if owner(key) != node.id:
        return {"offset": (await node.call(owner(key), "send", key=key, msg=message))["offset"]}
    logs[key].append(message)
    return {"offset": len(logs[key]) - 1}


@node.handler
async def poll(request):
    own, messages = await at_owners(request, "offsets", "msgs")
    for key in own:
        first = request["offsets"][key]
        messages[key] = list(enumerate(logs[key][first:], first))
    return {"msgs": messages}


@node.handler
async def commit_offsets(request):
    own, _ = await at_owners(request, "offsets")
    for key in own:
        committed[key] = max(committed.get(key, 0), request["offsets"][key])


@node.handler
async def list_committed_offsets(request):
    own, offsets = await at_owners(request, "keys", "offsets")
    return {"offsets": offsets | {key: committed[key] for key in own if key in committed}}


node.run()
