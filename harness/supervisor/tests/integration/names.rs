//! Creations, renames and removals are durable only after a sync of their directory.

use std::fs;

use ordalia_supervisor::DataLossMode;
use ordalia_tiers::needs;
use rustix::fs::IFlags;

use crate::machine::Machine;

const PRELUDE: &str =
    "def put(name, text): f = open(name, O_CREAT | O_WRONLY); write(f, text.encode()); fsync(f)
def flush(name): fsync(open(name, O_RDONLY))
";

/// What a script leaves after a power loss. Before it, `a` and `d/b` are durable, and contain their names.
const CASES: [(&str, &str); 27] = [
    ("put('new', 'x')", "a=a d/b=b"),
    ("put('new', 'x'); flush('.')", "a=a d/b=b new=x"),
    ("put('new', 'x'); sync()", "a=a d/b=b new=x"),
    ("put('tmp', 'x'); rename('tmp', 'a')", "a=a d/b=b"),
    ("put('tmp', 'x'); flush('.'); rename('tmp', 'a')", "a=a d/b=b tmp=x"),
    ("put('tmp', 'x'); rename('tmp', 'a'); flush('.')", "a=x d/b=b"),
    ("rename('a', 'a.1'); put('a', 'x')", "a=a d/b=b"),
    ("link('a', 'c'); unlink('a')", "a=a d/b=b"),
    ("link('a', 'c')", "a=a d/b=b"),
    ("unlink('a')", "a=a d/b=b"),
    ("unlink('a'); flush('.')", "d/b=b"),
    ("rename('a', 'd/a'); unlink('d/a'); flush('d')", "d/b=b"),
    ("unlink('d/b'); rmdir('d')", "a=a d/b=b"),
    ("unlink('d/b'); flush('d'); rmdir('d')", "a=a"),
    ("unlink('d/b'); rmdir('d'); flush('.')", "a=a"),
    ("put('../x', 'x'); rename('../x', 'x')", "a=a d/b=b"),
    ("mkdir('../e'); put('../e/f', 'x'); flush('../e'); rename('../e', 'e'); flush('.')", "a=a d/b=b e/f=x"),
    ("mkdir('../e'); put('../e/f', 'x'); sync(); rename('../e', 'e'); flush('.')", "a=a d/b=b e/f=x"),
    ("rename('a', 'd/a'); flush('d')", "d/a=a d/b=b"),
    ("rename('a', 'd/a'); flush('.')", "d/a=a d/b=b"),
    ("mkdir('e'); put('e/f', 'x'); rename('a', 'e/a'); flush('e')", "a=a d/b=b"),
    ("mkdir('e'); rename('a', 'e/a'); put('e/f', 'x'); flush('e'); flush('.')", "d/b=b e/a=a e/f=x"),
    ("rename('d', 'e'); put('e/c', 'x'); flush('e')", "a=a d/b=b d/c=x"),
    ("mkdir('e'); put('e/b', 'x'); flush('e'); rename('d', 'old'); rename('e', 'd')", "a=a d/b=x old/b=b"),
    ("mkdir('e'); put('e/f', 'x'); flush('e'); rename('d/b', 'e/b'); flush('d')", "a=a e/b=b e/f=x"),
    ("rename('d/b', 'd/c'); rename('a', 'd/b'); put('a', 'x')", "a=a d/c=b"),
    ("rename('a', 't'); rename('d/b', 'a'); rename('t', 'd/b')", "a=b d/b=a"),
];

#[needs("python3")]
#[test]
fn a_file_keeps_a_durable_name_or_the_one_that_it_has() {
    for (script, expected) in CASES {
        let machine = Machine::new();
        fs::create_dir(machine.path("d")).unwrap();
        for (name, text) in &[("a", "a"), ("d/b", "b")] {
            fs::write(machine.path(name), text).unwrap();
        }
        machine.supervisor.declare_durable();
        machine.python(&format!("{PRELUDE}{script}"));
        machine.supervisor.lose_power(DataLossMode::Everything, true, 0).unwrap();
        let files = machine.run(&["find", ".", "-type", "f", "-printf", "%P\\n"]);
        let mut found = Vec::from_iter(files.lines().map(|name| format!("{name}={}", machine.read(name))));
        found.sort();
        assert_eq!(found.join(" "), expected, "{script}");
    }
}

#[needs("python3")]
#[test]
fn names_stay_unless_the_fault_asks_for_them() {
    let machine = Machine::new();
    machine.python(&format!("{PRELUDE}put('new', 'x')"));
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
    machine.python(&format!("{PRELUDE}put('new', 'x')"));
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
