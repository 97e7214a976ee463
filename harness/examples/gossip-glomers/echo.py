#!/usr/bin/env python3
"""Challenge 1: each reply echoes its request."""

from node import Node

node = Node()


@node.handler
async def echo(request):
    return {"echo": request["echo"]}


node.run()
