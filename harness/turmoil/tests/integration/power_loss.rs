//! A power loss keeps what was synced, and nothing else.

use std::io::{Result, Write};
use std::os::unix::fs::OpenOptionsExt;

use ordalia_sim::Rng;
use ordalia_turmoil::turmoil::fs::shim::std::fs;

use crate::machine::{after, write_synced};

#[track_caller]
fn assert_survivors(program: impl Future<Output = Result<()>> + 'static, expected: &[(&str, &str)]) {
    let mut machine = after(program);
    machine.lose_power();
    machine.assert_files(expected);
}

#[test]
fn a_new_file_survives_with_its_directories_if_it_is_synced() {
    let program = async {
        fs::create_dir_all("/data/a/b")?;
        fs::write("/data/a/b/unsynced", "lost")?;
        write_synced("/data/a/b/log", "kept").map(drop)
    };
    assert_survivors(program, &[("a/b/log", "kept")]);
}

#[test]
fn unsynced_writes_and_truncations_are_lost() {
    let program = async {
        write_synced("/data/appended", "kept")?.write_all(b" lost")?;
        write_synced("/data/truncated", "kept")?.set_len(1)
    };
    assert_survivors(program, &[("appended", "kept"), ("truncated", "kept")]);
}

#[test]
fn syncing_a_directory_does_not_sync_the_contents_of_its_files() {
    let program = async {
        write_synced("/data/log", "old")?;
        fs::write("/data/next", "new")?;
        fs::rename("/data/next", "/data/log")?;
        fs::File::open("/data")?.sync_all()
    };
    assert_survivors(program, &[("log", "")]);
}

#[test]
fn syncing_a_file_does_not_make_a_rename_or_removal_durable() {
    let program = async {
        write_synced("/data/log", "old")?;
        let removed = write_synced("/data/removed", "back")?;
        let next = write_synced("/data/next", "new")?;
        fs::rename("/data/next", "/data/log")?;
        fs::remove_file("/data/removed")?;
        next.sync_all()?;
        removed.sync_all()
    };
    assert_survivors(program, &[("log", "old"), ("next", "new"), ("removed", "back")]);
}

#[test]
fn syncing_a_directory_affects_no_other_directory() {
    let program = async {
        for directory in ["/data/a", "/data/b"] {
            fs::create_dir(directory)?;
            write_synced(&format!("{directory}/log"), "text")?;
            fs::remove_file(format!("{directory}/log"))?;
        }
        fs::sync_dir("/data/a")
    };
    assert_survivors(program, &[("b/log", "text")]);
}

#[test]
fn a_new_file_does_not_destroy_the_file_that_had_its_name() {
    let program = async {
        write_synced("/data/log", "old")?;
        fs::rename("/data/log", "/data/log.1")?;
        write_synced("/data/log", "new").map(drop)
    };
    assert_survivors(program, &[("log", "new"), ("log.1", "old")]);
}

#[test]
fn a_synchronous_write_survives() {
    let program = async {
        let mut options = fs::OpenOptions::new();
        options.create(true).write(true).custom_flags(libc::O_DSYNC).open("/data/log")?.write_all(b"kept")
    };
    assert_survivors(program, &[("log", "kept")]);
}

#[test]
fn renames_never_lose_or_duplicate_a_synced_file() {
    for seed in 0..500 {
        let mut machine = after(async move {
            fs::create_dir_all("/data/a/a")?;
            fs::create_dir_all("/data/b/b")?;
            write_synced("/data/a/b", "1")?;
            write_synced("/data/b/a", "2")?;
            shuffle_names(&mut Rng::for_setting(seed, "renames"));
            Ok(())
        });
        machine.lose_power();
        let mut texts = Vec::from_iter(machine.files().into_values());
        texts.sort();
        assert_eq!(texts, ["1", "2"], "seed {seed}");
    }
}

/// Moves files and directories without replacing any, and syncs some directories. Most attempts fail.
fn shuffle_names(rng: &mut Rng) {
    for _ in 0..150 {
        let from = random_path(rng);
        let to = random_path(rng);
        let _ = match rng.up_to(9) {
            0 => fs::sync_dir(from),
            1 => fs::create_dir(from),
            2 => fs::remove_dir(from),
            _ if fs::exists(&to) => continue,
            _ => fs::rename(from, to),
        };
    }
}

fn random_path(rng: &mut Rng) -> String {
    let depth = rng.up_to(3);
    (0..depth).fold("/data".to_owned(), |path, _| path + ["/a", "/b", "/c"][rng.up_to(2) as usize])
}
