#!/usr/bin/env python3
"""Challenges 3a to 3e: broadcast over a star. Usage: broadcast.py [BATCH_MS]

The first node is the hub, so each message needs at most two hops and crosses each link once. Messages are sent until
they are acknowledged, so partitions only delay them. Collecting messages for BATCH_MS trades latency for fewer sends.
"""

import asyncio
import sys

from node import Node

batch_s = float(sys.argv[1]) / 1000 if len(sys.argv) > 1 else 0
node = Node()
messages = set()
batches = {}


def learn(new, source=None):
    hub = node.ids[0]
    neighbours = node.peers if node.id == hub else [hub]
    for message in set(new) - messages:
        messages.add(message)
        for neighbour in neighbours:
            if neighbour != source:
                enqueue(neighbour, message)


def enqueue(neighbour, message):
    if neighbour not in batches:
        batches[neighbour] = []
        asyncio.get_running_loop().call_later(batch_s, flush, neighbour)
    batches[neighbour].append(message)


def flush(neighbour):
    node.deliver(neighbour, "gossip", messages=batches.pop(neighbour), source=node.id)


@node.handler
async def topology(_request):
    """The suggested grid is ignored: it has long paths, and cycles that duplicate messages."""


@node.handler
async def broadcast(request):
    learn([request["message"]])


@node.handler
async def gossip(request):
    learn(request["messages"], request["source"])


@node.handler
async def read(_request):
    return {"messages": list(messages)}


node.run()
