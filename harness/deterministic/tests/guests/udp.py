"""UDP within one machine."""

import ctypes
import select
from socket import *

from probe import *


def bound():
    sock = socket(AF_INET, SOCK_DGRAM)
    sock.bind(("127.0.0.1", 0))
    return sock


server, client = bound(), bound()
address = server.getsockname()
show("no receiver", attempt(client.send, b"x"), attempt(client.sendto, bytes(70_000), address))
for datagram in (b"first", b"", b"too long"):
    client.sendto(datagram, address)
show("peek", server.recv(10, MSG_PEEK), server.recvfrom(10) == (b"first", client.getsockname()))
show("boundaries", server.recv(10), server.recvmsg(3)[:3], attempt(server.recv, 1, MSG_DONTWAIT))

client.connect(address)
buffer = ctypes.create_string_buffer(b"batch", 5)
vector = words(ctypes.addressof(buffer), 5)
message = words(0, 0, ctypes.addressof(vector), 1, 0, 0, 0, 0)
show("sendmmsg", raw.sendmmsg(client.fileno(), message, 1), read_words(message)[7])
buffer.raw = bytes(5)
show("recvmmsg", raw.recvmmsg(server.fileno(), message, 1), buffer.raw)

server.close()
show("refused", client.send(b"x"), attempt(client.recv, 1))

server = bound()
client.connect(server.getsockname())
client.send(b"kept")
select.select([server], [], [])
show("an empty read takes nothing", raw.read(server, buffer, 0), raw.recvfrom(server, buffer, 1, MSG_TRUNC | MSG_DONTWAIT))
show("bad receivers", attempt(client.sendto, b"x", ("127.0.0.1", 0)), raw.sendto(client, b"x", 1, 0, UNMAPPED, 16))
show("no queued errors", attempt(client.recv, 1, MSG_ERRQUEUE))
show("shut down", client.shutdown(SHUT_RDWR), attempt(client.send, b"x"), client.recv(1))
show("disconnected", raw.connect(client, words(AF_UNSPEC, 0), 16), attempt(client.getpeername))
