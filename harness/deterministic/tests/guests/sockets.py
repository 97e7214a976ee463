"""The calls on sockets that transfer no data."""

import os
import struct
import termios
import time
from socket import *

from probe import *


def loopback(port, family=AF_INET):
    """A `struct sockaddr_in`, with room to spare."""
    return filled(struct.pack("H", family) + struct.pack("!H4s248x", port, inet_aton("127.0.0.1")))


def udp():
    return socket(AF_INET, SOCK_DGRAM)


def flags_of(descriptor):
    return os.get_blocking(descriptor), os.get_inheritable(descriptor)


buffer = filled(128)
show("socket", flags_of(raw.socket(AF_INET, SOCK_STREAM)), flags_of(raw.socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC)))
show("its errors", raw.socket(UNKNOWN, SOCK_STREAM), raw.socket(AF_INET, SOCK_STREAM | UNKNOWN_FLAG))
show("a protocol of another type", raw.socket(AF_INET, SOCK_STREAM, IPPROTO_UDP))

VALID_ARGUMENTS = {
    raw.bind: (loopback(0), 16),
    raw.connect: (loopback(0), 16),
    raw.listen: (1,),
    raw.accept: (),
    raw.accept4: (),
    raw.shutdown: (SHUT_RD,),
    raw.getsockname: (buffer, words(16)),
    raw.getpeername: (buffer, words(16)),
    raw.setsockopt: (SOL_SOCKET, SO_KEEPALIVE, words(1), 4),
    raw.getsockopt: (SOL_SOCKET, SO_KEEPALIVE, buffer, words(4)),
    raw.ioctl: (termios.TIOCOUTQ, buffer),
}
no_sockets = [CLOSED, os.pipe()[0], raw.timerfd_create(time.CLOCK_MONOTONIC)]
for call, arguments in VALID_ARGUMENTS.items():
    show(f"{call.name} without a socket", *[call(descriptor, *arguments) for descriptor in no_sockets])
    show("on new sockets", call(socket(), *arguments), call(udp(), *arguments))

for call in (raw.bind, raw.connect):
    show(f"bad lengths of {call.name}", *[call(socket(), loopback(0), length) for length in (0, 15, 129, -1)])
    show("bad addresses", call(socket(), UNMAPPED, 16), call(socket(), loopback(0, AF_INET6), 28))
    show("IPv4 for IPv6", call(socket(AF_INET6), loopback(0), 16))

listener = socket()
show("bind", raw.bind(listener, loopback(0), 16), raw.bind(listener, loopback(0), 16))
show("listen", raw.listen(listener, 1), raw.listen(listener, -1))
address = loopback(listener.getsockname()[1])
show("a listener has no data", raw.connect(listener, address, 16), raw.ioctl(listener, termios.FIONREAD, buffer))
with interruptions():
    show("accept is interrupted", raw.accept(listener))
client = socket()
show("connect", raw.connect(client, address, 16), raw.listen(client, 1), raw.shutdown(client, UNKNOWN))
show("accept4", raw.accept4(listener, 0, 0, UNKNOWN_FLAG), flags_of(raw.accept4(listener, 0, 0, SOCK_NONBLOCK | SOCK_CLOEXEC)))
for call in (raw.getsockname, raw.getpeername):
    name, length = filled(8), words(2)
    show(f"{call.name} truncates", call(client, name, length), name.raw, read_words(length))
    show("its errors", call(client, 0, words(16)), call(client, buffer, UNMAPPED), call(client, buffer, words(-1)))
show("bad requests", raw.ioctl(client, termios.FIONREAD, UNMAPPED), raw.ioctl(client, termios.TIOCGWINSZ, buffer))
SIOCGIFADDR = 0x8915
for name in (b"lo", b"missing"):
    request = filled(name.ljust(40, b"\0"))
    show("the address of an interface", raw.ioctl(client, SIOCGIFADDR, request), inet_ntoa(request.raw[20:24]))

listener.setsockopt(SOL_SOCKET, SO_RCVTIMEO, words(0, 20_000))
show_wait("accept times out", 0.01, lambda: raw.accept(listener))
INHERITED = {SO_RCVTIMEO: words(600, 0), SO_SNDTIMEO: words(500, 0), SO_KEEPALIVE: words(1)}
for option, value in INHERITED.items():
    listener.setsockopt(SOL_SOCKET, option, value)
client = create_connection(listener.getsockname())
server, _ = listener.accept()
for option in INHERITED:
    show("an inherited option", written(2, lambda value: raw.getsockopt(server, SOL_SOCKET, option, value, words(16))))
with interruptions(restart=True):
    show("a call with a timeout is not restarted", raw.read(server, buffer, 1))

for option in [(SOL_SOCKET, SO_REUSEADDR), (SOL_SOCKET, SO_LINGER), (IPPROTO_TCP, TCP_KEEPIDLE)]:
    show("lengths of an option", *[raw.setsockopt(client, *option, words(1), length) for length in (-1, 0, 3, 4, 8)])
    show("unmapped", raw.setsockopt(client, *option, UNMAPPED, 8), raw.getsockopt(client, *option, UNMAPPED, words(4)))
    show("bad room", raw.getsockopt(client, *option, buffer, UNMAPPED), raw.getsockopt(client, SOL_SOCKET, SO_TYPE, buffer, words(-1)))
for option in (TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT, TCP_USER_TIMEOUT):
    show("the range of an option", *[attempt(socket().setsockopt, IPPROTO_TCP, option, value) for value in (-1, 0, 127, 128, 32_768)])
show("read-only options", *[attempt(client.setsockopt, SOL_SOCKET, option, 1) for option in (SO_TYPE, SO_ERROR, SO_ACCEPTCONN)])
for option in [(IPPROTO_TCP, TCP_NODELAY), (IPPROTO_IPV6, IPV6_V6ONLY)]:
    show("an option of another protocol", attempt(udp().setsockopt, *option, 1), attempt(udp().getsockopt, *option))

listener = socket(AF_UNIX)
listener.bind("")
listener.listen(0)
name = struct.pack("H", AF_UNIX) + listener.getsockname()
first, second = socket(AF_UNIX), socket(AF_UNIX)
show("a full queue", raw.connect(first, name, len(name)), raw.connect(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK), name, len(name)))
with interruptions():
    show("connect is interrupted", raw.connect(second, name, len(name)))
soon(listener.accept)
show("connect waits for room", raw.connect(second, name, len(name)), flags_of(second.fileno()))
