"""Futexes, also in memory that processes share at different addresses."""

import ctypes
import mmap
import os
import tempfile
import threading
import time

from probe import *

WAIT, WAKE, REQUEUE, CMP_REQUEUE, WAKE_OP, WAIT_BITSET, WAKE_BITSET = 0, 1, 3, 4, 5, 9, 10
CLOCK_REALTIME = 256


def wake_one(*arguments):
    """Repeats a call until it wakes a thread, which shows that the thread has been waiting."""
    while (woken := raw.futex(*arguments)) == 0:
        time.sleep(0.001)
    return woken


def waiter(*arguments):
    thread = threading.Thread(target=lambda: raw.futex(*arguments))
    thread.start()
    return thread


word = words(7)
show("another value", raw.futex(word, WAIT, 8))
show_wait("timeout", 0.02, lambda: raw.futex(word, WAIT, 7, words(0, 20_000_000)))
show("a deadline in the past", raw.futex(word, WAIT_BITSET, 7, words(1, 0), 0, -1))
show("nobody waits", raw.futex(word, WAKE, 1))

thread = waiter(word, WAIT_BITSET, 7, 0, 0, 0b01)
time.sleep(0.02)
show("other bits", raw.futex(word, WAKE_BITSET, 1, 0, 0, 0b10))
show("the same bits", wake_one(word, WAKE_BITSET, 1, 0, 0, 0b11))
thread.join()

other = words(0)
show("requeue with another value", raw.futex(word, CMP_REQUEUE, 1, 1, other, 8))
thread = waiter(word, WAIT, 7)
show("requeue", wake_one(word, CMP_REQUEUE, 1, 1, other, 7))
thread.join()
add_five = 1 << 28 | 5 << 12
show("wake with an operation", raw.futex(word, WAKE_OP, 1, 1, other, add_five), read_words(other))

with tempfile.TemporaryFile() as file:
    file.truncate(8192)
    maps = [mmap.mmap(file.fileno(), 8192) for _ in range(2)]
    first, second = [ctypes.addressof(ctypes.c_char.from_buffer(memory)) for memory in maps]
    child = in_child(lambda: raw.futex(first + 64, WAIT, 0))
    time.sleep(0.02)
    show("another page of the file", raw.futex(second + 4096 + 64, WAKE, 1))
    show("the same word at another address", wake_one(second + 64, WAKE, 1), os.waitpid(child, 0)[1])
    thread = waiter(first, WAIT, 0)
    show("and within one process", wake_one(second, WAKE, 1))
    thread.join()

unaligned = ctypes.addressof(word) + 1
show("unaligned", raw.futex(unaligned, WAKE, 1), raw.futex(word, CMP_REQUEUE, 1, 1, unaligned, 7))
show("unmapped", raw.futex(UNMAPPED, WAIT, 0), raw.futex(word, WAIT, 7, UNMAPPED), raw.futex(word, WAKE_OP, 1, 1, UNMAPPED))
show("a bad timeout", raw.futex(word, WAIT, 7, words(0, 10**9)))
show("no bits", raw.futex(word, WAIT_BITSET, 7, words(1, 0), 0, 0), raw.futex(word, WAKE_BITSET, 1, 0, 0, 0))
show("negative counts", raw.futex(word, REQUEUE, -1, 1, other), raw.futex(word, REQUEUE, 1, -1, other))
show("unknown operations", raw.futex(word, UNKNOWN), raw.futex(word, WAKE | CLOCK_REALTIME, 1))
deadline = time.time_ns() + 5 * MS
result = raw.futex(word, WAIT_BITSET | CLOCK_REALTIME, 7, words(*divmod(deadline, 10**9)), 0, -1)
show("a deadline on the wall clock", result, time.time_ns() >= deadline)
with interruptions(restart=True):
    show("a wait with a timeout is not restarted", raw.futex(word, WAIT, 7, words(600, 0)))

for name, code in {"set": 0, "add": 1, "or": 2, "and not": 3, "xor": 4, "unknown": 5, "set a bit": 8}.items():
    other = words(0b1100)
    show(f"the operation {name}", raw.futex(word, WAKE_OP, 1, 1, other, code << 28 | 0b1010 << 12), read_words(other))
other = words(5)
add_zero = 1 << 28
for code, (name, true_for) in enumerate({"==": 5, "!=": 4, "<": 6, "<=": 5, ">": 4, ">=": 5}.items()):
    thread = waiter(other, WAIT, 5)
    show(f"the comparison {name}", wake_one(word, WAKE_OP, 1, 1, other, add_zero | code << 24 | true_for))
    thread.join()
