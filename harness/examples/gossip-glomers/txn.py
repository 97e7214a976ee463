#!/usr/bin/env python3
"""Challenges 6a to 6c: totally available transactions at read committed (Bailis et al., VLDB 2014).

A transaction runs on one node without waiting, and its last write of each key is replicated in the background. All its
writes have one Lamport timestamp, and the highest timestamp wins. So all nodes order the writes of two transactions
alike (no G0), nobody sees intermediate writes (no G1b), and each dependency leads to a higher timestamp (no G1c).
"""

from node import Node

node = Node()
clock = 0
values = {}
timestamps = {}


def apply(timestamp, writes):
    global clock
    clock = max(clock, timestamp[0])
    for key, value in writes:
        if key not in timestamps or timestamps[key] < timestamp:
            values[key], timestamps[key] = value, timestamp


@node.handler
async def txn(request):
    writes, results = {}, []
    for verb, key, value in request["txn"]:
        if verb == "w":
            writes[key] = value
        results.append([verb, key, writes.get(key, values.get(key))])
    if writes:
        timestamp, pairs = [clock + 1, node.id], list(writes.items())
        apply(timestamp, pairs)
        for peer in node.peers:
            node.deliver(peer, "replicate", timestamp=timestamp, writes=pairs)
    return {"txn": results}


@node.handler
async def replicate(request):
    apply(request["timestamp"], request["writes"])


node.run()
