"""alarm, setitimer, POSIX timers and timerfd."""

import os
import select
import signal
import struct
import threading
import time

from probe import *

SIGEV_SIGNAL, SIGEV_THREAD_ID = 0, 4
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM, signal.SIGUSR1])

show("alarm", signal.alarm(600), 0 < signal.alarm(0) <= 600, signal.alarm(0))
signal.setitimer(signal.ITIMER_REAL, 600, 5)
show("getitimer", signal.getitimer(signal.ITIMER_REAL)[1], signal.setitimer(signal.ITIMER_REAL, 0.01)[0] > 0)
show("setitimer", signal.sigwaitinfo([signal.SIGALRM]).si_signo, signal.getitimer(signal.ITIMER_REAL))

for way in (SIGEV_SIGNAL, SIGEV_THREAD_ID):
    identifier = words(0)
    raw.timer_create(time.CLOCK_MONOTONIC, words(42, signal.SIGUSR1 | way << 32, threading.get_native_id(), *[0] * 5), identifier)
    [timer] = read_words(identifier)
    raw.timer_settime(timer, 0, words(5 * MS // 10**9, 5 * MS, 0, 5 * MS))
    time.sleep(0.05)
    info = words(*[0] * 16)
    show("POSIX timer", raw.rt_sigtimedwait(words(1 << signal.SIGUSR1 - 1), info, 0, 8), read_words(info)[1], read_words(info)[3])
    setting = words(0, 0, 0, 0)
    show("its state", raw.timer_getoverrun(timer) > 0, raw.timer_gettime(timer, setting), read_words(setting)[:2])
    show("deleted", raw.timer_delete(timer), raw.timer_delete(timer))
    signal.sigtimedwait([signal.SIGUSR1], 0)

descriptor = raw.timerfd_create(time.CLOCK_REALTIME, 0)
show("a timerfd that is not armed", select.select([descriptor], [descriptor], [], 0.01))
deadline = time.time_ns() + 20 * MS
raw.timerfd_settime(descriptor, 1, words(0, 0, *divmod(deadline, 10**9)))
show("an absolute time", struct.unpack("Q", os.read(descriptor, 8)), time.time_ns() >= deadline)
raw.timerfd_settime(descriptor, 0, words(0, MS, 0, MS))
time.sleep(0.02)
show("an interval", struct.unpack("Q", os.read(descriptor, 8))[0] >= 10, attempt(os.read, descriptor, 4))
raw.timerfd_settime(descriptor, 0, words(0, 1, 0, 1))
time.sleep(0.1)
show("an interval of a nanosecond", struct.unpack("Q", os.read(descriptor, 8))[0] > 10**7)
select.select([descriptor], [], [])
raw.timerfd_settime(descriptor, 0, words(0, 0, 0, 0))
setting = words(1, 1, 1, 1)
show("disarmed", select.select([descriptor], [], [], 0), raw.timerfd_gettime(descriptor, setting), read_words(setting))


def create_timer(way, number=signal.SIGUSR1, thread=0):
    event = words(0, number | way << 32, thread, *[0] * 5)
    return written(1, lambda result: raw.timer_create(time.CLOCK_MONOTONIC, event, result))


show("bad events", create_timer(UNKNOWN), create_timer(SIGEV_SIGNAL, UNKNOWN), create_timer(SIGEV_THREAD_ID, thread=NO_PROCESS))
show("unmapped", raw.timer_create(time.CLOCK_MONOTONIC, UNMAPPED, words(0)), raw.timer_create(time.CLOCK_MONOTONIC, 0, UNMAPPED))
for clock in (UNKNOWN, time.CLOCK_MONOTONIC_RAW):
    show("a bad clock", raw.timer_create(clock, 0, words(0)), raw.timerfd_create(clock))
show("bad flags", raw.timerfd_create(time.CLOCK_MONOTONIC, UNKNOWN_FLAG), raw.timerfd_settime(descriptor, UNKNOWN_FLAG, setting))
show("no timer", raw.timerfd_gettime(os.eventfd(0), setting), raw.timer_getoverrun(UNKNOWN))
flagged = raw.timerfd_create(time.CLOCK_BOOTTIME, os.O_NONBLOCK | os.O_CLOEXEC)
show("flags", attempt(os.read, flagged, 8), os.get_inheritable(flagged), os.get_inheritable(descriptor))

kinds = [
    (signal.ITIMER_REAL, raw.getitimer, raw.setitimer),
    (create_timer(SIGEV_SIGNAL)[0], raw.timer_gettime, lambda timer, *settings: raw.timer_settime(timer, 0, *settings)),
    (descriptor, raw.timerfd_gettime, lambda timer, *settings: raw.timerfd_settime(timer, 0, *settings)),
]
for timer, get, arm in kinds:
    late = words(7, 8, 600, 0)
    show(get.name, arm(timer, late), get(timer, setting), read_words(setting)[:2], 0 < read_words(setting)[2] <= 600)
    show("the old setting", written(4, lambda old: arm(timer, words(2**62, 0, 2**62, 0), old))[:2])
    show("an unknown timer", get(UNKNOWN, setting), arm(UNKNOWN, late))
    show("bad times", arm(timer, words(0, -1, 1, 0)), arm(timer, words(0, 0, 0, 10**9)), arm(timer, words(0, 0, -1, 0)))
    show("unmapped", get(timer, 0), get(timer, UNMAPPED), arm(timer, UNMAPPED), arm(timer, late, UNMAPPED))
    show("no setting", arm(timer, 0), get(timer, setting), read_words(setting)[:2])
raw.setitimer(signal.ITIMER_REAL, words(5, 0, 0, 0))
show("an interval without a start", signal.getitimer(signal.ITIMER_REAL))
show("alarm is the same timer", raw.alarm(600), signal.getitimer(signal.ITIMER_REAL)[0] > 0, raw.alarm(0) > 0)
