"""Clocks, sleeps and the calls that describe the machine."""

import os
import resource
import time

from probe import *

MS = 1_000_000

show_wait("nanosleep", 0.02, lambda: raw.nanosleep(words(0, 20 * MS)))
show("nanosleep with too many nanoseconds", raw.nanosleep(words(0, 10**9)))
show("nanosleep without a time", raw.nanosleep(0))
for clock in (time.CLOCK_MONOTONIC, time.CLOCK_REALTIME, time.CLOCK_BOOTTIME):
    deadline = time.clock_gettime_ns(clock) + 20 * MS
    result = raw.clock_nanosleep(clock, 1, words(*divmod(deadline, 10**9)))
    show("clock_nanosleep", clock, result, time.clock_gettime_ns(clock) >= deadline)

    before = time.clock_gettime_ns(clock)
    buffer = words(0, 0)
    raw.clock_gettime(clock, buffer)
    seconds, nanoseconds = read_words(buffer)
    show("the call agrees with the vDSO", clock, before <= seconds * 10**9 + nanoseconds <= time.clock_gettime_ns(clock))
show("an unknown clock", raw.clock_gettime(99, words(0, 0)))

buffer = words(0, 0)
for name, read in [("call", lambda: raw.gettimeofday(buffer)), ("vDSO", lambda: libc.gettimeofday(buffer, None))]:
    before = time.time_ns() // 1000
    read()
    seconds, microseconds = read_words(buffer)
    show(f"gettimeofday by {name}", before <= seconds * 10**6 + microseconds <= time.time_ns() // 1000)
show("time", abs(raw.time() - time.time()) < 60, abs(libc.time(None) - time.time()) < 60)

deadline = time.monotonic() + 0.02
while time.monotonic() < deadline:
    pass
start = time.process_time()
while time.process_time() == start:
    pass
show("loops that watch a clock end", raw.sched_yield())

show("getrandom", len(os.getrandom(1000)), os.getrandom(16) != os.getrandom(16))
with open("/dev/urandom", "rb", buffering=0) as device:
    show("urandom", len(device.read(1000)), device.read(16) != device.read(16))
show("processors", len(os.sched_getaffinity(0)) >= 1, libc.sched_getcpu() >= 0, raw.getcpu(words(0), words(0)))
show("usage", resource.getrusage(resource.RUSAGE_SELF).ru_maxrss > 0, os.times().elapsed > 0)
show("sysinfo", os.sysconf("SC_PHYS_PAGES") > 0, os.statvfs("/").f_blocks > 0)
show("policy", attempt(os.sched_setscheduler, 0, os.SCHED_OTHER, os.sched_param(0)))
show("priority", -20 <= os.getpriority(os.PRIO_PROCESS, 0) < 20, os.setpriority(os.PRIO_PROCESS, 0, 19))
