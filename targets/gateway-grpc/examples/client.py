"""Talks to a gateway, and shows how it refuses bad input. Usage: python3 client.py HOST:PORT

Needs grpcio and grpcio-tools (Debian: python3-grpcio, python3-grpc-tools).
"""

import pathlib
import socket
import sys
import tempfile

import grpc
from grpc_tools import protoc

if len(sys.argv) != 2:
    sys.exit(__doc__)

with tempfile.TemporaryDirectory() as generated:
    directory = pathlib.Path(__file__).resolve().parent.parent / "proto"
    protoc.main(["protoc", f"-I{directory}", f"--python_out={generated}", f"--grpc_python_out={generated}", "gateway.proto"])
    sys.path.insert(0, generated)
    from gateway_pb2 import Heartbeat, PeerMessage, Request
    from gateway_pb2_grpc import NodeStub

channel = grpc.insecure_channel(sys.argv[1], options=[("grpc.enable_http_proxy", 0)])
node = NodeStub(channel)


def call(**fields):
    """Repeats a request while its outcome is unknown, for example during the first election."""
    for _ in range(20):
        response = node.Call(Request(key="greeting", **fields), timeout=30)
        if not response.HasField("error") or response.error.code != 0:
            return response
    sys.exit("the gateway finds no leader")


def refused(what, attempt):
    try:
        attempt()
    except grpc.RpcError as error:
        print(f"{what}: {error.code().name}: {error.details()}")
    else:
        sys.exit(f"{what} was accepted")


call(operation=Request.WRITE, value='"hello"')
print("These requests are wrong on purpose, and must be refused.")
print("too deep:", call(operation=Request.WRITE, value="[" * 120 + "]" * 120).error.text)
print("wrong cas:", call(operation=Request.CAS, expected="1", value="2").error.text)

raw = channel.unary_unary("/ordalia.gateway.Node/Call")
refused("not JSON", lambda: call(operation=Request.WRITE, value="hello"))
refused("not protobuf", lambda: raw(b"\xff\xff\xff"))
refused("other fields", lambda: raw(b"\x78\x01"))
refused("other service", lambda: channel.unary_unary("/other.Store/Get")(b""))
refused("forged heartbeat", lambda: node.Link(iter([PeerMessage(heartbeat=Heartbeat(term=99))])))
with socket.create_connection(sys.argv[1].split(":")) as plain:
    plain.sendall(b"this is not HTTP/2\r\n" * 10)

print("The node still works.")
print("read:", call(operation=Request.READ).value)
