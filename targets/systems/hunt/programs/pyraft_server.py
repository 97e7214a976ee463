"""A key-value store on pyraft, behind HTTP. Reads go through the log too, so all operations should be linearizable."""

import argparse
import json
import logging
from http import HTTPStatus

from http_store import Server, replace_in_module
from pyraft import raft

# The line with which the leader chooses between a snapshot and entries of its log. It cannot read the latter.
UNGUARDED = "if p.index < self.log.start_index() or (diff >= 100 or diff > len(self.data)/10):"
GUARDED = "if True:"


def apply(node, words):
    """Applies a command of the log to the data that the library replicates. Returns the status and the body of the answer."""
    operation, key, body = json.loads(words[1])
    if operation != "write" and key not in node.data:
        return HTTPStatus.NOT_FOUND, None
    if operation == "cas" and node.data[key] != body["from"]:
        return HTTPStatus.CONFLICT, None
    if operation == "read":
        return HTTPStatus.OK, {"value": node.data[key]}
    node.data[key] = body["value"]
    return HTTPStatus.OK, None


class Store:
    def __init__(self, node):
        self.node = node

    def leads(self):
        return self.node.state == "l"

    def execute(self, operation, key, body):
        result = self.node.request("apply", json.dumps([operation, key, body]))
        # The library returns its errors, and None after a timeout.
        if not isinstance(result, tuple):
            return HTTPStatus.INTERNAL_SERVER_ERROR, repr(result)
        return result


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--id", required=True, help="the name of this node")
    parser.add_argument("--listen", required=True, help="the address of the library; peers use the port after it")
    parser.add_argument("--client", required=True, help="the address for clients")
    parser.add_argument("--peers", required=True, help="NAME=ADDRESS of the other nodes, with commas between them")
    parser.add_argument("--guard", required=True, choices=["off", "on"], help="whether to change the line of the library")
    arguments = parser.parse_args()

    if arguments.guard == "on":
        replace_in_module(raft, [(UNGUARDED, GUARDED)])
    logging.getLogger("pyraft").setLevel(logging.INFO)
    peers = dict(peer.split("=") for peer in arguments.peers.split(","))
    node = raft.RaftNode(arguments.id, arguments.listen, peers)
    # The flag "e" sends a command through the log. The numbers are the limits for the number of its arguments.
    node.worker.handler["apply"] = [apply, "we", 1, 1]
    node.start()
    Server(arguments.client, Store(node)).serve_forever()


if __name__ == "__main__":
    main()
