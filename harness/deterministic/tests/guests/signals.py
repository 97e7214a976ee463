"""Signals, and the calls that they interrupt."""

import os
import select
import signal
import struct
import threading

from probe import *

USR1 = signal.SIGUSR1
mask = words(1 << USR1 - 1)
reader, writer = os.pipe()
signal.signal(signal.SIGALRM, lambda *_: None)

# The timer repeats, so a signal comes during the call, however late the call begins.
signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
child = in_child(lambda: len(os.read(reader, 1)))
show("read", raw.read(reader, words(0), 1))
show("poll", raw.poll(0, 0, -1), raw.pause())
show("wait4", raw.wait4(child))
show("futex", raw.futex(words(0), 0, 0))
rest = words(0, 0)
show("nanosleep", raw.nanosleep(words(600, 0), rest), 0 < read_words(rest)[0] <= 600)
signal.siginterrupt(signal.SIGALRM, False)
os.write(writer, b"x")
show("wait4 is restarted", raw.wait4(child) == child)
soon(lambda: os.write(writer, b"x"))
show("read is restarted", raw.read(reader, words(0), 1))
signal.setitimer(signal.ITIMER_REAL, 0)

signal.signal(USR1, lambda *_: show("the handler runs"))
signal.pthread_sigmask(signal.SIG_BLOCK, [USR1])
soon(lambda: os.kill(os.getpid(), USR1))
show("sigsuspend", raw.rt_sigsuspend(words(0), 8))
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
