//! A file, directory or symbolic link, apart from its names.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::contents::Contents;

pub(crate) type InodeId = u64;

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Kind {
    File,
    Directory,
    Symlink(PathBuf),
}

#[derive(Clone)]
pub(crate) struct Inode {
    pub(crate) kind: Kind,
    /// The permission bits.
    pub(crate) mode: u32,
    /// Times since the Unix epoch.
    pub(crate) created: Duration,
    pub(crate) modified: Duration,
    /// Each open handle holds a clone, which keeps the inode after its last name is removed.
    pub(crate) pin: Arc<()>,
    contents: Contents,
    synced: Contents,
}

impl Inode {
    pub(super) fn new(kind: Kind, mode: u32) -> Self {
        let created = now();
        let (contents, synced) = Default::default();
        Self { kind, mode, created, modified: created, pin: Arc::default(), contents, synced }
    }

    pub(crate) fn is_directory(&self) -> bool {
        self.kind == Kind::Directory
    }

    pub(crate) fn contents(&self) -> &Contents {
        &self.contents
    }

    /// The contents, for a change that updates the modification time.
    pub(crate) fn modify(&mut self) -> &mut Contents {
        self.modified = now();
        &mut self.contents
    }

    pub(super) fn sync(&mut self) {
        self.synced = self.contents.clone();
    }

    pub(super) fn revert(&mut self) {
        self.contents = self.synced.clone();
    }
}

fn now() -> Duration {
    turmoil::since_epoch().unwrap_or_default()
}
