"""A client of one member of a MongoDB replica set. Usage: initiate ADDRESS MEMBERS, or serve ADDRESS WRITE_CONCERN

It sends commands without a driver. A test must not retry or redirect requests, and a driver costs far more CPU time to import
and to monitor its server than to send the requests.
"""

import json
import select
import socket
import struct
import sys
from typing import Any

import bson

Document = dict[str, Any]

# Ordalia's error codes. The outcome is unknown only after CRASH.
UNAVAILABLE = 11
CRASH = 13
ABSENT = 20
MISMATCH = 22

# MongoDB's code for a request that a secondary has refused.
NOT_WRITABLE_PRIMARY = 10107

# The start of a message with one document: its length, ID, request ID, opcode, flags and section kind.
HEADER = struct.Struct("<iiiiIB")
OP_MSG = 2013

# How long a member may take to respond on a new connection, in seconds.
CONNECT_TIMEOUT = 0.5


class Failure(Exception):
    def __init__(self, code: int, text: object) -> None:
        super().__init__(str(text)[:100])
        self.code = code


class Member:
    def __init__(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        self.address = (host.strip("[]"), int(port))
        self.connection: socket.socket | None = None

    def disconnect(self) -> None:
        if self.connection is not None:
            self.connection.close()
        self.connection = None

    def connect(self) -> socket.socket:
        """Returns an open connection. No request has been sent yet, so a failure is definite."""
        # An idle connection is readable only if the member has closed it.
        if self.connection is None or select.select([self.connection], [], [], 0)[0]:
            self.disconnect()
            try:
                self.connection = socket.create_connection(self.address, CONNECT_TIMEOUT)
                exchange(self.connection, {"hello": 1, "$db": "admin"})
                self.connection.settimeout(None)
            except OSError as cause:
                self.disconnect()
                raise Failure(UNAVAILABLE, "the member is unreachable") from cause
        return self.connection

    def run(self, command: Document, database: str = "ordalia") -> Document:
        try:
            reply = exchange(self.connect(), {**command, "$db": database, "$readPreference": {"mode": "primaryPreferred"}})
        except OSError as cause:
            self.disconnect()
            raise Failure(CRASH, cause) from cause
        if problem := reply.get("writeConcernError") or reply.get("writeErrors", [None])[0]:
            raise Failure(CRASH, problem.get("errmsg"))
        if not reply["ok"]:
            raise Failure(UNAVAILABLE if reply.get("code") == NOT_WRITABLE_PRIMARY else CRASH, reply.get("errmsg"))
        return reply


def receive(connection: socket.socket, length: int) -> bytes:
    data = b""
    while len(data) < length:
        if not (part := connection.recv(length - len(data))):
            raise ConnectionError("the member closed the connection")
        data += part
    return data


def exchange(connection: socket.socket, command: Document) -> Document:
    body = bson.encode(command)
    connection.sendall(HEADER.pack(HEADER.size + len(body), 0, 0, OP_MSG, 0, 0) + body)
    length, *_ = HEADER.unpack(receive(connection, HEADER.size))
    return dict(bson.decode(receive(connection, length - HEADER.size)))


def initiate(address: str, members: str) -> None:
    hosts = [{"_id": number, "host": host} for number, host in enumerate(members.split(","))]
    Member(address).run({"replSetInitiate": {"_id": "ordalia", "members": hosts}}, "admin")


def value_of(document: Document | None) -> Any:
    if "value" not in (document := document or {}):
        raise Failure(ABSENT, "no such key")
    return document["value"]


def respond(member: Member, concern: Document, request: Document) -> Document:
    if request["type"] == "hello":
        return {"type": "hello_ok", "primary": member.run({"hello": 1})["isWritablePrimary"]}
    query = {"_id": request["key"]}
    if request["type"] == "read":
        find = {"find": "registers", "filter": query, "limit": 1, "singleBatch": True, "readConcern": {"level": "linearizable"}}
        return {"type": "read_ok", "value": value_of(next(iter(member.run(find)["cursor"]["firstBatch"]), None))}
    if request["type"] == "write":
        write = {"q": query, "u": {"$set": {"value": request["value"]}, "$inc": {"version": 1}}, "upsert": True}
        member.run({"update": "registers", "updates": [write], "writeConcern": concern})
        return {"type": "write_ok"}

    # The document changes even if the comparison fails. Otherwise a deposed primary could refuse on the basis of stale data.
    matches = {"$eq": ["$value", {"$literal": request["from"]}]}
    update = {
        "value": {"$cond": [matches, {"$literal": request["to"]}, "$value"]},
        "version": {"$add": [{"$ifNull": ["$version", 0]}, 1]},
    }
    swap = {"findAndModify": "registers", "query": query, "update": [{"$set": update}], "upsert": True, "writeConcern": concern}
    if value_of(member.run(swap)["value"]) != request["from"]:
        raise Failure(MISMATCH, "another value")
    return {"type": "cas_ok"}


def serve(address: str, write_concern: str) -> None:
    member = Member(address)
    concern = {"w": int(write_concern) if write_concern.isdigit() else write_concern}
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        try:
            response = respond(member, concern, json.loads(line))
        except Failure as failure:
            response = {"type": "error", "code": failure.code, "text": str(failure)}
        print(json.dumps(response), flush=True)


if __name__ == "__main__":
    {"initiate": initiate, "serve": serve}[sys.argv[1]](*sys.argv[2:])
