//! Creations, renames and removals are durable after a sync of their directory. A sync of a file saves only a new name.

use std::fs;
use std::path::Path;
use std::process::Command;

use ordalia_supervisor::DataLossMode;
use ordalia_tiers::{needs, nightly};
use rustix::fs::IFlags;

use crate::machine::Machine;
use crate::real_disk::{self, Journal};

const PRELUDE: &str =
    "def put(name, text): f = open(name, O_CREAT | O_WRONLY); write(f, text.encode()); fsync(f)
def flush(name): fsync(open(name, O_RDONLY))
def create(name, flags=0): f = open(name, O_CREAT | O_RDWR | flags); write(f, b'x'); return f
";

/// What a script leaves after a power loss. Before it, `a` and `d/b` are durable, and contain their names.
const CASES: &[(&str, &str)] = &[
    ("create('new')", "a=a d/b=b"),
    ("put('new', 'x')", "a=a d/b=b new=x"),
    ("fdatasync(create('new'))", "a=a d/b=b new=x"),
    ("create('new', O_DSYNC)", "a=a d/b=b new=x"),
    ("mmap.mmap(create('new'), 1).flush()", "a=a d/b=b new=x"),
    ("makedirs('e/f'); put('e/f/new', 'x')", "a=a d/b=b e/f/new=x"),
    ("put('new', 'x'); unlink('new')", "a=a d/b=b new=x"),
    ("create('new'); flush('.')", "a=a d/b=b new="),
    ("create('new'); sync()", "a=a d/b=b new=x"),
    ("put('tmp', 'x'); rename('tmp', 'a')", "a=a d/b=b tmp=x"),
    ("put('tmp', 'x'); rename('tmp', 'a'); flush('a')", "a=a d/b=b tmp=x"),
    ("put('tmp', 'x'); rename('tmp', 'new')", "a=a d/b=b tmp=x"),
    ("put('tmp', 'x'); rename('tmp', 'new'); flush('new')", "a=a d/b=b new=x"),
    ("create('tmp'); rename('tmp', 'a'); flush('a')", "a=x d/b=b"),
    ("for text in 'xyz': put('tmp', text); rename('tmp', 'a')", "a=y d/b=b tmp=z"),
    ("put('tmp', 'x'); flush('.'); rename('tmp', 'a')", "a=a d/b=b tmp=x"),
    ("put('tmp', 'x'); rename('tmp', 'a'); flush('.')", "a=x d/b=b"),
    ("put('tmp', 'x'); rename('tmp', 'd/c'); flush('d'); rename('d/c', 'd/e')", "a=a d/b=b d/c=x"),
    ("put('d/t', 'x'); rename('d/t', 'c'); flush('.'); rename('c', 'e')", "a=a c=x d/b=b"),
    ("rename('a', 'a.1'); create('a')", "a=a d/b=b"),
    ("rename('a', 'a.1'); put('a', 'x')", "a.1=a a=x d/b=b"),
    ("unlink('a'); put('a', 'x')", "a=x d/b=b"),
    ("link('a', 'c'); unlink('a')", "a=a d/b=b"),
    ("link('a', 'c')", "a=a d/b=b"),
    ("link('a', 'c'); flush('c')", "a=a c=a d/b=b"),
    ("unlink('a')", "a=a d/b=b"),
    ("unlink('a'); flush('.')", "d/b=b"),
    ("rename('a', 'd/a'); unlink('d/a'); flush('d')", "d/b=b"),
    ("unlink('d/b'); rmdir('d')", "a=a d/b=b"),
    ("unlink('d/b'); flush('d'); rmdir('d')", "a=a"),
    ("unlink('d/b'); rmdir('d'); flush('.')", "a=a"),
    ("put('../x', 'x'); rename('../x', 'x')", "a=a d/b=b"),
    ("mkdir('../e'); put('../e/f', 'x'); rename('../e', 'e'); flush('.')", "a=a d/b=b e/f=x"),
    ("mkdir('../e'); put('../e/f', 'x'); flush('../e'); rename('../e', 'e'); flush('.')", "a=a d/b=b e/f=x"),
    ("mkdir('../e'); put('../e/f', 'x'); sync(); rename('../e', 'e'); flush('.')", "a=a d/b=b e/f=x"),
    ("rename('a', 'd/a'); flush('d')", "d/a=a d/b=b"),
    ("rename('a', 'd/a'); flush('.')", "d/a=a d/b=b"),
    ("mkdir('e'); put('e/f', 'x'); rename('a', 'e/a'); flush('e')", "d/b=b e/a=a e/f=x"),
    ("mkdir('e'); put('e/f', 'x'); rename('e', 'g')", "a=a d/b=b e/f=x"),
    ("rename('d', 'e'); put('e/c', 'x')", "a=a d/b=b d/c=x"),
    ("rename('d', 'e'); put('e/c', 'x'); flush('e')", "a=a e/b=b e/c=x"),
    ("rename('d', 'old'); mkdir('d'); put('d/c', 'x')", "a=a d/c=x old/b=b"),
    ("mkdir('e'); put('e/b', 'x'); flush('e'); rename('d', 'old'); rename('e', 'd')", "a=a d/b=x old/b=b"),
    ("mkdir('e'); put('e/f', 'x'); flush('e'); rename('d/b', 'e/b'); flush('d')", "a=a e/b=b e/f=x"),
    ("rename('d/b', 'd/c'); rename('a', 'd/b'); create('a')", "a=a d/c=b"),
    ("rename('a', 't'); rename('d/b', 'a'); rename('t', 'd/b')", "a=b d/b=a"),
    ("ctypes.CDLL(None).rename(b'a', b'd'); flush('.')", "a=a d/b=b"),
];

