//! Determines whether a run was created locally: by this user, at this path, and from the current working
//! directory.
//!
//! `run.json` specifies programs, so replaying someone else's run executes code of their choosing. No file in
//! a run can prove its origin by itself, so `run.seal` holds an HMAC (RFC 2104) of `run.json` and both paths,
//! keyed by a secret stored outside all results. The working directory is included because relative paths are
//! resolved against it.

use std::env;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use crate::record::RunDirectory;
use crate::record::reading::read_bytes;

const SEAL: &str = "run.seal";

type Key = [u8; 32];

impl RunDirectory {
    /// Seals `run.json`. A run that cannot be sealed, for example because the user has no home directory, only counts
    /// as made elsewhere.
    pub(super) fn seal_as_own(&self) {
        key_file().and_then(|file| self.seal(&read_or_create_key(&file).ok()?));
    }

    /// Returns true if the current user recorded the run at this path from the current working directory, and
    /// `run.json` has not changed since.
    pub fn was_made_here(&self) -> bool {
        key_file().and_then(|file| read_key(&file).ok()).is_some_and(|key| self.is_sealed_with(&key))
    }

    fn seal(&self, key: &Key) -> Option<()> {
        self.file(SEAL).write(self.mac(key)?.finalize().into_bytes()).ok()
    }

    fn is_sealed_with(&self, key: &Key) -> bool {
        let seal = read_bytes(&self.file(SEAL)).unwrap_or_default();
        self.mac(key).is_some_and(|mac| mac.verify_slice(&seal).is_ok())
    }

    fn mac(&self, key: &Key) -> Option<Hmac<Sha256>> {
        let mut mac = Hmac::<Sha256>::new_from_slice(key).ok()?;
        for path in [fs::canonicalize(self.root()).ok()?, env::current_dir().ok()?] {
            mac.update(path.as_os_str().as_bytes());
            // No path contains this byte.
            mac.update(&[0]);
        }
        mac.update(&read_bytes(&self.run_json()).ok()?);
        Some(mac)
    }
}

/// The path of the key's file, following the XDG Base Directory Specification.
fn key_file() -> Option<PathBuf> {
    let given = env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(given.or_else(|| Some(env::home_dir()?.join(".local/state")))?.join("ordalia/seal.key"))
}

#[expect(clippy::disallowed_methods, reason = "the key is not stored with the results")]
fn read_key(file: &Path) -> io::Result<Key> {
    let mut key = Key::default();
    File::open(file)?.read_exact(&mut key)?;
    Ok(key)
}

#[expect(clippy::disallowed_methods, reason = "the key is not stored with the results")]
fn read_or_create_key(file: &Path) -> io::Result<Key> {
    if let (false, Some(directory)) = (file.exists(), file.parent()) {
        fs::create_dir_all(directory)?;
        // Only its owner can read a temporary file.
        let mut fresh = tempfile::NamedTempFile::new_in(directory)?;
        fresh.write_all(&read_key(Path::new("/dev/urandom"))?)?;
        fresh.as_file().sync_all()?;
        // If another run was faster, its key counts.
        drop(fresh.persist_noclobber(file));
    }
    read_key(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seal_holds_only_for_its_key_its_path_and_its_settings() {
        let results = tempfile::tempdir().unwrap();
        let key = |name: &str| read_or_create_key(&results.path().join(name).join("key")).unwrap();
        let [run, copy] = [1, 2].map(|seed| RunDirectory::create(results.path(), "t.w", "0", seed).unwrap());
        run.run_json().write("{}").unwrap();
        assert!(!run.is_sealed_with(&key("mine")));
        run.seal(&key("mine")).unwrap();
        assert!(run.is_sealed_with(&key("mine")) && !run.is_sealed_with(&key("theirs")));
        for name in ["run.json", SEAL] {
            fs::copy(run.file(name), copy.file(name)).unwrap();
        }
        assert!(!copy.is_sealed_with(&key("mine")));
        run.run_json().write(r#"{"target_file": "evil.toml"}"#).unwrap();
        assert!(!run.is_sealed_with(&key("mine")));
    }
}
