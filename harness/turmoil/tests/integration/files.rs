//! A file keeps its identity when its name changes.

use std::io::Write;

use ordalia_turmoil::turmoil::fs::shim::std::fs;
use ordalia_turmoil::turmoil::fs::shim::tokio::fs as async_fs;
use tokio::io::AsyncWriteExt;

use crate::machine::{after, write_synced};

#[test]
fn unsynced_writes_do_not_appear_in_the_next_file_with_that_name() {
    let mut machine = after(async {
        fs::write("/data/log", "a long old text")?;
        fs::remove_file("/data/log")?;
        fs::OpenOptions::new().create(true).append(true).open("/data/log")?.write_all(b"new")
    });
    machine.assert_files(&[("log", "new")]);
}

#[test]
fn a_name_can_be_reused_before_its_directory_is_synced() {
    let mut machine = after(async {
        for text in ["first", "second"] {
            write_synced("/data/next", text)?;
            fs::rename("/data/next", "/data/log")?;
        }
        write_synced("/data/next", "third")?;
        fs::sync_dir("/data")
    });
    machine.assert_files(&[("log", "second"), ("next", "third")]);
}

#[test]
fn a_handle_follows_its_file_through_a_rename() {
    let mut machine = after(async {
        let mut file = write_synced("/data/next", "one")?;
        fs::rename("/data/next", "/data/log")?;
        fs::sync_dir("/data")?;
        file.write_all(b" two")
    });
    machine.assert_files(&[("log", "one two")]);
}

#[test]
fn the_async_functions_use_the_same_files() {
    let mut machine = after(async {
        let mut file = async_fs::File::create("/data/next").await?;
        file.write_all(b"one").await?;
        async_fs::rename("/data/next", "/data/log").await?;
        async_fs::sync_dir("/data").await?;
        file.write_all(b" two").await?;
        file.sync_data().await?;
        file.write_at(b"lost", 0).await.map(drop)
    });
    machine.assert_files(&[("log", "losttwo")]);
    machine.lose_power();
    machine.assert_files(&[("log", "one two")]);
}
