"""A key-value store on raftos, behind HTTP. Each key is a `raftos.Replicated`."""

import argparse
import asyncio
import threading
from http import HTTPStatus

import raftos
from http_store import Server, replace_in_module

# The search for the commit index ends at the first entry of an earlier term, so nothing after it is ever committed.
COMMIT_FIX = [
    (
        "            else:\n                break\n",
        "",
    ),
]

# All writes share one future, which the next applied entry completes. With this, each entry has its own.
WAIT_FIX = [
    (
        "        self.response_map = {}\n",
        "        self.response_map = {}\n        self.apply_futures = {}\n",
    ),
    (
        "self.apply_future.set_result(not_applied)",
        "self.apply_futures.pop(not_applied).set_result(not_applied)",
    ),
    (
        "InvalidStateError, AttributeError)",
        "InvalidStateError, AttributeError, KeyError)",
    ),
    (
        "self.apply_future = asyncio.Future(loop=self.loop)",
        "future = self.apply_futures[self.log.last_log_index + 1] = asyncio.Future(loop=self.loop)",
    ),
    (
        "await self.apply_future\n",
        "await future\n",
    ),
]

FIXES = {
    "commit": COMMIT_FIX,
    "on": COMMIT_FIX + WAIT_FIX,
}


def apply_guard(guard):
    replace_in_module(raftos.state, FIXES[guard])
    # These names still refer to the class that was replaced.
    raftos.server.State = raftos.state.State
    raftos.replicator.State = raftos.state.State
    raftos.get_leader = raftos.state.State.get_leader


class Store:
    def __init__(self, address, loop):
        self.address = address
        self.loop = loop

    def leads(self):
        return raftos.get_leader() == self.address

    def execute(self, operation, key, body):
        # The library is used only in the thread of its loop.
        return asyncio.run_coroutine_threadsafe(self.execute_in_loop(operation, key, body), self.loop).result()

    async def execute_in_loop(self, operation, key, body):
        # An object remembers the value that it has set. A new one asks the state machine.
        variable = raftos.Replicated(name=key)
        if operation == "write":
            await variable.set(body["value"])
            return HTTPStatus.OK, None
        return HTTPStatus.OK, {"value": await variable.get()}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--listen", required=True, help="the address for peers")
    parser.add_argument("--client", required=True, help="the address for clients")
    parser.add_argument("--peers", required=True, help="the addresses of the other nodes, with commas between them")
    parser.add_argument("--data", required=True, help="the directory of the log and the state")
    parser.add_argument("--guard", required=True, choices=["off", *FIXES], help="which lines of the library to change")
    arguments = parser.parse_args()

    if arguments.guard != "off":
        apply_guard(arguments.guard)
    # These are the settings of the examples of the library.
    settings = {
        "log_path": arguments.data,
        "serializer": raftos.serializers.JSONSerializer,
    }
    raftos.configure(settings)
    loop = asyncio.get_event_loop()
    loop.run_until_complete(raftos.register(arguments.listen, cluster=arguments.peers.split(",")))

    server = Server(arguments.client, Store(arguments.listen, loop))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    loop.run_forever()


if __name__ == "__main__":
    main()
