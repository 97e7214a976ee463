"""A seccomp filter with a listener. The main thread answers the calls of other threads and processes.

In the engine the listener is a socket. Like the supervisor, this program then uses marked reads and writes in place of two ioctls.
"""

import errno
import os
import select
import signal
import stat
import struct
import threading

from probe import *

PR_SET_NO_NEW_PRIVS = 38
SET_MODE_FILTER, NEW_LISTENER = 1, 8
RECEIVE, SEND = 0xC050_2100, 0xC018_2101
CONTINUE = 1
UNTRACED = 0xA5C3_0DA1 << 32
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, NOTIFY, FAIL = 0x7FFF_0000, 0x7FC0_0000, 0x5_0000


def program(action, *calls):
    """A `struct sock_fprog` that has an action for some calls, and allows the others."""
    instructions = [(LOAD, 0, 0, 0)]
    for call in calls:
        instructions += [(JUMP_IF_EQUAL, 0, 1, call.number), (RETURN, 0, 0, action)]
    instructions.append((RETURN, 0, 0, ALLOW))
    return pointing(len(instructions), filled(b"".join(struct.pack("HBBI", *one) for one in instructions)))


def listen(filter_program):
    return raw.seccomp(SET_MODE_FILTER, NEW_LISTENER, filter_program)


def transfer(request, call, structure):
    if stat.S_ISSOCK(os.fstat(listener).st_mode):
        return call(UNTRACED | listener, structure, len(structure))
    return libc.ioctl(listener, ctypes.c_ulong(request), structure)


def receive():
    select.select([listener], [], [])
    return written(10, lambda notification: transfer(RECEIVE, raw.read, notification))


def answer(identifier, value=0, error=0, flags=0):
    transfer(SEND, raw.write, struct.pack("qqiI", identifier, value, -error, flags))


def is_readable():
    return select.select([listener], [], [], 0)[0] != []


raw.prctl(PR_SET_NO_NEW_PRIVS, 1)
show("a plain filter", raw.seccomp(SET_MODE_FILTER, 0, program(FAIL | errno.EIO, raw.getpgid)), raw.getpgid())
show("bad programs", listen(UNMAPPED), listen(words(1, UNMAPPED)), listen(words(0, 0)), listen(pointing(1, words(-1))))
show("too long a program", listen(pointing(5000, filled(8 * 5000))))
show("an unknown operation", raw.seccomp(UNKNOWN))

# Without a listener, the engine lets the first of these calls pass, and emulates the second.
watching = program(NOTIFY, raw.getsid, raw.getitimer)
listener = listen(watching)
show("a listener", os.get_inheritable(listener), is_readable(), listen(watching), attempt(os.read, listener, 80))

for call in (raw.getsid, raw.getitimer):
    for response in ({"value": 42}, {"error": errno.ENOSPC}, {"flags": CONTINUE}):
        results = []
        thread = soon(lambda: results.append(call(NO_PROCESS, 2, 3, 4, 5, 6)))
        identifier, caller, number_and_architecture, _, *arguments = receive()
        show(call.name, caller == thread.native_id, hex(number_and_architecture), arguments, is_readable())
        answer(identifier, **response)
        thread.join()
        show("returned", results)

child = in_child(raw.getsid)
identifier = receive()[0]
os.kill(child, signal.SIGKILL)
show("the caller is killed", os.waitpid(child, 0)[1])
# A late answer must not disturb the next call.
answer(identifier)

thread = threading.Thread(target=lambda: show("the listener is closed", raw.getsid(), raw.getsid()))
thread.start()
receive()
os.close(listener)
thread.join()
