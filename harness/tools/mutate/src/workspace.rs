//! The copy of the workspace in which the mutants are built.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The directories that are not copied, because no source needs them.
const LEFT_OUT: [&str; 2] = ["target", "results"];

/// A directory with this file can be made again (<https://bford.info/cachedir/>), so it is not copied either.
const TAG: &str = "CACHEDIR.TAG";

/// Marks a directory as a cache that can be regenerated.
///
/// # Errors
/// Fails if the directory cannot be created or written.
pub fn tag(directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    fs::write(directory.join(TAG), "Signature: 8a477f597d28d172789f06886806bc55\n")
}

/// Mirrors the workspace into `copy`, overriding the files in `texts`. Unchanged files are not rewritten, so
/// Cargo can build incrementally.
///
/// # Errors
/// Fails if a file cannot be read or written.
pub fn mirror(workspace: &Path, copy: &Path, texts: &BTreeMap<PathBuf, &str>) -> io::Result<()> {
    fs::create_dir_all(copy)?;
    let files = files(workspace)?;
    for file in &files {
        let to = copy.join(file);
        let content = match texts.get(file) {
            Some(text) => text.as_bytes().to_vec(),
            None => fs::read(workspace.join(file))?,
        };
        if fs::read(&to).is_ok_and(|present| present == content) {
            continue;
        }
        if let Some(directory) = to.parent() {
            fs::create_dir_all(directory)?;
        }
        let is_first_copy = !to.exists() && !texts.contains_key(file);
        fs::write(&to, content)?;
        if is_first_copy {
            // With the time of the original, what cargo has built from the original counts for the copy too.
            fs::File::open(to)?.set_modified(fs::metadata(workspace.join(file))?.modified()?)?;
        }
    }
    self::files(copy)?.difference(&files).try_for_each(|gone| fs::remove_file(copy.join(gone)))
}

/// All files in a directory, without hidden ones.
fn files(root: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let mut files = BTreeSet::new();
    let mut directories = vec![PathBuf::new()];
    while let Some(directory) = directories.pop() {
        if root.join(&directory).join(TAG).exists() {
            continue;
        }
        for entry in fs::read_dir(root.join(&directory))? {
            let entry = entry?;
            let path = directory.join(entry.file_name());
            let is_hidden = entry.file_name().to_string_lossy().starts_with('.');
            if is_hidden || LEFT_OUT.iter().any(|name| path == Path::new(name)) {
                continue;
            }
            // A crate reaches files outside of itself through links, so these are followed.
            if entry.path().is_dir() {
                directories.push(path);
            } else {
                files.insert(path);
            }
        }
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_follows_its_workspace() {
        let from = tempfile::tempdir().unwrap();
        let to = tempfile::tempdir().unwrap();
        let write = |file: &str, text: &str| {
            let path = from.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let copied = || fs::read_to_string(to.path().join("a/b.rs")).unwrap();
        for file in ["a/b.rs", "a/c.rs", "target/d", ".git/e", "a/target/f", "cache/g"] {
            write(file, "old");
        }
        tag(&from.path().join("cache")).unwrap();
        std::os::unix::fs::symlink("a/target", from.path().join("link")).unwrap();
        mirror(from.path(), to.path(), &BTreeMap::new()).unwrap();
        assert_eq!(copied(), "old");
        let expected = BTreeSet::from(["a/b.rs", "a/c.rs", "a/target/f", "link/f"].map(PathBuf::from));
        assert_eq!(files(to.path()).unwrap(), expected);
        fs::remove_file(from.path().join("a/c.rs")).unwrap();
        mirror(from.path(), to.path(), &BTreeMap::from([("a/b.rs".into(), "new")])).unwrap();
        assert_eq!((copied().as_str(), to.path().join("a/c.rs").exists()), ("new", false));
    }
}
