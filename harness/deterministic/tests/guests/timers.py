"""alarm, setitimer, POSIX timers and timerfd."""

import os
import select
import signal
import struct
import threading
import time

from probe import *

MS = 1_000_000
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
