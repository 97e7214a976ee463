"""Clocks and sleeps."""

import time

from probe import *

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

CLOCK_REALTIME_COARSE, CLOCK_MONOTONIC_COARSE, CLOCK_SGI_CYCLE = 5, 6, 10
TIMER_ABSTIME = 1
show("a clock that was removed", raw.clock_gettime(CLOCK_SGI_CYCLE, buffer))
show("no room for the time", raw.clock_gettime(time.CLOCK_MONOTONIC, 0), raw.clock_gettime(time.CLOCK_MONOTONIC, UNMAPPED))
show("unmapped results", raw.time(UNMAPPED), raw.gettimeofday(UNMAPPED), raw.gettimeofday(buffer, UNMAPPED))
show("optional results", raw.gettimeofday(0, 0), raw.time(buffer) == read_words(buffer)[0])
show("bad sleeps", raw.nanosleep(words(-1, 0)), raw.nanosleep(words(0, -1)), raw.nanosleep(UNMAPPED))
show("sleeps that are over", raw.nanosleep(words(0, 0)), raw.clock_nanosleep(time.CLOCK_REALTIME, TIMER_ABSTIME, words(1, 0)))
for clock in (time.CLOCK_MONOTONIC_RAW, CLOCK_REALTIME_COARSE, CLOCK_MONOTONIC_COARSE, UNKNOWN):
    show("a clock without timers", raw.clock_gettime(clock, buffer), raw.clock_nanosleep(clock, 0, words(0, 1)))
with interruptions(restart=True):
    longest = words(2**63 - 1, 10**9 - 1)
    show("the longest sleep", raw.nanosleep(longest), raw.nanosleep(longest, UNMAPPED))
    show("a deadline has no rest", raw.clock_nanosleep(time.CLOCK_REALTIME, TIMER_ABSTIME, longest, UNMAPPED))
