"""The arguments of poll, select and epoll_wait, and how signals end these calls."""

import os
import select
import signal

from probe import *

reader, writer = os.pipe()
idle, ready = select.epoll(), select.epoll()
idle.register(reader, select.EPOLLIN)
ready.register(writer, select.EPOLLOUT)
events = words(0, 0)


def entry(descriptor, asked):
    """A `struct pollfd` with a stale result."""
    return descriptor & 0xFFFF_FFFF | asked << 32 | select.POLLPRI << 48


def results(entries):
    return [word >> 48 for word in read_words(entries)]


for call, long in [(raw.poll, 600_000), (raw.ppoll, words(600, 0))]:
    entries = words(entry(reader, select.POLLIN), entry(writer, select.POLLOUT), entry(-1, select.POLLIN), entry(CLOSED, 0))
    show(call.name, call(entries, 4, long), results(entries))
    show("its errors", call(UNMAPPED, 1, long), call(entries, -1, long))
    with interruptions(restart=True):
        show("the count has 32 bits", call(0, 1 << 32, long))
        entries = words(entry(reader, select.POLLIN))
        show("interrupted", call(entries, 1, long), results(entries))

for call in (raw.select, raw.pselect6):
    sets = [words(1 << reader | 1 << writer) for _ in range(3)]
    show(call.name, call(64, *sets), [read_words(one)[0] >> reader for one in sets])
    show("its errors", call(-1), call(64, UNMAPPED), call(64, words(-1 << CLOSED)))
    followed_by_other_data = words(1 << writer, *[0] * 15, *[-1] * 48)
    show("a count beyond the table of descriptors", call(4096, 0, followed_by_other_data))
show("select carries microseconds over", raw.select(64, 0, words(1 << writer), 0, words(0, 5 * 10**6)))

for call, short in [(raw.epoll_wait, 5), (raw.epoll_pwait, 5), (raw.epoll_pwait2, words(0, 5 * MS))]:
    show_wait(call.name, 0.005, lambda: call(idle, events, 1, short))
    show("ready", call(ready, events, 1, short), events.raw[0])
    show("its errors", call(CLOSED, events, 1, short), call(idle, events, 0, short), call(ready, UNMAPPED, 1, short))

with_timeout = {
    "select": lambda timeout: raw.select(0, 0, 0, 0, timeout),
    "pselect6": lambda timeout: raw.pselect6(0, 0, 0, 0, timeout),
    "ppoll": lambda timeout: raw.ppoll(0, 0, timeout),
    "epoll_pwait2": lambda timeout: raw.epoll_pwait2(idle, events, 1, timeout),
}
for name, wait in with_timeout.items():
    show(f"bad timeouts of {name}", wait(words(-1, 0)), wait(words(0, -1)), wait(UNMAPPED))
    timeout = words(0, 1000)
    show("the rest after the timeout", wait(timeout), read_words(timeout))
    with interruptions(restart=True):
        timeout = words(600, 0)
        show("the rest after a signal", wait(timeout), 0 < read_words(timeout)[0] < 600)

with_mask = {
    "pselect6": lambda mask, size: raw.pselect6(0, 0, 0, 0, words(600, 0), pointing(mask, size)),
    "ppoll": lambda mask, size: raw.ppoll(0, 0, words(600, 0), mask, size),
    "epoll_pwait": lambda mask, size: raw.epoll_pwait(idle, events, 1, 600_000, mask, size),
    "epoll_pwait2": lambda mask, size: raw.epoll_pwait2(idle, events, 1, words(600, 0), mask, size),
}
signal.signal(signal.SIGUSR1, lambda *_: show("the handler runs"))
signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGUSR1])
for name, wait in with_mask.items():
    show(f"bad masks of {name}", wait(UNMAPPED, 8), wait(words(0), 4))
    signal.raise_signal(signal.SIGUSR1)
    show("the mask holds only during the call", wait(words(0), 8), signal.pthread_sigmask(signal.SIG_BLOCK, []))


def send_ignored_signals():
    for _ in range(20):
        os.kill(os.getppid(), signal.SIGWINCH)


child = in_child(send_ignored_signals)
show("ignored signals do not interrupt", {raw.poll(0, 0, 0) for _ in range(100)}, os.waitpid(child, 0)[1])
