"""Backends that store one file per key, and replace it atomically."""

import ctypes
import os
import subprocess
from functools import partial
from pathlib import Path

LIBC = ctypes.CDLL(None, use_errno=True)
AT_FDCWD = -100
AT_SYMLINK_FOLLOW = 0x400
RENAME_EXCHANGE = 2


def call_libc(name, *arguments):
    if getattr(LIBC, name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), name)


def fsync_path(path):
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


class Rename:
    """Writes a temporary file in the `staging` directory, renames it, and syncs the destination directory."""

    def __init__(self, durable, staging="kv", always_sync_data=False):
        self.sync_data = durable or always_sync_data
        self.sync_directory = durable
        self.staging = staging
        os.makedirs("kv", exist_ok=True)
        os.makedirs("tmp", exist_ok=True)
        if durable:
            fsync_path(".")
            fsync_path("kv")
        # Losing this unsynced file must not be mistaken for evidence that stored data was at risk.
        self.request_log = open("server.log", "a", buffering=1)

    def get(self, key):
        try:
            return Path("kv", key).read_bytes() or None
        except FileNotFoundError:
            return None

    def put(self, key, value):
        print("put", key, file=self.request_log)
        temporary = Path(self.staging, os.urandom(6).hex())
        self.stage(temporary, value)
        self.publish(temporary, Path("kv", key))
        if self.sync_directory:
            fsync_path("kv")

    def stage(self, path, value):
        with open(path, "wb", buffering=0) as file:
            file.write(value)
            if self.sync_data:
                os.fsync(file)

    def publish(self, temporary, path):
        os.rename(temporary, path)


class SynchronousDirectory(Rename):
    """Relies on the directory's `D` attribute instead of fsync."""

    def __init__(self, durable):
        super().__init__(durable)
        subprocess.run(["chattr", "+D", "kv"], check=True)
        self.sync_directory = False


class AnonymousFile(Rename):
    """Writes to an O_TMPFILE file, and links it into the directory afterwards."""

    def stage(self, path, value):
        descriptor = os.open("kv", os.O_TMPFILE | os.O_RDWR)
        os.write(descriptor, value)
        if self.sync_data:
            os.fsync(descriptor)
        call_libc("linkat", AT_FDCWD, b"/proc/self/fd/%d" % descriptor, AT_FDCWD, bytes(path), AT_SYMLINK_FOLLOW)
        os.close(descriptor)


class Symlink(Rename):
    """Stores each key as a symbolic link to its current value."""

    def stage(self, path, value):
        super().stage(Path("tmp", path.name), value)
        fsync_path("tmp")
        path.symlink_to(Path("../tmp", path.name))


class Exchange(Rename):
    """Stores each key as a directory, and swaps directories with RENAME_EXCHANGE."""

    def get(self, key):
        return super().get(f"{key}/value")

    def stage(self, path, value):
        path.mkdir()
        super().stage(path / "value", value)
        fsync_path(path)

    def publish(self, temporary, path):
        if path.exists():
            call_libc("renameat2", AT_FDCWD, bytes(temporary), AT_FDCWD, bytes(path), RENAME_EXCHANGE)
        else:
            os.rename(temporary, path)


BACKENDS = {
    "rename": Rename,
    "nodirsync": partial(Rename, always_sync_data=True),
    "maildir": partial(Rename, staging="tmp"),
    "tmp-outside": partial(Rename, staging=".."),
    "dirsync-flag": SynchronousDirectory,
    "tmpfile": AnonymousFile,
    "symlink": Symlink,
    "exchange": Exchange,
}
