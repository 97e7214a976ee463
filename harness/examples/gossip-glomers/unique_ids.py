#!/usr/bin/env python3
"""Challenge 2: unique identifiers without coordination.

An identifier holds the node number above bit 64, and a counter below. The counter starts at the current time in
nanoseconds, so a restarted node produces no duplicates unless the clock goes backwards.
"""

import itertools
import time

from node import Node

node = Node()
counter = itertools.count(time.time_ns())


@node.handler
async def generate(_request):
    return {"id": node.ids.index(node.id) << 64 | next(counter)}


node.run()
