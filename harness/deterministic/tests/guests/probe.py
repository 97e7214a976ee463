"""What the test programs share. Each prints only what is the same on every Linux machine, however busy it is."""

import ctypes
import errno
import os
import struct
import threading
import time

libc = ctypes.CDLL(None, use_errno=True)
libc.syscall.restype = ctypes.c_long


def call(number, *arguments):
    """Makes a raw system call. Returns its result, or the name of its error."""
    words = [ctypes.c_long(argument) if isinstance(argument, int) else argument for argument in arguments]
    result = libc.syscall(ctypes.c_long(number), *words, *[ctypes.c_long(0)] * (6 - len(words)))
    return errno.errorcode[ctypes.get_errno()] if result == -1 else result


def words(*values):
    """A buffer with these words of 64 bits."""
    return ctypes.create_string_buffer(struct.pack(f"{len(values)}q", *values), 8 * len(values))


def read_words(buffer):
    return struct.unpack(f"{len(buffer) // 8}q", buffer.raw)


def attempt(function, *arguments):
    """Returns the result of a function, or the name of its error."""
    try:
        return function(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def show(label, *values):
    print(f"{label}:", *values, flush=True)


def show_wait(label, seconds, function):
    """Shows the result of a function, and whether it has taken at least this time."""
    start = time.monotonic()
    result = attempt(function)
    show(label, result, time.monotonic() - start >= seconds)


def soon(function):
    """Calls a function in another thread, a little later. No result may depend on whether the caller is waiting by then."""
    thread = threading.Timer(0.02, function)
    thread.start()
    return thread


def in_child(function):
    """Forks a process whose exit status is the result of a function."""
    pid = os.fork()
    if pid == 0:
        os._exit(function() or 0)
    return pid
