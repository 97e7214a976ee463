//! Parses service `volumes`, and replaces writable bind mounts with private copies.
//!
//! Strings in a resolved Compose file escape each `$` as `$$`.

use std::collections::{BTreeSet, VecDeque};
use std::os::unix::fs::FileTypeExt;
use std::path::{Component, Path, PathBuf};

use serde_json::{Map, Value};

/// Directories that expose the host itself, so copying them would be pointless.
const SYSTEM_DIRECTORIES: [&str; 4] = ["/dev", "/proc", "/sys", "/run"];

/// The maximum number of files scanned for sockets in a read-only mount.
const MAX_SEARCHED_ENTRIES: usize = 20_000;

/// An entry of `volumes` that has a source.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Mount<'a> {
    /// A path or volume name, exactly as written in the file.
    pub source: &'a str,
    pub is_bind: bool,
    pub is_read_only: bool,
}

impl<'a> Mount<'a> {
    /// Parses the short or long syntax. Returns `None` for anonymous volumes and `tmpfs` mounts.
    pub(super) fn parse(entry: &'a Value) -> Option<Self> {
        let Some(text) = entry.as_str() else {
            let source = entry["source"].as_str()?;
            let is_bind = entry["type"] == "bind" || is_path(source);
            return Some(Self { source, is_bind, is_read_only: is_true(&entry["read_only"]) });
        };
        let (source, rest) = text.split_once(':')?;
        // Skip an anonymous volume with options, such as `/data:ro`, whose first part is the target, not a source.
        if !rest.starts_with('/') {
            return None;
        }
        Some(Self { source, is_bind: is_path(source), is_read_only: has_read_only_option(text) })
    }

    /// Returns all of a service's mounts.
    pub(super) fn all(service: &'a Value) -> Vec<Self> {
        list(service, "volumes").iter().filter_map(Self::parse).collect()
    }

    /// Returns a bind mount's absolute path, with symbolic links resolved. A relative source is resolved against
    /// `directory`, the Compose file's directory.
    pub(super) fn path(&self, directory: &Path) -> PathBuf {
        let source = self.source.replace("$$", "$");
        let written = match Path::new(&source).strip_prefix("~") {
            Ok(rest) => std::env::home_dir().unwrap_or_default().join(rest),
            Err(_) => directory.join(source),
        };
        // Resolve links one component at a time, because the full path may not exist yet.
        let mut path = PathBuf::new();
        for component in written.components() {
            if component == Component::ParentDir {
                path.pop();
            } else {
                path.push(component);
                path = path.canonicalize().unwrap_or(path);
            }
        }
        path
    }
}

fn is_path(source: &str) -> bool {
    source.starts_with(['.', '/', '~'])
}

/// Whether a short-syntax entry has the `ro` option, as in `./conf:/conf:ro,z`.
pub(super) fn has_read_only_option(entry: &str) -> bool {
    let Some((_, options)) = entry.rsplit_once(':') else { return false };
    let has = |wanted: &str| options.split(',').any(|option| option == wanted);
    has("ro") && !has("rw")
}

/// Interprets a boolean. It is a string if it comes from a variable or is written as in YAML 1.1.
pub(super) fn is_true(value: &Value) -> bool {
    let is_word = |text: &str| ["true", "yes", "y", "on"].iter().any(|word| text.eq_ignore_ascii_case(word));
    *value == true || value.as_str().is_some_and(is_word)
}

/// Returns the list under `key`, or an empty slice if there is none.
pub(super) fn list<'s>(service: &'s Value, key: &str) -> &'s [Value] {
    service[key].as_array().map_or(&[], Vec::as_slice)
}

/// Returns whether a path is a socket, device or pipe, or a system directory that contains them. A container can use
/// these even through a read-only mount.
pub(super) fn is_special(path: &Path) -> bool {
    let is_ordinary = path.metadata().map_or(true, |metadata| metadata.is_file() || metadata.is_dir());
    let is_socket_name = path.extension().is_some_and(|extension| extension == "sock");
    let overlaps = |system: &&str| path == Path::new(system) || Path::new(system).starts_with(path);
    !is_ordinary || is_socket_name || SYSTEM_DIRECTORIES.iter().any(overlaps)
}

/// Returns whether a container could modify the host despite mounting this directory read-only, either through a socket
/// in it or through a writable nested mount, which `ro` does not cover.
pub(super) fn has_escape_route(directory: &Path) -> bool {
    let mounts = std::fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    for line in mounts.lines() {
        if let [_, _, _, _, point, options, ..] = Vec::from_iter(line.split(' '))[..] {
            let point = PathBuf::from(point.replace("\\040", " "));
            if point != directory && point.starts_with(directory) && options.starts_with("rw") {
                return true;
            }
        }
    }
    // Search breadth-first, because servers usually keep their sockets near the top.
    let mut waiting = VecDeque::from([directory.to_owned()]);
    let mut visited = 0;
    while visited < MAX_SEARCHED_ENTRIES
        && let Some(next) = waiting.pop_front()
    {
        for entry in next.read_dir().into_iter().flatten().flatten() {
            visited += 1;
            match entry.file_type() {
                Ok(kind) if kind.is_socket() => return true,
                Ok(kind) if kind.is_dir() => waiting.push_back(entry.path()),
                _ => {}
            }
        }
    }
    false
}

