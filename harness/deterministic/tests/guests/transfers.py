"""Each call that reads or writes, on each kind of descriptor."""

import os
import select
import time
from socket import *

from probe import *

CURRENT_OFFSET = -1


def header(buffer, length):
    """A `struct mmsghdr`, which begins with a `struct msghdr`."""
    return pointing(0, 0, pointing(buffer, length), 1, 0, 0, 0, 0)


# Each pair of calls has a function that turns a buffer and its length into their arguments.
CALLS = [
    (raw.write, raw.read, lambda *buffer: buffer),
    (raw.writev, raw.readv, lambda *buffer: (pointing(0, 0, *buffer), 2)),
    (raw.pwrite64, raw.pread64, lambda *buffer: (*buffer, 100)),
    (raw.pwritev, raw.preadv, lambda *buffer: (pointing(*buffer), 1, 200)),
    (raw.pwritev2, raw.preadv2, lambda *buffer: (pointing(*buffer), 1, 300)),
    (raw.pwritev2, raw.preadv2, lambda *buffer: (pointing(*buffer), 1, CURRENT_OFFSET)),
    (raw.sendto, raw.recvfrom, lambda *buffer: buffer),
    (raw.sendmsg, raw.recvmsg, lambda *buffer: (header(*buffer),)),
    (raw.sendmmsg, raw.recvmmsg, lambda *buffer: (header(*buffer), 1)),
]


def file_pair():
    file = os.memfd_create("file")
    return os.open(f"/proc/self/fd/{file}", os.O_RDONLY), file


def tcp_pair():
    with create_server(("127.0.0.1", 0)) as listener:
        return create_connection(listener.getsockname()).detach(), listener.accept()[0].detach()


def udp_pair():
    source, sink = socket(AF_INET, SOCK_DGRAM), socket(AF_INET, SOCK_DGRAM)
    source.bind(("127.0.0.1", 0))
    sink.connect(source.getsockname())
    return source.detach(), sink.detach()


def unix_pair():
    return [end.detach() for end in socketpair()]


for pair in (file_pair, os.pipe, unix_pair, tcp_pair, udp_pair):
    source, sink = pair()
    for write, read, arguments in CALLS:
        buffer = filled(4)
        sent = write(sink, *arguments(filled(b"data"), 4))
        show(f"{pair.__name__}, {write.name} and {read.name}", sent, read(source, *arguments(buffer, 4)), buffer.raw)
    show("empty reads do not wait", raw.read(source, buffer, 0), raw.readv(source, 0, 0))
    show("no messages", raw.sendmmsg(sink, 0, 0), raw.recvmmsg(source, 0, 0))
    for call, end in [(raw.writev, sink), (raw.readv, source)]:
        show(f"bad vectors of {call.name}", call(end, UNMAPPED, 1), call(end, filled(16 * 1025), 1025), call(end, pointing(buffer, -1), 1))
    for call, end in [(raw.sendmsg, sink), (raw.recvmsg, source)]:
        show(f"bad headers of {call.name}", call(end, UNMAPPED), call(end, pointing(0, 0, filled(16 * 1025), 1025, 0, 0, 0)))
    os.write(sink, b"data")
    show("unmapped buffers", raw.read(source, UNMAPPED, 4), raw.write(sink, UNMAPPED, 4))

for write, read, arguments in CALLS:
    show(f"closed for {write.name} and {read.name}", write(CLOSED, *arguments(buffer, 4)), read(CLOSED, *arguments(buffer, 4)))
timer = raw.timerfd_create(time.CLOCK_MONOTONIC)
for descriptor in (timer, os.eventfd(0), select.epoll()):
    show("a short buffer", raw.read(descriptor, buffer, 4), raw.write(descriptor, buffer, 4))
    show("no socket", raw.recvfrom(descriptor, words(0), 8), raw.sendto(descriptor, words(0), 8))

_, file = file_pair()
os.write(file, b"0123456789")
for pair in (os.pipe, unix_pair, tcp_pair, udp_pair):
    source, sink = pair()
    with interruptions():
        show(f"{pair.__name__} is interrupted", raw.read(source, buffer, 4))
    os.set_blocking(source, False)
    show("or does not wait", raw.read(source, buffer, 4))
for pair in (unix_pair, tcp_pair):
    show("RWF_NOWAIT", raw.preadv2(pair()[0], pointing(buffer, 4), 1, CURRENT_OFFSET, 0, os.RWF_NOWAIT) in ("EAGAIN", "ENOTSUP"))

for pair in (file_pair, os.pipe, unix_pair, tcp_pair):
    source, sink = pair()
    offset = words(2)
    show(f"sendfile to {pair.__name__}", raw.sendfile(sink, file, offset, 3), read_words(offset), os.read(source, 10))
    os.lseek(file, 6, os.SEEK_SET)
    show("up to the end", raw.sendfile(sink, file, 0, 2**40), raw.sendfile(sink, file, 0, 1), os.read(source, 10))
    show("bad descriptors", raw.sendfile(CLOSED, file, 0, 1), raw.sendfile(sink, CLOSED, 0, 1))
    show("bad ranges", raw.sendfile(sink, file, UNMAPPED, 1), raw.sendfile(sink, file, words(-1), 1), raw.sendfile(sink, file, 0, -1))
os.truncate(file, 2**22)
show("sendfile returns when a pipe is full", 0 < raw.sendfile(os.pipe()[1], file, words(0), 2**22) < 2**22)
show("splice without a pipe", raw.splice(file, 0, sink, 0, 1))

long = filled(2**22)
for pair in (os.pipe, unix_pair):
    source, sink = pair()
    with interruptions():
        show("a signal cuts a write short", 0 < raw.write(sink, long, len(long)) < len(long), raw.write(sink, long, len(long)))
    os.close(source)
    show("nobody reads", raw.write(sink, long, len(long)))
