"""A client of quorum queues, with publisher confirms and manual acknowledgements. Usage: ADDRESS

As RabbitMQ's documentation recommends, it publishes and consumes on separate, long-lived connections.
"""

import asyncio
import contextlib
import json
import sys

import aio_pika

# Ordalia's error codes. The outcome is unknown only after CRASH.
UNAVAILABLE = 11
CRASH = 13
EMPTY = 20

TIMEOUT_SECONDS = 3


def error(code, text):
    return {"type": "error", "code": code, "text": text}


class Link:
    """A connection with one channel, which is opened again after either has closed."""

    def __init__(self, address):
        self.url = f"amqp://guest:guest@{address}/"
        self.connection = None
        self.channel = None
        self.queues = {}

    async def open_queue(self, name):
        if self.channel is None or self.channel.is_closed:
            await self.close()
            self.connection = await aio_pika.connect(self.url)
            self.channel = await self.connection.channel(publisher_confirms=True, on_return_raises=True)
        if name not in self.queues:
            self.queues[name] = await self.channel.declare_queue(
                name, durable=True, arguments={"x-queue-type": "quorum"}
            )
        return self.queues[name]

    async def close(self):
        connection, self.connection, self.channel, self.queues = self.connection, None, None, {}
        if connection is not None:
            with contextlib.suppress(Exception):
                await asyncio.wait_for(connection.close(), 1)


async def enqueue(queue, value):
    message = aio_pika.Message(json.dumps(value).encode(), delivery_mode=aio_pika.DeliveryMode.PERSISTENT)
    # This returns when the broker has confirmed the message.
    await queue.channel.default_exchange.publish(message, queue.name, mandatory=True)
    return {"type": "enqueue_ok"}


async def dequeue(queue):
    message = await queue.get(fail=False, timeout=None)
    if message is None:
        return error(EMPTY, "the queue is empty")
    # The broker does not confirm an acknowledgement, so it may deliver the message again.
    await message.ack()
    return {"type": "dequeue_ok", "value": json.loads(message.body)}


async def respond(publisher, consumer, request):
    link = publisher if request["type"] == "enqueue" else consumer
    code = UNAVAILABLE
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            queue = await link.open_queue(str(request["key"]))
            code = CRASH
            if link is publisher:
                return await enqueue(queue, request["value"])
            return await dequeue(queue)
    except (Exception, asyncio.CancelledError) as cause:
        # Confirms are asynchronous, so a late one does not affect the channel. Any other request leaves it unusable.
        is_late_confirm = link is publisher and code == CRASH and isinstance(cause, TimeoutError)
        if not is_late_confirm:
            await link.close()
        return error(code, repr(cause))


async def main(address):
    publisher, consumer = Link(address), Link(address)
    print(json.dumps({"type": "ready"}), flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await respond(publisher, consumer, json.loads(line))), flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
