"""Signals, and the calls that they interrupt."""

import os
import select
import signal
import struct
import threading

from probe import *

USR1 = signal.SIGUSR1
mask = signal_set(USR1)
reader, writer = os.pipe()

child = in_child(lambda: len(os.read(reader, 1)))
with interruptions():
    show("read", raw.read(reader, words(0), 1))
    show("poll", raw.poll(0, 0, -1), raw.pause())
    show("wait4", raw.wait4(child))
    show("futex", raw.futex(words(0), 0, 0))
    rest = words(0, 0)
    show("nanosleep", raw.nanosleep(words(600, 0), rest), 0 < read_words(rest)[0] <= 600)
    show("waitid", raw.waitid(os.P_PID, child, 0, os.WEXITED))
    show("sigtimedwait", raw.rt_sigtimedwait(mask, 0, 0, 8))
with interruptions(restart=True):
    os.write(writer, b"x")
    show("wait4 is restarted", raw.wait4(child) == child)
    soon(lambda: os.write(writer, b"x"))
    show("read is restarted", raw.read(reader, words(0), 1))

signal.signal(USR1, lambda *_: show("the handler runs"))
signal.pthread_sigmask(signal.SIG_BLOCK, [USR1])
soon(lambda: os.kill(os.getpid(), USR1))
show("sigsuspend", raw.rt_sigsuspend(words(0), 8))
show("nothing to restart after a handler", raw.restart_syscall())
soon(lambda: signal.pthread_kill(threading.main_thread().ident, USR1))
show("ppoll with a mask", raw.ppoll(0, 0, 0, words(0), 8))
show_wait("sigtimedwait times out", 0.02, lambda: signal.sigtimedwait([USR1], 0.02))
soon(lambda: os.kill(os.getpid(), USR1))
show("sigwaitinfo", signal.sigwaitinfo([USR1]).si_pid == os.getpid())

descriptor = raw.signalfd4(-1, mask, 8, os.O_NONBLOCK)
epoll = select.epoll()
epoll.register(descriptor, select.EPOLLIN)
show("an empty signalfd", attempt(os.read, descriptor, 128), epoll.poll(0))
soon(lambda: os.kill(os.getpid(), USR1))
show("signalfd wakes epoll", len(epoll.poll()))
number, _, code, sender = struct.unpack_from("IiiI", os.read(descriptor, 1024))
show("signalfd", number, code, sender == os.getpid(), epoll.poll(0))
show("no such process", attempt(os.kill, 2**22 + 1, USR1))

SI_QUEUE = -1
pid = os.getpid()
queued = words(USR1, SI_QUEUE & 0xFFFF_FFFF, pid, 42, *[0] * 12)
senders = {
    "kill": lambda target, number: raw.kill(target, number),
    "tkill": lambda target, number: raw.tkill(target, number),
    "tgkill": lambda target, number: raw.tgkill(pid, target, number),
    "rt_sigqueueinfo": lambda target, number: raw.rt_sigqueueinfo(target, number, queued),
    "rt_tgsigqueueinfo": lambda target, number: raw.rt_tgsigqueueinfo(pid, target, number, queued),
}
blocking = raw.signalfd(-1, mask, 8)
for name, send in senders.items():
    # The fields are the signal, the code and the value.
    show(name, send(pid, USR1), struct.unpack_from("I4xi32xi", os.read(blocking, 128)))
    show("only a check", send(pid, 0), send(NO_PROCESS, 0))
    show("its errors", send(pid, UNKNOWN), send(pid, -1), send(NO_PROCESS, USR1), send(-NO_PROCESS, USR1))
show("unmapped information", raw.rt_sigqueueinfo(pid, USR1, UNMAPPED), raw.rt_tgsigqueueinfo(pid, pid, USR1, UNMAPPED))
child = in_child(signal.pause)
os.setpgid(child, child)
show("only kill reaches a group", raw.rt_sigqueueinfo(-child, signal.SIGKILL, queued), raw.kill(-child, signal.SIGTERM))
show("which ends", os.waitpid(child, 0)[1])

for bad_mask, size in [(0, 8), (UNMAPPED, 8), (mask, 4)]:
    show("a bad mask", raw.rt_sigsuspend(bad_mask, size), raw.rt_sigtimedwait(bad_mask, 0, 0, size))
show("bad timeouts", raw.rt_sigtimedwait(mask, 0, words(0, -1), 8), raw.rt_sigtimedwait(mask, 0, UNMAPPED, 8))
show("bad arguments of signalfd", raw.signalfd(-1, mask, 4), raw.signalfd4(-1, mask, 8, UNKNOWN_FLAG))
show("no signalfd", raw.signalfd(CLOSED, mask, 8), raw.signalfd(reader, mask, 8))
show("bad transfers", attempt(os.read, blocking, 127), attempt(os.write, blocking, bytes(128)))
signal.raise_signal(USR1)
for new_mask in (words(0), mask):
    show("another mask", raw.signalfd(descriptor, new_mask, 8) == descriptor, raw.read(descriptor, filled(256), 256))