fn prepare(data: &Path) {
    fs::create_dir(data.join("d")).unwrap();
    for (name, text) in [("a", "a"), ("d/b", "b")] {
        fs::write(data.join(name), text).unwrap();
    }
}

/// Each file with its contents, in order.
fn files(data: &Path) -> Vec<String> {
    let names =
        Command::new("find").arg(data).args(["-type", "f", "-printf", "%P\\n"]).output().unwrap().stdout;
    let describe = |name| format!("{name}={}", fs::read_to_string(data.join(name)).unwrap());
    let mut files = Vec::from_iter(str::from_utf8(&names).unwrap().lines().map(describe));
    files.sort();
    files
}

#[needs("python3")]
#[test]
fn a_file_keeps_a_durable_name_or_the_one_that_it_has() {
    for (script, expected) in CASES {
        let machine = Machine::new();
        prepare(&machine.path(""));
        machine.supervisor.declare_durable();
        machine.python(&format!("{PRELUDE}{script}"));
        machine.supervisor.lose_power(DataLossMode::Everything, true, 0).unwrap();
        assert_eq!(files(&machine.path("")).join(" "), *expected, "{script}");
    }
}

#[needs("python3 root mkfs.ext4")]
#[nightly]
#[test]
fn the_model_keeps_each_new_file_that_real_disks_keep() {
    // Only btrfs undoes the rename of a directory in which a new file was synced.
    for (script, expected) in
        CASES.iter().filter(|(script, _)| *script != "rename('d', 'e'); put('e/c', 'x')")
    {
        let [first, second] = [Journal::Present, Journal::Absent].map(|journal| {
            files(&real_disk::run(journal, prepare, &format!("{PRELUDE}{script}")).data_after_power_loss())
        });
        // The model may keep a later state instead.
        let machine = Machine::new();
        prepare(&machine.path(""));
        machine.python(&format!("{PRELUDE}{script}"));
        let has_kept_all = files(&machine.path("")).join(" ") == *expected;
        for file in first.iter().filter(|file| second.contains(file) && file.ends_with(['x', 'y', 'z'])) {
            let is_kept = expected.split(' ').any(|kept| kept == file);
            assert!(is_kept || has_kept_all, "{script}: {file} is not in {expected}");
        }
    }
}

#[needs("python3")]
#[test]
fn names_stay_unless_the_fault_asks_for_them() {
    let machine = Machine::new();
    machine.python(&format!("{PRELUDE}put('tmp', 'x'); rename('tmp', 'new')"));
    assert_eq!((machine.lose_everything().names, machine.read("new")), (0, "x".to_owned()));
}

#[needs("python3")]
#[test]
fn a_replaced_symbolic_link_comes_back() {
    let machine = Machine::new();
    machine.python(&format!(
        "{PRELUDE}symlink('old', 'link'); flush('.'); symlink('new', 'tmp'); rename('tmp', 'link')"
    ));
    machine.supervisor.lose_power(DataLossMode::Everything, true, 0).unwrap();
    assert_eq!(fs::read_link(machine.path("link")).unwrap().to_str(), Some("old"));
}

#[needs("python3")]
#[test]
fn a_directory_that_the_kernel_syncs_keeps_its_names() {
    let machine = Machine::new();
    let has_attribute = machine.set_attribute(".", IFlags::DIRSYNC);
    machine.python(&format!("{PRELUDE}put('tmp', 'x'); rename('tmp', 'new')"));
    machine.supervisor.lose_power(DataLossMode::Everything, true, 0).unwrap();
    assert_eq!(machine.read("new"), if has_attribute { "x" } else { "absent" });
}

#[needs("python3")]
#[test]
fn a_power_loss_names_the_changes_that_it_cannot_undo() {
    let map = "import mmap; f = open('a', O_RDWR); m = mmap.mmap(f, 1); ftruncate(f, 1)";
    for (script, expected) in [
        ("rmdir('d'); mkdir('d')".to_owned(), &["the replacement of the directory d"][..]),
        ("rmdir('d'); mkdir('d'); flush('.')".to_owned(), &[]),
        (map.to_owned(), &["the truncation of a"]),
        (format!("{map}; fsync(f)"), &[]),
    ] {
        let machine = Machine::new();
        fs::create_dir(machine.path("d")).unwrap();
        fs::write(machine.path("a"), "abc").unwrap();
        machine.supervisor.declare_durable();
        machine.python(&format!("{PRELUDE}{script}"));
        let lost = machine.supervisor.lose_power(DataLossMode::Everything, true, 0).unwrap();
        assert_eq!(lost.kept, expected, "{script}");
    }
}

#[needs("python3 namespaces")]
#[test]
fn a_rename_is_undone_for_a_node_in_another_mount_namespace() {
    let machine = Machine::new();
    let script = format!("from os import *\n{PRELUDE}put('old', 'x'); flush('.'); rename('old', 'new')");
    machine.run(&["unshare", "--map-root-user", "--mount", "python3", "-c", &script]);
    machine.supervisor.lose_power(DataLossMode::Everything, true, 0).unwrap();
    assert_eq!([machine.read("old"), machine.read("new")], ["x", "absent"]);
}
