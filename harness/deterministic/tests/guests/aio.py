"""Linux asynchronous I/O."""

import ctypes
import os
import tempfile

from probe import *

SETUP, DESTROY, GET_EVENTS, SUBMIT = 206, 207, 208, 209
READ, WRITE, FSYNC = 0, 1, 2

file = tempfile.TemporaryFile()
buffer = ctypes.create_string_buffer(b"data", 4)
counter = os.eventfd(0)
handle = words(0)
show("setup", call(SETUP, 0, handle), call(SETUP, 8, handle))
(context,) = read_words(handle)


def submit(opcode, descriptor=file.fileno()):
    data = (0, 0) if opcode == FSYNC else (ctypes.addressof(buffer), 4)
    request = words(7, 0, descriptor << 32 | opcode, *data, 0, 0, counter << 32 | 1)
    return call(SUBMIT, context, 1, words(ctypes.addressof(request))), read_words(request)[2] & 0xFF


def complete(timeout=0):
    event = words(0, 0, 0, 0)
    return call(GET_EVENTS, context, 1, 1, event, timeout), read_words(event)[::2]


show("write", submit(WRITE), os.eventfd_read(counter), complete())
show("sync", submit(FSYNC), complete())
buffer.raw = bytes(4)
soon(lambda: submit(READ))
show("read by another thread", complete(), buffer.raw)
show_wait("timeout", 0.03, lambda: complete(words(0, 30_000_000)))
show("bad requests", submit(WRITE, 999), submit(99), call(SUBMIT, context, 1, 8), call(SUBMIT, context, -1, 0))
show("bad waits", call(GET_EVENTS, context, 2, 1, 0, 0), call(GET_EVENTS, 0, 1, 1, 0, 0))
show("destroy", call(DESTROY, context), call(DESTROY, context))
