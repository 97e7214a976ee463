"""poll, select and epoll, and blocking reads and writes of pipes and Unix sockets."""

import os
import select
import socket
import struct

from probe import *

reader, writer = os.pipe()
epoll = select.epoll()
epoll.register(reader, select.EPOLLIN)
poll = select.poll()
poll.register(reader, select.POLLIN)
entry = words(reader | select.POLLIN << 32)
events = words(0, 0)
waits = {
    "poll": lambda seconds: len(poll.poll(seconds * 1000)),
    "ppoll": lambda seconds: raw.ppoll(entry, 1, words(int(seconds), int(seconds % 1 * 1e9))),
    "select": lambda seconds: raw.select(reader + 1, words(1 << reader), 0, 0, words(int(seconds), int(seconds % 1 * 1e6))),
    "pselect": lambda seconds: len(select.select([reader], [], [], seconds)[0]),
    "epoll_wait": lambda seconds: len(epoll.poll(seconds)),
    "epoll_pwait": lambda seconds: raw.epoll_pwait(epoll.fileno(), events, 1, int(seconds * 1000), words(0), 8),
}
for name, wait in waits.items():
    show_wait(f"{name} times out", 0.02, lambda: wait(0.02))
    soon(lambda: os.write(writer, b"x"))
    show(f"{name} is woken", wait(600), os.read(reader, 1))

show("select of a closed descriptor", attempt(select.select, [reader, 40], [], [], 1))
poll.register(40)
show("poll of a closed descriptor", poll.poll(1000))
show("read of the wrong end", attempt(os.read, writer, 1))

left, right = socket.socketpair()
for name, (source, sink) in {"pipe": (reader, writer), "socket": (left.fileno(), right.fileno())}.items():
    data = bytes(range(256)) * 10_000
    child = in_child(lambda: os.writev(sink, [data[:5], data[5:]]) != len(data))
    received = b""
    while len(received) < len(data):
        received += os.read(source, 100_000)
    show(f"a long write to a {name}", received == data, os.waitpid(child, 0)[1])

for _ in range(100):
    left.send(b"x")
soon(lambda: left.send(b"yy"))
show("small writes fit, and a read waits for all", len(right.recv(102, socket.MSG_WAITALL)))

left.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("qq", 0, 20_000))
show_wait("the timeout of a socket", 0.01, lambda: left.recv(1))
soon(lambda: socket.send_fds(left, [b"x"], [writer]))
_, [copy], _, _ = socket.recv_fds(right, 1, 1)
os.write(copy, b"passed")
show("a descriptor is passed", os.read(reader, 10))

counter = os.eventfd(0)
soon(lambda: os.eventfd_write(counter, 3))
show("eventfd", os.eventfd_read(counter))
os.close(copy)
soon(lambda: os.close(writer))
show("the end of a pipe", os.read(reader, 1))

# The engine watches the idle sockets of a large set in another way.
with socket.create_server(("127.0.0.1", 0)) as server:
    pairs = [(socket.create_connection(server.getsockname()), server.accept()[0]) for _ in range(12)]
clients, accepted = zip(*pairs)
many = select.poll()
for connection in accepted:
    many.register(connection, select.POLLIN)
soon(lambda: clients[7].send(b"x"))
show("one of many has input", many.poll() == [(accepted[7].fileno(), select.POLLIN)], accepted[7].recv(1))
soon(clients[9].close)
show("one of many has ended", select.select(accepted, [], [])[0] == [accepted[9]])
