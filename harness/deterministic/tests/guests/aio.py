"""Linux asynchronous I/O."""

import ctypes
import os
import tempfile

from probe import *

READ, WRITE, FSYNC = 0, 1, 2

file = tempfile.TemporaryFile()
buffer = ctypes.create_string_buffer(b"data", 4)
counter = os.eventfd(0)
handle = words(0)
show("setup", raw.io_setup(0, handle), raw.io_setup(8, handle))
(context,) = read_words(handle)


def submit(opcode, descriptor=file.fileno()):
    data = (0, 0) if opcode == FSYNC else (ctypes.addressof(buffer), 4)
    request = words(7, 0, descriptor << 32 | opcode, *data, 0, 0, counter << 32 | 1)
    return raw.io_submit(context, 1, words(ctypes.addressof(request))), read_words(request)[2] & 0xFF


def complete(timeout=0):
    event = words(0, 0, 0, 0)
    return raw.io_getevents(context, 1, 1, event, timeout), read_words(event)[::2]


show("write", submit(WRITE), os.eventfd_read(counter), complete())
show("sync", submit(FSYNC), complete())
buffer.raw = bytes(4)
soon(lambda: submit(READ))
show("read by another thread", complete(), buffer.raw)
show_wait("timeout", 0.03, lambda: complete(words(0, 30_000_000)))
show("bad requests", submit(WRITE, 999), submit(99), raw.io_submit(context, 1, 8), raw.io_submit(context, -1, 0))
sync_with_buffer = words(7, 0, file.fileno() << 32 | FSYNC, ctypes.addressof(buffer), 4, 0, 0, 0)
show("sync with a buffer", raw.io_submit(context, 1, words(ctypes.addressof(sync_with_buffer))))
show("bad waits", raw.io_getevents(context, 2, 1, 0, 0), raw.io_getevents(0, 1, 1, 0, 0))
show("unmapped timeout", complete(UNMAPPED))
show("unmapped events", submit(READ), raw.io_getevents(context, 1, 1, UNMAPPED), complete())
show("no requests", raw.io_submit(context, 0, 0), raw.io_submit(0, 0, 0), raw.io_getevents(context, 0, 1, filled(32)))
with interruptions():
    show("interrupted", complete())
show("destroy", raw.io_destroy(context), raw.io_destroy(context))
