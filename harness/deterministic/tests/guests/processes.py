"""The birth and the death of processes and threads."""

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
