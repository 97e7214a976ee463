"""The locks, times and identities of files."""

import fcntl
import os
import struct
import tempfile
import time

from probe import *

directory = tempfile.TemporaryDirectory()
path = os.path.join(directory.name, "file")
reader, writer = os.pipe()

for lock in (fcntl.flock, fcntl.lockf):

    def contend():
        with open(path, "w") as own:
            os.write(writer, attempt(lock, own, fcntl.LOCK_EX | fcntl.LOCK_NB).encode())
            lock(own, fcntl.LOCK_EX)

    with open(path, "w") as held:
        lock(held, fcntl.LOCK_EX)
        child = in_child(contend)
        show(f"{lock.__name__} is held", os.read(reader, 20))
        time.sleep(0.02)
        show("the other process waits", os.waitpid(child, os.WNOHANG))
        lock(held, fcntl.LOCK_UN)
    show("and gets the lock", os.waitpid(child, 0)[1])

with open(path, "wb", buffering=0) as file:
    file.write(b"x")
    written = time.time_ns()
    time.sleep(0.1)
    first = os.stat(path)
    show("the time of the write", written - 60 * 10**9 < first.st_mtime_ns <= written)
    time.sleep(0.02)
    show("it stays", os.fstat(file.fileno()).st_mtime_ns == first.st_mtime_ns == os.lstat(path).st_mtime_ns)
    os.pwrite(file.fileno(), b"y", 0)
    show("it advances", os.stat(path).st_mtime_ns > first.st_mtime_ns, os.path.samestat(first, os.fstat(file.fileno())))
    show("syncs", os.fsync(file), os.fdatasync(file), attempt(os.fsync, reader))

with open(path, "a") as file:
    file.write("z")
for name, change in {"touch": lambda: os.utime(path), "mkdir": lambda: os.mkdir(path + "d")}.items():
    time.sleep(0.2)
    before = time.time_ns()
    change()
    after = time.time_ns()
    time.sleep(0.2)
    # The kernel's clock for files is coarse.
    show(f"the time of {name}", before - 10**8 <= os.stat(path if name == "touch" else path + "d").st_mtime_ns <= after)

os.utime(path, (1000, 2000))
show("given times", os.stat(path).st_atime, os.stat(path).st_mtime)
before = os.stat(directory.name).st_mtime_ns
time.sleep(0.02)
os.rename(path, path + "2")
show("the time of a directory", os.stat(directory.name).st_mtime_ns > before, attempt(os.stat, path))
show("pipes", os.fstat(reader).st_ino == os.fstat(writer).st_ino != os.fstat(os.pipe()[0]).st_ino)

# In a directory with the sticky bit, only the owner of a device may open it with O_CREAT, as a shell does.
show("devices", os.stat("/dev").st_mode & 0o1000, os.write(os.open("/dev/null", os.O_WRONLY | os.O_CREAT), b"x"))


def whole_file(kind):
    """A `struct flock`."""
    return filled(struct.pack("h30x", kind))


holder, contender = open(path, "w"), open(path, "w")
exclusive = whole_file(fcntl.F_WRLCK)
show("free locks", raw.flock(holder, fcntl.LOCK_EX), raw.fcntl(holder, fcntl.F_OFD_SETLKW, exclusive))
show("errors of flock", raw.flock(CLOSED, fcntl.LOCK_EX), raw.flock(holder, 0))
for command in (fcntl.F_SETLKW, fcntl.F_OFD_SETLKW):
    show("errors of fcntl", raw.fcntl(CLOSED, command, exclusive), raw.fcntl(holder, command, UNMAPPED))
    show("an unknown lock", raw.fcntl(holder, command, whole_file(UNKNOWN)))
with interruptions():
    show("interrupted", raw.flock(contender, fcntl.LOCK_SH), raw.fcntl(contender, fcntl.F_OFD_SETLKW, exclusive))
with interruptions(restart=True):
    soon(holder.close)
    show("restarted", raw.fcntl(contender, fcntl.F_OFD_SETLKW, exclusive), raw.flock(contender, fcntl.LOCK_SH))

in_memory = os.memfd_create("file")
for call in (raw.fsync, raw.fdatasync, raw.syncfs):
    show(call.name, call(in_memory), call(reader), call(CLOSED), call(os.open(".", os.O_PATH)))
