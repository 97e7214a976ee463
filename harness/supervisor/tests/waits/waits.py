"""Waits for the given milliseconds in each way that the standard library offers, and prints how long each took."""

import asyncio
import contextlib
import math
import queue
import select
import signal
import socket
import subprocess
import sys
import threading
import time

SPAN = int(sys.argv[1]) / 1000


def measure(name, wait):
    start = time.monotonic()
    with contextlib.suppress(TimeoutError, queue.Empty):
        wait()
    print(name, math.ceil((time.monotonic() - start) * 1000), flush=True)


end, peer = socket.socketpair()
end.settimeout(SPAN)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
print("ready", flush=True)
measure("sleep", lambda: time.sleep(SPAN))
measure("Event", lambda: threading.Event().wait(SPAN))
measure("Queue", lambda: queue.Queue().get(timeout=SPAN))
measure("select", lambda: select.select([end], [], [], SPAN))
measure("recv", lambda: end.recv(1))
measure("asyncio", lambda: asyncio.run(asyncio.sleep(SPAN)))
measure("setitimer", lambda: (signal.setitimer(signal.ITIMER_REAL, SPAN), signal.sigwait([signal.SIGALRM])))
measure("child", lambda: subprocess.run(["sleep", str(SPAN)], check=True))
