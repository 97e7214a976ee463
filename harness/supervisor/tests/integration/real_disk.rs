//! Runs a script without a supervisor on a real ext4, to compare the model with the kernel.
//!
//! The file system is on a loop device. A copy of its image holds what a power loss would leave.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::machine::{IMPORTS, PYTHON};

const SESSION: &str = r#"set -e
mkdir memory disk
mount -t tmpfs -o size=40m tmpfs memory
mkfs.ext4 -q -b 4096 -O "$1" -d before memory/image 16M >&2
fallocate -l 16M memory/image
mount -o loop memory/image disk
(export MEMORY="$PWD/memory"; cd disk/data; "$2" -ISc "$3")
cp memory/image memory/copy
umount disk
e2fsck -fy memory/copy >&2 || [ $? = 1 ]
mount -o loop,ro memory/copy disk
cp -r disk/data after"#;

/// Defines `broken(f)`, a context in which the disk cannot write the first block of a file. That block becomes a hole in the
/// image, and the memory that holds the image is filled.
pub const BROKEN_BLOCK: &str = "import contextlib, fcntl
@contextlib.contextmanager
def broken(f):
    memory, FIBMAP = environ['MEMORY'], 1
    offset = 4096 * int.from_bytes(fcntl.ioctl(f, FIBMAP, bytes(4)), sys.byteorder)
    image, filler = open(memory + '/image', O_RDWR), open(memory + '/filler', O_CREAT | O_WRONLY)
    block = pread(image, 4096, offset)
    assert ctypes.CDLL(None).fallocate(image, 3, ctypes.c_long(offset), ctypes.c_long(4096)) == 0
    with contextlib.suppress(OSError):
        while write(filler, bytes(1 << 20)): pass
    yield
    ftruncate(filler, 0); pwrite(image, block, offset)
";

#[derive(Clone, Copy)]
pub enum Journal {
    Present,
    Absent,
}

pub struct Outcome {
    pub output: String,
    top: TempDir,
}

impl Outcome {
    pub fn data_after_power_loss(&self) -> PathBuf {
        self.top.path().join("after")
    }
}

/// Runs a script in a directory whose durable contents `prepare` has created.
#[track_caller]
pub fn run(journal: Journal, prepare: impl FnOnce(&Path), script: &str) -> Outcome {
    let top = tempfile::tempdir().unwrap();
    let data = top.path().join("before/data");
    fs::create_dir_all(&data).unwrap();
    prepare(&data);
    let feature = match journal {
        Journal::Present => "has_journal",
        Journal::Absent => "^has_journal",
    };
    let output = Command::new("unshare")
        .args(["--mount", "sh", "-c", SESSION, "sh", feature, &PYTHON, &format!("{IMPORTS}{script}")])
        .current_dir(&top)
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    Outcome { output: String::from_utf8(output.stdout).unwrap(), top }
}
