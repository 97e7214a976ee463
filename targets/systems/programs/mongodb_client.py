"""A client of one member of a MongoDB replica set. Usage: initiate ADDRESS MEMBERS, or serve ADDRESS WRITE_CONCERN"""

import json
import sys

import pymongo
from pymongo.read_concern import ReadConcern

# Ordalia's error codes. The outcome is unknown only after CRASH.
UNAVAILABLE = 11
CRASH = 13
ABSENT = 20
MISMATCH = 22

# MongoDB's code for a write that a secondary has refused.
NOT_WRITABLE_PRIMARY = 10107


def error(code, text):
    return {"type": "error", "code": code, "text": text}


def connect(address):
    # A retry could apply a write twice, and the driver must not redirect a request to another member.
    return pymongo.MongoClient(
        address, directConnection=True, retryWrites=False, retryReads=False, serverSelectionTimeoutMS=500, connect=False
    )


def initiate(address, members):
    hosts = [{"_id": number, "host": host} for number, host in enumerate(members.split(","))]
    pymongo.MongoClient(address, directConnection=True).admin.command("replSetInitiate", {"_id": "ordalia", "members": hosts})


def compare_and_set(registers, key, expected, value):
    # The document changes even if the comparison fails. Otherwise a deposed primary could refuse on the basis of stale data.
    matches = {"$eq": ["$value", {"$literal": expected}]}
    update = {
        "value": {"$cond": [matches, {"$literal": value}, "$value"]},
        "version": {"$add": [{"$ifNull": ["$version", 0]}, 1]},
    }
    before = registers.find_one_and_update({"_id": key}, [{"$set": update}], upsert=True) or {}
    if "value" not in before:
        return error(ABSENT, "no such key")
    return {"type": "cas_ok"} if before["value"] == expected else error(MISMATCH, "another value")


def respond(registers, request):
    if request["type"] == "hello":
        return {"type": "hello_ok", "primary": registers.database.command("hello")["isWritablePrimary"]}
    key = request["key"]
    if request["type"] == "read":
        document = registers.with_options(read_concern=ReadConcern("linearizable")).find_one({"_id": key}) or {}
        return {"type": "read_ok", "value": document["value"]} if "value" in document else error(ABSENT, "no such key")
    if request["type"] == "write":
        registers.update_one({"_id": key}, {"$set": {"value": request["value"]}, "$inc": {"version": 1}}, upsert=True)
        return {"type": "write_ok"}
    return compare_and_set(registers, key, request["from"], request["to"])


def serve(address, write_concern):
    concern = pymongo.WriteConcern(int(write_concern) if write_concern.isdigit() else write_concern)
    registers = connect(address).ordalia.get_collection("registers", write_concern=concern)
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        try:
            response = respond(registers, json.loads(line))
        except pymongo.errors.ServerSelectionTimeoutError:
            response = error(UNAVAILABLE, "the member is unreachable")
        except pymongo.errors.NotPrimaryError as cause:
            is_refused = cause.details.get("code") == NOT_WRITABLE_PRIMARY and "writeConcernError" not in cause.details
            response = error(UNAVAILABLE if is_refused else CRASH, cause.details.get("errmsg", "not primary"))
        except pymongo.errors.PyMongoError as cause:
            response = error(CRASH, str(cause)[:100])
        print(json.dumps(response), flush=True)


if __name__ == "__main__":
    {"initiate": initiate, "serve": serve}[sys.argv[1]](*sys.argv[2:])
