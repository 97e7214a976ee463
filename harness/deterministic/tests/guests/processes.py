"""The birth and the death of processes and threads."""

import ctypes
import mmap
import os
import signal
import subprocess
import sys
import threading
import time

from probe import *


def state(pid):
    with open(f"/proc/{pid}/stat") as stat:
        return stat.read().rsplit(") ", 1)[1][0]


def wait_for_state(pid, wanted):
    while state(pid) != wanted:
        time.sleep(0.001)
    return wanted


def exec_from_thread():
    soon(lambda: os.execv("/bin/sh", ["sh", "-c", "exit 5"]))
    time.sleep(600)


def outlive_main_thread():
    soon(lambda: os._exit(6))
    raw.exit(0)


def crash_with_threads():
    threading.Thread(target=time.sleep, args=[600]).start()
    signal.raise_signal(signal.SIGTERM)


show("no child", attempt(os.wait))
show("a shell", subprocess.run("echo a | tr a b; exit 3", shell=True, capture_output=True))
show("posix_spawn", os.waitpid(os.posix_spawn("/bin/sh", ["sh", "-c", "exit 4"], {}), 0)[1])
for function in (exec_from_thread, outlive_main_thread, crash_with_threads):
    show(function.__name__, os.waitpid(in_child(function), 0)[1])

child = in_child(lambda: time.sleep(600))
show("still running", os.waitpid(child, os.WNOHANG), os.waitid(os.P_PID, child, os.WEXITED | os.WNOHANG))
os.kill(child, signal.SIGSTOP)
show("paused", wait_for_state(child, "T"))
os.kill(child, signal.SIGCONT)
show("continued", wait_for_state(child, "S"))
os.kill(child, signal.SIGKILL)
show("killed", os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT).si_status, state(child), os.waitpid(child, 0)[1])

group = subprocess.Popen("sleep 600 & echo; sleep 600", shell=True, stdout=subprocess.PIPE, start_new_session=True)
group.stdout.readline()
os.killpg(group.pid, signal.SIGKILL)
show("a group is killed", group.stdout.read(), group.wait())


def status_after(start, end):
    pid = start()
    if pid == 0:
        end()
    return written(1, lambda status: raw.wait4(pid, status, 0, filled(144)))


shell = pointing(filled(b"sh\0"), filled(b"-c\0"), filled(b"exit 9\0"), 0)
programs = os.open("/bin", os.O_RDONLY)
show("fork and exit", status_after(raw.fork, lambda: raw.exit(7)))
show("clone and exit_group", status_after(lambda: raw.clone(signal.SIGCHLD), lambda: raw.exit_group(256 + 8)))
show("execve", status_after(raw.fork, lambda: raw.execve(b"/bin/sh", shell)))
show("execveat", status_after(raw.fork, lambda: raw.execveat(programs, b"sh", shell)))
show("no program", raw.execve(b"/missing/file", shell), raw.execve(b"/", shell), raw.execveat(CLOSED, b"sh", shell))
show("unmapped", raw.execve(UNMAPPED, shell), raw.execve(b"/bin/sh", UNMAPPED))
CLONE_THREAD = 0x10000
show("a thread without shared handlers", raw.clone(CLONE_THREAD))


def machine_call(call):
    """The instructions `mov eax, NUMBER` and `syscall`."""
    return b"\xb8" + call.number.to_bytes(4, "little") + b"\x0f\x05"


# The child of vfork shares the stack, so it must not return into Python. It exits with the argument of the function.
RETURN_UNLESS_ZERO = b"\x85\xc0\x74\x01\xc3"
code = os.memfd_create("code")
os.write(code, machine_call(raw.vfork) + RETURN_UNLESS_ZERO + machine_call(raw.exit))
as_code = (mmap.PROT_READ | mmap.PROT_EXEC, mmap.MAP_PRIVATE)
vfork_and_exit = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_int)(raw.mmap(0, 4096, *as_code, code))
show("vfork in mapped code", os.waitpid(vfork_and_exit(3), 0)[1])
show("bad mappings", raw.mmap(0, 4096, *as_code, CLOSED), raw.mmap(0, 0, *as_code, code), raw.mmap(0, -1, *as_code, code))

child = in_child(lambda: 2)
show("not a child", raw.wait4(NO_PROCESS), raw.waitid(os.P_PID, NO_PROCESS, 0, os.WEXITED))
show("bad options", raw.wait4(child, 0, UNKNOWN_FLAG), raw.waitid(os.P_PID, child, 0, 0), raw.waitid(UNKNOWN, 0, 0, os.WEXITED))
for info, usage in [(0, 0), (UNMAPPED, 0), (0, UNMAPPED)]:
    show("the results of waitid", raw.waitid(os.P_PID, child, info, os.WEXITED | os.WNOWAIT, usage))
show("an unmapped status", raw.wait4(child, UNMAPPED), raw.wait4(child))
