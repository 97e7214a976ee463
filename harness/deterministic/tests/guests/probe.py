"""What the test programs share. Each prints only what is the same on every Linux machine, however busy it is."""

import contextlib
import ctypes
import errno
import os
import signal
import struct
import threading
import time

MS = 1_000_000

# Arguments that are wrong in every call. The descriptor is within the smallest table, beyond which `select` does not look.
UNMAPPED = 8
CLOSED = 63
NO_PROCESS = 2**22 + 1
UNKNOWN = 99
UNKNOWN_FLAG = 1 << 28

libc = ctypes.CDLL(None, use_errno=True)
libc.syscall.restype = ctypes.c_long


class SystemCall:
    """Makes a call without the wrapper of the C library. Returns its result, or the name of its error."""

    def __init__(self, name, number):
        self.name = name
        self.number = number

    def __call__(self, *arguments):
        padded = [self.number, *arguments] + [0] * (6 - len(arguments))
        result = libc.syscall(*map(to_register, padded))
        return errno.errorcode[ctypes.get_errno()] if result == -1 else result


def to_register(argument):
    """A file or a socket stands for its descriptor."""
    if hasattr(argument, "fileno"):
        argument = argument.fileno()
    return ctypes.c_long(argument) if isinstance(argument, int) else argument


class SystemCalls:
    """Has each call as an attribute. The numbers come from the kernel's header, so they do not depend on the engine."""

    def __init__(self):
        multiarch = "/usr/include/x86_64-linux-gnu/asm/unistd_64.h"
        with open(multiarch if os.path.exists(multiarch) else "/usr/include/asm/unistd_64.h") as header:
            for line in header:
                if line.startswith("#define __NR_"):
                    name, number = line.removeprefix("#define __NR_").split()
                    setattr(self, name, SystemCall(name, int(number)))


raw = SystemCalls()


def words(*values):
    """A buffer with these words of 64 bits."""
    return ctypes.create_string_buffer(struct.pack(f"{len(values)}q", *values), 8 * len(values))


def read_words(buffer):
    return struct.unpack(f"{len(buffer) // 8}q", buffer.raw)


def filled(content):
    """A buffer with these bytes, or with so many zeros."""
    content = bytes(content)
    return ctypes.create_string_buffer(content, len(content))


def pointing(*values):
    """Like `words`, but a buffer stands for its address, and is kept alive."""
    buffer = words(*[value if isinstance(value, int) else ctypes.addressof(value) for value in values])
    buffer.targets = values
    return buffer


def written(count, function):
    """Calls a function with a buffer of so many words. Returns these words, or the name of the error."""
    buffer = filled(8 * count)
    result = function(buffer)
    return result if isinstance(result, str) else read_words(buffer)


def signal_set(number):
    return words(1 << number - 1)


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


@contextlib.contextmanager
def interruptions(restart=False):
    """Interrupts each call that blocks. The timer repeats, so a signal comes during the call, however late the call begins."""
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.siginterrupt(signal.SIGALRM, not restart)
    signal.setitimer(signal.ITIMER_REAL, 0.005, 0.005)
    yield
    signal.setitimer(signal.ITIMER_REAL, 0)


def in_child(function):
    """Forks a process whose exit status is the result of a function."""
    pid = os.fork()
    if pid == 0:
        os._exit(function() or 0)
    return pid
