"""The calls that open, change and describe files."""

import os
import stat
import tempfile
import time

from probe import *

AT_SYMLINK_NOFOLLOW, AT_REMOVEDIR, AT_EMPTY_PATH = 0x100, 0x200, 0x1000
RENAME_NOREPLACE = 1
CREATE = os.O_WRONLY | os.O_CREAT | os.O_EXCL

directory = tempfile.TemporaryDirectory()
os.chdir(directory.name)
here = os.open(".", os.O_RDONLY)
file = os.open("file", CREATE)
os.symlink("loop", "loop")
os.symlink("file", "link")
BAD_PATHS = [b"missing/name", b"file/name", b"loop/name", b"", b"x" * 5000, UNMAPPED]


def show_change(name, path, changed, change):
    """Shows the errors of a call, its effect, and whether `changed` gets the time of the call and not that of the next look."""
    show(f"errors of {name}", *map(change, BAD_PATHS))
    os.utime(changed, (0, 0))
    result = change(path)
    after = time.time_ns()
    is_stamped = after - 60 * 10**9 < os.stat(changed).st_mtime_ns <= after
    show(name, isinstance(result, int), is_stamped, sorted(os.listdir()), os.stat("file").st_size)


show_change("open", b"a", ".", lambda path: raw.open(path, CREATE, 0o600))
show_change("openat", b"b", ".", lambda path: raw.openat(here, path, CREATE, 0o600))
show_change("openat2", b"c", ".", lambda path: raw.openat2(here, path, words(CREATE, 0o600, 0), 24))
show_change("creat", b"d", ".", lambda path: raw.creat(path, 0o600))
show_change("rename", b"b", ".", lambda path: raw.rename(b"a", path))
show_change("renameat", b"c", ".", lambda path: raw.renameat(here, b"b", here, path))
show_change("renameat2", b"a", ".", lambda path: raw.renameat2(here, b"c", here, path))
show_change("unlink", b"a", ".", raw.unlink)
show_change("unlinkat", b"d", ".", lambda path: raw.unlinkat(here, path))
show_change("link", b"a", ".", lambda path: raw.link(b"file", path))
show_change("linkat", b"b", ".", lambda path: raw.linkat(here, b"file", here, path))
show_change("mkdir", b"c", ".", lambda path: raw.mkdir(path, 0o700))
show_change("mkdirat", b"d", ".", lambda path: raw.mkdirat(here, path, 0o700))
show_change("rmdir", b"c", ".", raw.rmdir)
show_change("truncate", b"file", "file", lambda path: raw.truncate(path, 5))
show_change("utime", b"file", "file", raw.utime)
show_change("utimes", b"file", "file", raw.utimes)
show_change("futimesat", b"file", "file", lambda path: raw.futimesat(here, path))
show_change("utimensat", b"file", "file", lambda path: raw.utimensat(here, path))

show("ftruncate", raw.ftruncate(file, 3), raw.ftruncate(file, -1), raw.ftruncate(here, 0), raw.ftruncate(CLOSED, 0))
show("taken names", raw.open(b"a", CREATE), raw.mkdir(b"d"), raw.renameat2(here, b"a", here, b"link", RENAME_NOREPLACE))
show("wrong types", raw.creat(b"d"), raw.open(b"a", os.O_DIRECTORY), raw.unlink(b"d"), raw.unlinkat(here, b"a", AT_REMOVEDIR))
show("bad directories", raw.openat(CLOSED, b"a"), raw.openat(file, b"a"), raw.mkdirat(CLOSED, b"e"))
show("bad requests of openat2", raw.openat2(here, b"a", UNMAPPED, 24), raw.openat2(here, b"a", words(0), 8))


def describe(call, target):
    fields = written(18, lambda result: call(target, result))
    if isinstance(fields, str):
        return fields
    device, inode, links, mode, _, _, size, *_ = fields
    return stat.S_IFMT(mode & 0xFFFF), links, size, (inode, device) == os.fstat(file)[1:3]


def stat_at(flags, start=here):
    return lambda path, result: raw.newfstatat(start, path, result, flags)


for name, call in {"stat": raw.stat, "lstat": raw.lstat, "newfstatat": stat_at(AT_SYMLINK_NOFOLLOW)}.items():
    show(name, describe(call, b"link"), call(b"file", UNMAPPED), *[describe(call, path) for path in BAD_PATHS])
show("fstat", describe(raw.fstat, file), describe(raw.fstat, CLOSED), raw.fstat(file, UNMAPPED))
show("flags of newfstatat", describe(stat_at(AT_EMPTY_PATH, file), b""), describe(stat_at(UNKNOWN_FLAG), b"file"))
show("times before 1970", raw.utimensat(file, 0, words(-5, 0, -7, 0)), os.stat(file).st_atime, os.stat(file).st_mtime)
