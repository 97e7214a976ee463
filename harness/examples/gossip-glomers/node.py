"""The part of Maelstrom's protocol that all solutions share: messages on standard input and output, requests, replies."""

import asyncio
import itertools
import json
import sys

KEY_DOES_NOT_EXIST = 20
PRECONDITION_FAILED = 22

RESEND_AFTER_S = 1.0
LONGEST_LINE = 1 << 24


class Refusal(Exception):
    """An error reply. If a handler does not catch it, it becomes the reply to the handler's own request."""

    def __init__(self, body):
        super().__init__(body.get("text", ""))
        self.code = body["code"]


class Node:
    """One node. Each request is handled in a separate task, so a handler may wait for other nodes."""

    def __init__(self):
        self.id = None
        self.ids = []
        self._handlers = {"init": self._init}
        self._msg_ids = itertools.count(1)
        self._replies = {}
        self._tasks = set()

    @property
    def peers(self):
        return [other for other in self.ids if other != self.id]

    def handler(self, function):
        """Registers a coroutine for the request type it is named after. The coroutine returns the reply fields, if any."""
        self._handlers[function.__name__] = function
        return function

    async def call(self, dest, kind, **fields):
        """Sends a request once, and waits for the reply without a time limit. Raises Refusal for an error."""
        msg_id = next(self._msg_ids)
        self._replies[msg_id] = asyncio.get_running_loop().create_future()
        self._send(dest, {**fields, "type": kind, "msg_id": msg_id})
        try:
            reply = await self._replies[msg_id]
        finally:
            del self._replies[msg_id]
        if reply["type"] == "error":
            raise Refusal(reply)
        return reply

    def deliver(self, dest, kind, **fields):
        """Sends a request in the background until it is acknowledged. It may arrive several times."""

        async def resend():
            while True:
                try:
                    return await asyncio.wait_for(self.call(dest, kind, **fields), RESEND_AFTER_S)
                except asyncio.TimeoutError:
                    continue

        self._spawn(resend())

    def run(self):
        """Handles messages until standard input ends."""
        asyncio.run(self._serve())

    async def _serve(self):
        lines = asyncio.StreamReader(limit=LONGEST_LINE)
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
        async for line in lines:
            message = json.loads(line)
            body = message["body"]
            if "in_reply_to" not in body:
                self._spawn(self._handle(message["src"], body))
            elif (reply := self._replies.get(body["in_reply_to"])) and not reply.done():
                reply.set_result(body)

    async def _handle(self, src, request):
        try:
            fields = await self._handlers[request["type"]](request) or {}
            reply = {**fields, "type": request["type"] + "_ok"}
        except Refusal as refusal:
            reply = {"type": "error", "code": refusal.code, "text": str(refusal)}
        self._send(src, {**reply, "in_reply_to": request["msg_id"]})

    async def _init(self, request):
        self.id, self.ids = request["node_id"], request["node_ids"]

    def _send(self, dest, body):
        print(json.dumps({"src": self.id, "dest": dest, "body": body}), flush=True)

    def _spawn(self, coroutine):
        # The event loop keeps only weak references to tasks.
        task = asyncio.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)


class Store:
    """A key-value service, such as lin-kv or seq-kv."""

    def __init__(self, node, service):
        self._node, self._service = node, service

    async def read(self, key, default=None):
        try:
            return (await self._node.call(self._service, "read", key=key))["value"]
        except Refusal as refusal:
            if refusal.code != KEY_DOES_NOT_EXIST:
                raise
            return default

    async def write(self, key, value):
        await self._node.call(self._service, "write", key=key, value=value)

    async def update(self, key, default, change):
        """Atomically replaces the value with change(value), and returns the new value."""
        while True:
            old = await self.read(key, default)
            swap = {"key": key, "from": old, "to": change(old), "create_if_not_exists": True}
            try:
                await self._node.call(self._service, "cas", **swap)
                return swap["to"]
            except Refusal as refusal:
                if refusal.code != PRECONDITION_FAILED:
                    raise
