"""TCP within one machine."""

import fcntl
import os
import select
import signal
import struct
import tempfile
import termios
import threading
import time
from socket import *

from probe import *

ALL = select.POLLIN | select.POLLOUT | select.POLLRDHUP


def events(sock, awaited=0):
    poll = select.poll()
    if awaited:
        poll.register(sock, awaited)
        poll.poll()
    poll.register(sock, ALL)
    return sum(flags for _, flags in poll.poll(0))


def pair():
    client = create_connection(address)
    server, peer = listener.accept()
    assert peer == client.getsockname() == server.getpeername()
    return client, server


listener = create_server(("127.0.0.1", 0))
address = listener.getsockname()
show("listener", events(listener), listener.getsockopt(SOL_SOCKET, SO_ACCEPTCONN), listener.getsockopt(SOL_SOCKET, SO_DOMAIN))
show("a taken port", attempt(socket().bind, address), attempt(socket().bind, ("0.0.0.0", address[1])))
show("a foreign address", attempt(socket().bind, ("192.0.2.77", 0)))
show("not connected", attempt(socket().recv, 1), attempt(socket().getpeername), attempt(socket().shutdown, SHUT_WR))

closed = socket()
closed.bind(("127.0.0.1", 0))
client = socket()
show("refused", attempt(client.connect, closed.getsockname()))
show("the same socket again", attempt(client.connect, address), attempt(client.connect, address))
listener.accept()
client = socket()
client.setblocking(False)
show("refused later", attempt(client.connect, closed.getsockname()), events(client, select.POLLOUT))
show("its error", client.getsockopt(SOL_SOCKET, SO_ERROR), client.getsockopt(SOL_SOCKET, SO_ERROR), events(client))

client, server = pair()
client.setsockopt(IPPROTO_TCP, TCP_NODELAY, 5)
show("options", client.getsockopt(IPPROTO_TCP, TCP_NODELAY), client.getsockopt(SOL_SOCKET, SO_TYPE))
show("idle", events(server), attempt(server.recv, 1, MSG_DONTWAIT))
client.sendmsg([b"ab", b"cd"])
show("data", events(server, select.POLLIN), fcntl.ioctl(server, termios.FIONREAD, b"1234"), server.recv(3, MSG_PEEK))
soon(lambda: client.send(b"ef"))
show("wait for all", server.recv(6, MSG_WAITALL), events(server))
client.shutdown(SHUT_WR)
show("half closed", events(server, select.POLLIN), server.recvmsg(1), server.send(b"x"), client.recv(1))

client, server = pair()
epoll = select.epoll()
epoll.register(server, select.EPOLLIN | select.EPOLLET)
for _ in range(2):
    client.send(b"x")
    show("an edge for each arrival", len(epoll.poll()), len(epoll.poll(0)))
server.close()
show("closed with unread data", events(client, select.POLLIN), attempt(client.recv, 1), attempt(client.recv, 1))
signal.signal(signal.SIGPIPE, lambda *_: show("SIGPIPE"))
show("broken", attempt(client.send, b"x"), attempt(client.send, b"x", MSG_NOSIGNAL))

client, server = pair()
server.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack("ii", 1, 0))
server.close()
show("closed without lingering", attempt(client.recv, 1))

client, server = pair()
data = bytes(range(256)) * 100_000
child = in_child(lambda: client.send(data) != len(data))
client.close()
show("a write longer than the buffers", server.makefile("rb").read() == data, os.waitpid(child, 0)[1])

client, server = pair()
client.setblocking(False)
sent = 0
while (length := attempt(client.send, data)) != "EAGAIN":
    sent += length
server.recv(sent, MSG_WAITALL)
show("writable after a full buffer", events(client, select.POLLOUT))
with tempfile.TemporaryFile(buffering=0) as file:
    file.write(b"0123456789")
    show("sendfile", os.sendfile(client.fileno(), file.fileno(), 2, 5), server.recv(10))

client, server = pair()
client.send(b"ab")
soon(lambda: client.send(b"cd"))
show("peek at all", server.recv(4, MSG_PEEK | MSG_WAITALL), server.getsockopt(IPPROTO_TCP, TCP_INFO, 1))
epoll = select.epoll()
epoll.register(server, select.EPOLLIN | select.EPOLLET)
client.setsockopt(IPPROTO_TCP, TCP_NODELAY, 1)
for _ in range(600):
    client.send(b"xy")
    epoll.poll()
    server.recv(1)

# A read keeps its socket, although the number of its descriptor is given to another one.
client, server = pair()
other_client, other_server = pair()
other_client.send(b"other")
reading = threading.Thread(target=lambda: show("a descriptor is replaced", os.read(server.fileno(), 10)))
reading.start()
while open(f"/proc/self/task/{reading.native_id}/syscall").read().split()[:2] != ["0", hex(server.fileno())]:
    time.sleep(0.001)
time.sleep(0.02)
os.dup2(other_server.fileno(), server.fileno())
client.send(b"own")
reading.join()


def reset_after_input(sock):
    events(sock, select.POLLIN)
    sock.close()


client, server = pair()
server.send(b"ab")
events(client, select.POLLIN)
client.send(b"x")
soon(lambda: reset_after_input(server))
show("a reset after a part of a read", client.recv(4, MSG_WAITALL), attempt(client.recv, 1))
client, server = pair()
client.setsockopt(SOL_SOCKET, SO_SNDBUF, 10_000)
soon(lambda: reset_after_input(server))
show("a reset after a part of a write", 0 < client.send(data) < len(data), attempt(client.send, b"x"))

soon(lambda: listener.shutdown(SHUT_RDWR))
show("a listener is shut down", attempt(listener.accept))
