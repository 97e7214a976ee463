"""Prints all kinds of things that differ between two ordinary runs."""

import os
import random
import socket
import tempfile
import threading
import time

order = []


def work(name):
    for _ in range(20):
        os.stat("/")
        order.append(name)


threads = [threading.Thread(target=work, args=[name]) for name in "abc"]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print("".join(order), random.random(), hash("text"), id(order), time.time(), time.process_time(), os.getpid())
with tempfile.NamedTemporaryFile() as file, socket.create_server(("127.0.0.1", 0)) as server:
    print(file.name, os.stat(file.name), os.fstat(server.fileno()), server.getsockname())
print(os.pread(os.open("/dev/urandom", os.O_RDONLY), 8, 0))
for name in ("self/root/proc/uptime", "self/stat", "self/status", "meminfo", "sys/kernel/random/uuid"):
    with open(f"/proc/{name}") as file:
        print(file.read())
