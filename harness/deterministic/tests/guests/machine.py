"""The calls that describe the machine. The engine makes up their results, so only invariants and errors are compared."""

import os
import resource
import time

from probe import *

buffer = filled(1024)
show("getrandom", raw.getrandom(buffer, 256), raw.getrandom(0, 0), os.getrandom(16) != os.getrandom(16))
show("its flags", raw.getrandom(buffer, 8, os.GRND_NONBLOCK), raw.getrandom(buffer, 8, UNKNOWN_FLAG))
show("an unmapped buffer", raw.getrandom(UNMAPPED, 8))
with open("/dev/urandom", "rb", buffering=0) as device:
    show("urandom", len(device.read(1000)), device.read(16) != device.read(16), raw.pread64(device, buffer, 8, 0))
    show("its errors", raw.read(device, UNMAPPED, 8), raw.read(os.open(device.name, os.O_WRONLY), buffer, 8))

processors = filled(1024)
show("sched_getaffinity", raw.sched_getaffinity(0, 1024, processors) % 8, any(processors.raw))
show("bad sizes", raw.sched_getaffinity(0, 0, buffer), raw.sched_getaffinity(0, 1023, buffer))
show("sched_setaffinity", raw.sched_setaffinity(0, 1024, processors))
show("no processor", raw.sched_setaffinity(0, 8, words(0)), raw.sched_setaffinity(0, 0, processors))
for call in (raw.sched_getaffinity, raw.sched_setaffinity):
    show(f"errors of {call.name}", call(NO_PROCESS, 1024, processors), call(0, 1024, UNMAPPED))
show("getcpu", {*written(1, raw.getcpu), libc.sched_getcpu()} <= os.sched_getaffinity(0), raw.getcpu(0, 0))
show("its errors", raw.getcpu(UNMAPPED, 0), raw.getcpu(0, UNMAPPED))

for who in (resource.RUSAGE_SELF, resource.RUSAGE_THREAD):
    usage = resource.getrusage(who)
    show("getrusage", usage.ru_maxrss > 0, usage.ru_utime + usage.ru_stime > 0)
child = in_child(lambda: show("without children", resource.getrusage(resource.RUSAGE_CHILDREN)[:3], os.times()[2:4]))
os.waitpid(child, 0)
show("its errors", raw.getrusage(UNKNOWN, buffer), raw.getrusage(resource.RUSAGE_SELF, 0))
ticks = raw.times(0)
time.sleep(0.03)
show("times", raw.times(buffer) > ticks, raw.times(UNMAPPED))

uptime, _, _, _, total, free, *_, unit = written(14, raw.sysinfo)
show("sysinfo", abs(uptime - time.clock_gettime(time.CLOCK_BOOTTIME)) < 60, 0 < free <= total, unit, raw.sysinfo(0))
for call, root, missing in [(raw.statfs, b"/", b"/missing/file"), (raw.fstatfs, os.open("/", os.O_RDONLY), CLOSED)]:
    _, block_size, blocks, free, available, *_ = written(15, lambda result: call(root, result))
    show(call.name, block_size > 0, blocks > 0, available <= free <= blocks, call(missing, buffer), call(root, UNMAPPED))

IOPRIO_WHO_PROCESS, LOWEST_BEST_EFFORT = 1, 2 << 13 | 7
show("ioprio", raw.ioprio_get(IOPRIO_WHO_PROCESS, 0) >= 0, raw.ioprio_set(IOPRIO_WHO_PROCESS, 0, LOWEST_BEST_EFFORT))
for call in (raw.ioprio_get, raw.ioprio_set):
    show(f"errors of {call.name}", call(UNKNOWN, 0), call(IOPRIO_WHO_PROCESS, NO_PROCESS))
show("bad policies", raw.sched_setscheduler(0, UNKNOWN, words(0)), raw.sched_setscheduler(0, os.SCHED_FIFO, words(0)))
for pid, priority in [(0, words(0)), (0, words(1)), (0, 0), (0, UNMAPPED), (-1, words(0)), (NO_PROCESS, words(0))]:
    show("policy and priority", raw.sched_setscheduler(pid, os.sched_getscheduler(0), priority), raw.sched_setparam(pid, priority))
for call in (raw.getpriority, raw.setpriority):
    show(f"errors of {call.name}", call(UNKNOWN, 0), call(os.PRIO_PROCESS, NO_PROCESS))
niceness = 20 - raw.getpriority(os.PRIO_PROCESS, 0)
show("niceness", -20 <= niceness < 20, raw.setpriority(os.PRIO_PROCESS, 0, niceness))
