//! Unsynced data that is not simply written to a file of the data is lost too, or else its file is named.

use std::fs;

use ordalia_supervisor::SyscallFault;
use ordalia_tiers::needs;
use rustix::fs::IFlags;

use crate::machine::{ALL_LOSSES, Machine};

/// The contents of the file `f` after a script and a power loss.
fn after_power_loss(script: &str) -> String {
    let machine = Machine::new();
    machine.python(script);
    assert_eq!(machine.lose_everything().unfollowed, [].into());
    machine.read("f")
}

#[needs("python3")]
#[test]
fn a_large_sparse_mapping_loses_only_its_unsynced_stores() {
    let machine = Machine::new();
    machine.python(
        "f = open('f', O_CREAT | O_RDWR); ftruncate(f, 1 << 30); m = mmap.mmap(f, 0)
m[:4] = b'kept'; m.flush(); m[:4] = b'lost'; m[-4:] = b'lost'",
    );
    assert_eq!(machine.lose_everything().bytes, 7);
    let found =
        machine.python("f = open('f', O_RDONLY); print(pread(f, 4, 0), any(pread(f, 4, (1 << 30) - 4)))");
    assert_eq!(found.trim(), "b'kept' False");
}

#[needs("python3")]
#[test]
fn a_mapped_file_that_is_too_large_to_copy_is_named() {
    let machine = Machine::new();
    machine.python("f = open('f', O_CREAT | O_RDWR); write(f, b'x' * (65 << 20)); m = mmap.mmap(f, 0)");
    assert!(machine.lose_everything().unfollowed["f"].contains("larger than 64 MiB"));
}

#[needs("python3")]
#[test]
fn a_mapping_that_becomes_writable_later_loses_its_stores() {
    let script = "f = open('f', O_CREAT | O_RDWR); write(f, b'old'); fsync(f)
c = ctypes.CDLL(None); c.mmap.restype = ctypes.c_void_p
address = ctypes.c_void_p(c.mmap(None, 3, mmap.PROT_READ, mmap.MAP_SHARED, f, ctypes.c_long(0)))
assert c.mprotect(address, 3, mmap.PROT_READ | mmap.PROT_WRITE) == 0
ctypes.memmove(address, b'new', 3)";
    assert_eq!(after_power_loss(script), "old");
}

#[needs("python3")]
#[test]
fn a_file_that_is_moved_into_the_data_loses_what_was_not_synced_outside() {
    let script = "f = open('../f', O_CREAT | O_WRONLY); write(f, b'kept'); fsync(f); write(f, b' and lost')
rename('../f', 'f')";
    assert_eq!(after_power_loss(script), "kept");
}

#[needs("python3")]
#[test]
fn an_unsynced_file_that_also_has_a_name_outside_is_named() {
    let machine = Machine::new();
    machine.python("write(open('../f', O_CREAT | O_WRONLY), b'x'); link('../f', 'f')");
    assert!(machine.lose_everything().unfollowed["f"].contains("a hard link outside"));
}

#[needs("python3")]
#[test]
fn a_write_that_syncs_does_not_save_earlier_writes_to_other_pages() {
    let script = "f = open('f', O_CREAT | O_WRONLY); pwrite(f, b'lost', 1 << 16)
pwrite(open('f', O_WRONLY | O_DSYNC), b'header', 0)";
    assert_eq!(after_power_loss(script), "header");
}

#[needs("python3")]
#[test]
fn the_sync_of_a_mapped_page_does_not_save_writes_to_other_pages() {
    let script = "f = open('f', O_CREAT | O_RDWR); ftruncate(f, 1 << 17); m = mmap.mmap(f, 0)
pwrite(f, b'lost', 1 << 16); m[:6] = b'header'; m.flush(0, 6)";
    assert_eq!(after_power_loss(script), "header");
}

#[needs("python3")]
#[test]
fn no_loss_cuts_off_a_write_that_syncs_behind_an_unsynced_one() {
    for loss in ALL_LOSSES {
        let machine = Machine::new();
        machine.python(
            "write(open('f', O_CREAT | O_WRONLY), b'x' * (1 << 17))
write(open('f', O_WRONLY | O_APPEND | O_DSYNC), b'kept')",
        );
        machine.supervisor.lose_power(loss, false, 0).unwrap();
        assert_eq!(&fs::read(machine.path("f")).unwrap()[1 << 17..], b"kept", "{loss:?}");
    }
}

#[needs("python3")]
#[test]
fn a_file_that_the_kernel_syncs_loses_nothing() {
    let machine = Machine::new();
    fs::write(machine.path("f"), "old").unwrap();
    let has_attribute = machine.set_attribute("f", IFlags::SYNC);
    machine.python("write(open('f', O_WRONLY), b'new')");
    machine.lose_everything();
    assert_eq!(machine.read("f"), if has_attribute { "new" } else { "old" });
}

#[needs("python3")]
#[test]
fn a_file_outside_of_the_data_has_a_good_disk_although_it_is_followed() {
    let machine = Machine::new();
    machine.supervisor.begin(0, SyscallFault::FailingSyncs);
    machine.python("f = open('../f', O_CREAT | O_RDWR); write(f, b'x'); mmap.mmap(f, 0).flush()");
    assert_eq!(machine.supervisor.end(0).unwrap().calls, 0);
}
