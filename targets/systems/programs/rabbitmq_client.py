"""A client of quorum queues, with publisher confirms and manual acknowledgements. Usage: HOST PORT

It reads one request from each line of its input, and prints one answer for each.
"""

import contextlib
import json
import sys

import pika
import pika.adapters.utils.connection_workflow

# The codes of errors. The outcome is unknown only after CRASH.
UNAVAILABLE = 11
CRASH = 13
EMPTY = 20

FAILURES = (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException, OSError)
PERSISTENT = pika.BasicProperties(delivery_mode=2)


def error(code, text):
    return {"type": "error", "code": code, "text": text}


class Client:
    def __init__(self, host, port):
        self.parameters = pika.ConnectionParameters(host, int(port))
        self.connection = None
        self.channel = None
        self.declared = set()

    def prepare(self, queue):
        """Connects and declares the queue, unless that has been done."""
        if self.connection is None:
            self.connection = pika.BlockingConnection(self.parameters)
            self.channel = self.connection.channel()
            self.channel.confirm_delivery()
        if queue not in self.declared:
            self.channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
            self.declared.add(queue)

    def disconnect(self):
        """Closes the connection, so that the broker delivers a message again that this client has not acknowledged."""
        if self.connection is not None:
            with contextlib.suppress(*FAILURES):
                self.connection.close()
        self.connection = None

    def enqueue(self, queue, value):
        # This returns when the broker has confirmed the message.
        self.channel.basic_publish("", queue, json.dumps(value), PERSISTENT, mandatory=True)
        return {"type": "enqueue_ok"}

    def dequeue(self, queue):
        delivery, _, body = self.channel.basic_get(queue)
        if delivery is None:
            return error(EMPTY, "the queue is empty")
        # The broker does not confirm an acknowledgement, so it may deliver the message again.
        self.channel.basic_ack(delivery.delivery_tag)
        return {"type": "dequeue_ok", "value": json.loads(body)}

    def call(self, request):
        queue = str(request["key"])

        # The request has not been sent yet, so a failure here is definite.
        try:
            self.prepare(queue)
        except FAILURES as cause:
            self.disconnect()
            return error(UNAVAILABLE, repr(cause))

        try:
            if request["type"] == "enqueue":
                return self.enqueue(queue, request["value"])
            return self.dequeue(queue)
        except FAILURES as cause:
            self.disconnect()
            return error(CRASH, repr(cause))


def main():
    client = Client(*sys.argv[1:])
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        print(json.dumps(client.call(json.loads(line))), flush=True)


if __name__ == "__main__":
    main()