/// The user's files and directories that a run replaces with copies.
#[derive(Clone, Debug, Default)]
pub(crate) struct PrivateCopies {
    /// The directory that contains the copies. It exists only during the run.
    pub directory: PathBuf,
    /// The original paths, none of which is nested inside another.
    pub originals: Vec<PathBuf>,
}

impl PrivateCopies {
    /// Plans a copy of every path that a service can write to, and rewrites all mounts under those paths to use the
    /// copies. Services that share a directory therefore share its copy. `base` is the Compose file's directory, and
    /// `directory` is where the copies will be created.
    pub(super) fn redirect(services: &mut Map<String, Value>, base: &Path, directory: PathBuf) -> Self {
        let mut writable = BTreeSet::new();
        for service in services.values() {
            for mount in Mount::all(service) {
                if mount.is_bind && !mount.is_read_only {
                    writable.insert(mount.path(base));
                }
            }
        }
        let mut copies = Self { directory, originals: Vec::new() };
        // A directory sorts before its contents, so nested paths are covered by its copy and are skipped.
        for path in writable {
            if copies.can_copy(&path) && copies.copy_of(&path).is_none() {
                copies.originals.push(path);
            }
        }
        for service in services.values_mut() {
            let entries = service.get_mut("volumes").and_then(Value::as_array_mut);
            for entry in entries.into_iter().flatten() {
                copies.redirect_entry(entry, base);
            }
        }
        copies
    }

    /// Returns false for special files, and for a directory that would have to be copied into itself.
    fn can_copy(&self, path: &Path) -> bool {
        !is_special(path) && !self.directory.starts_with(path)
    }

    fn redirect_entry(&self, entry: &mut Value, base: &Path) {
        let Some(mount) = Mount::parse(entry).filter(|mount| mount.is_bind) else { return };
        let path = mount.path(base);
        let Some(copy) = self.copy_of(&path) else { return };
        if is_special(&path) {
            return;
        }
        let copy = copy.display().to_string().replace('$', "$$");
        let source_length = mount.source.len();
        match entry {
            Value::String(text) => text.replace_range(..source_length, &copy),
            _ => entry["source"] = copy.into(),
        }
    }

    /// Maps a path to its location in the copies, or returns `None` if it is not under any copied path.
    pub(super) fn copy_of(&self, path: &Path) -> Option<PathBuf> {
        for (index, original) in self.originals.iter().enumerate() {
            if let Ok(rest) = path.strip_prefix(original) {
                let mut copy = self.directory.join(index.to_string());
                copy.extend(rest);
                return Some(copy);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Redirects the mounts of a service in `/app` to `/copies`, and returns the result.
    fn redirected(mounts: &Value) -> Value {
        let mut services = Map::from_iter([("db".to_owned(), json!({ "volumes": mounts }))]);
        PrivateCopies::redirect(&mut services, Path::new("/app"), "/copies".into());
        services["db"]["volumes"].clone()
    }

    #[test]
    fn writable_bind_mounts_are_redirected_in_every_syntax() {
        for mount in ["./data:/data", ".hidden:/data", "../data:/data", "/srv/data:/data", "~/data:/data"] {
            assert_eq!(redirected(&json!([mount])), json!(["/copies/0:/data"]), "{mount}");
        }
        assert_eq!(redirected(&json!(["./data:/data:ro,rw"])), json!(["/copies/0:/data:ro,rw"]));
        let long = json!([{"type": "bind", "source": "data", "target": "/data"}]);
        assert_eq!(redirected(&long)[0]["source"], "/copies/0");
    }

    #[test]
    fn mounts_within_one_directory_share_its_copy() {
        let mounts = json!(["./data/$$wal:/wal", "./data:/data", "/app/x/../data:/backup:ro"]);
        assert_eq!(
            redirected(&mounts),
            json!(["/copies/0/$$wal:/wal", "/copies/0:/data", "/copies/0:/backup:ro"])
        );
    }

    #[test]
    fn volumes_and_read_only_mounts_are_not_redirected() {
        let mounts = json!(["own:/data", "/cache", "/cache:rw", "./conf:/conf:ro,z", {"type": "tmpfs", "target": "/tmp"}]);
        assert_eq!(redirected(&mounts), mounts);
    }

    #[test]
    fn nested_socket_is_an_escape_route() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join("db")).unwrap();
        assert!(!has_escape_route(directory.path()));
        let _server = std::os::unix::net::UnixListener::bind(directory.path().join("db/server")).unwrap();
        assert!(has_escape_route(directory.path()));
    }

    #[test]
    fn mount_path_resolves_symlinks() {
        let directory = tempfile::tempdir().unwrap();
        let base = directory.path().canonicalize().unwrap();
        std::fs::create_dir(base.join("real")).unwrap();
        std::os::unix::fs::symlink("real", base.join("link")).unwrap();
        let entry = json!("./link/new:/data");
        assert_eq!(Mount::parse(&entry).unwrap().path(&base), base.join("real/new"));
    }
}
