#!/usr/bin/env python3
"""Challenge 2: unique identifiers without coordination.

An identifier has the number of its node above bit 64, and a counter below. The counter starts at the time in
nanoseconds, so a restarted node does not repeat itself as long as the clock does not go back.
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
