"""Starts and administers Garage. The first argument names one of the last four functions."""
import hashlib, json, os, sys, time
from http_client import send


def seed(number):
    return hashlib.sha256(f"node {number}".encode()).digest()


def node_id(number):
    """The public key of Ed25519 for the seed of a node (RFC 8032), so that its peers know it before it has started."""
    p = 2**255 - 19
    d = -121665 * pow(121666, -1, p)

    def add(x1, y1, x2, y2):
        t = d * x1 * x2 * y1 * y2 % p
        return (x1 * y2 + x2 * y1) * pow(1 + t, -1, p) % p, (y1 * y2 + x1 * x2) * pow(1 - t, -1, p) % p

    scalar = int.from_bytes(hashlib.sha512(seed(number)).digest()[:32], "little") & (2**254 - 8) | 2**254
    base = 0x216936D3CD6E53FEC0A4E231FDD6DC5C692CC7609525A7B2C9562D608F25D51A, 4 * pow(5, -1, p) % p
    point = 0, 1
    for bit in f"{scalar:b}":
        point = add(*point, *point)
        if bit == "1":
            point = add(*point, *base)
    return (point[1] | (point[0] & 1) << 255).to_bytes(32, "little")


def call(admin, name, body=None):
    method, text = ("GET", "") if body is None else ("POST", json.dumps(body))
    return send(admin, method, f"/v2/{name}", text, {"authorization": "Bearer admin"}).expect(200).json()


def assign(admin, storing):
    """Applies a layout. `storing` says for each id whether that node stores data, or is only a gateway."""
    roles = [{"id": id, "zone": id[:8], "tags": [], "capacity": 10**9 if stores else None} for id, stores in storing.items()]
    layout = call(admin, "UpdateClusterLayout", {"roles": roles})
    call(admin, "ApplyClusterLayout", {"version": layout["version"] + 1})


def start(data, number, peers, *command):
    if not os.path.exists(f"{data}/garage.toml"):
        os.makedirs(f"{data}/meta", exist_ok=True)
        with open(os.open(f"{data}/meta/node_key", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.write(seed(number) + node_id(number))
        known = [f"{node_id(peer).hex()}@{address}" for peer, address in (each.split("@") for each in peers.split(","))]
        with open(f"{data}/settings.toml") as settings, open(f"{data}/garage.toml", "w") as file:
            file.write(f"bootstrap_peers = {json.dumps(known)}\n{settings.read()}")
    os.execv(command[0], command)


def setup(admin, count):
    from garage_client import BUCKET, KEY_ID, SECRET

    while len(ids := [node["id"] for node in call(admin, "GetClusterStatus")["nodes"] if node["isUp"]]) < int(count):
        time.sleep(0.2)
    assign(admin, dict.fromkeys(ids, True))
    call(admin, "ImportKey", {"accessKeyId": KEY_ID, "secretAccessKey": SECRET})
    bucket = call(admin, "CreateBucket", {"globalAlias": BUCKET})
    call(admin, "AllowBucketKey", {"bucketId": bucket["id"], "accessKeyId": KEY_ID, "permissions": {"read": True, "write": True}})


def move(admin, number):
    """Moves all data away from one node, or gives it its share again if it has none."""
    chosen = node_id(number).hex()
    roles = call(admin, "GetClusterLayout")["roles"]
    assign(admin, {role["id"]: role["id"] != chosen or not role["capacity"] for role in roles})


def version(admin):
    print(call(admin, "GetClusterLayout")["version"])


{"start": start, "setup": setup, "move": move, "version": version}[sys.argv[1]](*sys.argv[2:])
