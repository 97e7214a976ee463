"""Backends that append one sector per write to a log. Sector 0 is reserved for a header."""

import ctypes
import mmap
import os
import subprocess
from functools import partial

from files import call_libc, fsync_path

SECTOR = 512
# SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER
WRITE_AND_WAIT = 7


class Log:
    """Writes with pwritev, and then calls `sync` on the descriptor. Subclasses override individual steps."""

    def __init__(self, durable, sync=os.fdatasync, flags=0, size=0):
        self.durable = durable
        self.sync = sync
        self.flags = flags
        self.descriptor = os.open("log", os.O_RDWR | os.O_CREAT)
        self.prepare(size)
        if durable:
            os.fsync(self.descriptor)
            fsync_path(".")

        # Recover up to the first incomplete record.
        self.values = {}
        self.offset = SECTOR
        while len(fields := os.pread(self.descriptor, SECTOR, self.offset).split()) == 2:
            self.values[fields[0].decode()] = fields[1]
            self.offset += SECTOR

    def prepare(self, size):
        if size:
            os.posix_fallocate(self.descriptor, 0, size)

    def get(self, key):
        return self.values.get(key)

    def put(self, key, value):
        self.write((key.encode() + b" " + value).ljust(SECTOR))
        if self.durable and self.sync:
            self.sync(self.descriptor)
        self.values[key] = value
        self.offset += SECTOR

    def write(self, record):
        os.pwritev(self.descriptor, [record[:9], record[9:]], self.offset, self.flags)


class Mapped(Log):
    """Writes through a shared mapping, which doubles in size when it is full."""

    def prepare(self, size):
        os.ftruncate(self.descriptor, max(size, os.fstat(self.descriptor).st_size))
        self.mapping = mmap.mmap(self.descriptor, 0)

    def write(self, record):
        if self.offset >= len(self.mapping):
            self.mapping.resize(2 * self.offset)
        self.mapping[self.offset : self.offset + SECTOR] = record
        if self.durable:
            self.mapping.flush(self.offset - self.offset % mmap.PAGESIZE, mmap.PAGESIZE)


class Direct(Log):
    """Writes with O_DIRECT, which bypasses the page cache but not the disk's own cache."""

    def prepare(self, size):
        self.direct = os.open("log", os.O_RDWR | os.O_DIRECT | self.flags)
        self.aligned = mmap.mmap(-1, SECTOR)

    def write(self, record):
        self.aligned[:] = record
        os.pwrite(self.direct, self.aligned, self.offset)


class SynchronousFile(Log):
    """Relies on the file's `S` attribute instead of fsync."""

    def prepare(self, size):
        subprocess.run(["chattr", "+S", "log"], check=True)


class CopyRange(Log):
    def write(self, record):
        with open("staging", "w+b", buffering=0) as staging:
            staging.write(record)
            os.copy_file_range(staging.fileno(), self.descriptor, SECTOR, 0, self.offset)


class Splice(Log):
    def prepare(self, size):
        self.reader, self.writer = os.pipe()

    def write(self, record):
        os.write(self.writer, record)
        os.splice(self.reader, self.descriptor, SECTOR, offset_dst=self.offset)


class SyncedHeader(Log):
    """Also updates the header with O_DSYNC, which does not make the record durable."""

    def prepare(self, size):
        self.header = os.open("log", os.O_RDWR | os.O_DSYNC)

    def write(self, record):
        super().write(record)
        os.pwrite(self.header, self.offset.to_bytes(8, "little"), 0)


class SyncedRange(Log):
    """Also calls sync_file_range, which does not make the record durable."""

    def write(self, record):
        super().write(record)
        call_libc("sync_file_range", self.descriptor, ctypes.c_long(self.offset), ctypes.c_long(SECTOR), WRITE_AND_WAIT)


class SyncedDirectory(Log):
    """Also syncs the directory, which does not make the record durable."""

    def write(self, record):
        super().write(record)
        fsync_path(".")


def fsync_duplicate(descriptor):
    duplicate = os.dup(descriptor)
    os.fsync(duplicate)
    os.close(duplicate)


def fsync_in_child(descriptor):
    child = os.fork()
    if child == 0:
        os.fsync(descriptor)
        os._exit(0)
    if os.waitpid(child, 0)[1] != 0:
        raise OSError("the child process could not sync the log")


BACKENDS = {
    "plain": Log,
    "fallocate": partial(Log, size=4 << 20),
    "rwf-dsync": partial(Log, sync=None, flags=os.RWF_DSYNC),
    "dup": partial(Log, sync=fsync_duplicate),
    "reopen": partial(Log, sync=lambda _: fsync_path("log")),
    "child": partial(Log, sync=fsync_in_child),
    "mmap": partial(Mapped, sync=None, size=1 << 20),
    "mmap-grow": partial(Mapped, sync=None, size=mmap.PAGESIZE),
    "mmap-17m": partial(Mapped, sync=None, size=17 << 20),
    "direct": Direct,
    "direct-dsync": partial(Direct, sync=None, flags=os.O_DSYNC),
    "sync-flag": partial(SynchronousFile, sync=None),
    "copy-range": CopyRange,
    "splice": Splice,
    "dsync-header": SyncedHeader,
    "range": SyncedRange,
    "wrong-fd": SyncedDirectory,
}
