"""A ZODB application that stores lists and speaks Maelstrom messages over TCP. Usage: ADDRESS ZEO_ADDRESS"""

import json
import logging
import socketserver
import sys

import ZEO
from BTrees.OOBTree import OOBTree
from persistent.list import PersistentList
from ZEO.Exceptions import ClientDisconnected
from ZODB.POSException import ConflictError

# Ordalia's error codes. The outcome is unknown only after CRASH.
CRASH = 13
CONFLICT = 30


def error(code, text):
    return {"type": "error", "code": code, "text": text}


def apply(lists, step):
    function, key, element = step
    name = str(key)
    if function == "r":
        return [function, key, list(lists.get(name, []))]
    if name not in lists:
        lists[name] = PersistentList()
    lists[name].append(element)
    return step


def transact(database, steps):
    connection = database.open()
    try:
        with connection.transaction_manager:
            root = connection.root()
            if "lists" not in root:
                root["lists"] = OOBTree()
            results = [apply(root["lists"], step) for step in steps]
        return results
    finally:
        connection.transaction_manager.abort()
        connection.close()


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            message = json.loads(line)
            try:
                body = {"type": "txn_ok", "txn": transact(self.server.database, message["body"]["txn"])}
            except ConflictError as cause:
                body = error(CONFLICT, type(cause).__name__)
            except Exception as cause:
                body = error(CRASH, repr(cause))
            body["in_reply_to"] = message["body"]["msg_id"]
            reply = {"src": message["dest"], "dest": message["src"], "body": body}
            self.wfile.write(json.dumps(reply).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


def parse(address):
    host, port = address.rsplit(":", 1)
    return host, int(port)


def open_database(address):
    while True:
        try:
            return ZEO.DB(address)
        except ConflictError:
            logging.info("another application server has created the root object")
        except ClientDisconnected:
            logging.info("still waiting for the ZEO server")


def main(address, zeo_address):
    logging.basicConfig(level=logging.INFO)
    database = open_database(parse(zeo_address))
    server = Server(parse(address), Handler)
    server.database = database
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
