"""Runs transactions on a sharded collection of lists. Usage: setup ROUTER CONFIG SHARD_A SHARD_B, or serve ADDRESS"""

import json
import sys

import pymongo
from pymongo.errors import PyMongoError
from pymongo.read_concern import ReadConcern

# Ordalia's error code for an unknown outcome.
CRASH = 13


def initiate(name, members):
    hosts = members.split(",")
    configuration = {
        "_id": name,
        "configsvr": name == "config",
        "members": [{"_id": number, "host": host} for number, host in enumerate(hosts)],
    }
    with pymongo.MongoClient(hosts[0], directConnection=True) as member:
        member.admin.command("replSetInitiate", configuration)


def wait_for_primary(name, members):
    with pymongo.MongoClient(members.split(","), replicaSet=name, serverSelectionTimeoutMS=60_000) as replica_set:
        replica_set.admin.command("ping")


def setup(router, config, shard_a, shard_b):
    shards = {"a": shard_a, "b": shard_b}
    initiate("config", config)
    for name, members in shards.items():
        initiate(name, members)

    admin = pymongo.MongoClient(router, serverSelectionTimeoutMS=60_000).admin
    for name, members in shards.items():
        wait_for_primary(name, members)
        admin.command("addShard", f"{name}/{members}")
    admin.command("enableSharding", "ordalia")
    admin.command("shardCollection", "ordalia.lists", key={"_id": "hashed"})


def apply(lists, session, step):
    function, key, element = step
    if function == "r":
        document = lists.find_one({"_id": key}, session=session)
        return [function, key, document["elements"] if document else []]
    lists.update_one({"_id": key}, {"$push": {"elements": element}}, upsert=True, session=session)
    return step


def respond(client, request):
    if request["type"] == "hello":
        return {"type": "hello_ok", "primary": client.admin.command("isMaster")["ismaster"]}
    with client.start_session() as session:
        results = session.with_transaction(
            lambda session: [apply(client.ordalia.lists, session, step) for step in request["txn"]],
            read_concern=ReadConcern("snapshot"),
            write_concern=pymongo.WriteConcern("majority"),
        )
    return {"type": "txn_ok", "txn": results}


def serve(address):
    client = pymongo.MongoClient(address, directConnection=True, connect=False)
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        try:
            response = respond(client, json.loads(line))
        except PyMongoError as cause:
            response = {"type": "error", "code": CRASH, "text": str(cause)[:100]}
        print(json.dumps(response), flush=True)


if __name__ == "__main__":
    {"setup": setup, "serve": serve}[sys.argv[1]](*sys.argv[2:])
