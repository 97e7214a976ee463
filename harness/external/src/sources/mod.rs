//! Finds the files that make up a program, starting from the commands that run it.
//!
//! The search follows references by name, and knows no language. A word in a command or in a file refers to a file if it is the
//! file's path, or the name of a source file without its extension, as in an import. A word that names a directory refers to the
//! source and configuration files below it. Logs, baselines and results are never named by the program, so they do not count.
//!
//! An accidental match only discards stored state, while a missed file could produce a false pass. So the search errs on the side
//! of including a file.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use ordalia_runner::placement::installed_program;
use ordalia_store::record::{ConfinedPath, read_bytes};

/// The extensions of files that contain code.
const CODE: &str = "py pyi js mjs cjs ts go rs c h cc cpp hpp java kt scala clj class jar rb pl pm php lua sh bash ex exs erl hrl \
                    beam hs ml cs dll so zig swift dart nim wasm sql proto";
/// The extensions of configuration files, and the names of manifests.
const CONFIGURATION: &str = "conf config cfg cnf ini properties yaml yml Makefile Dockerfile Containerfile CMakeLists.txt Cargo.toml \
                             Cargo.lock go.mod go.sum package.json package-lock.json pyproject.toml pom.xml build.gradle";
/// Formats that Ordalia and its users also write, such as for baselines. Such a file counts only if it is named.
const AMBIGUOUS: &str = "toml json xml txt env";
/// The extensions and names of files that running programs write.
const OUTPUT: &str =
    "log logs out err output stdout stderr pid lock tmp core db sqlite wal aof rdb jsonl html md";
/// Programs that build and run the project in their working directory, without naming its files.
const BUILD_TOOLS: &str = "cargo go make npm npx yarn pnpm mvn gradle sbt lein clojure mix rebar3 dotnet cabal stack uv poetry bundle";
/// The names of entries that mark a directory as a cache, a Python environment, a run or a directory of results.
const MARKERS: &str = "CACHEDIR.TAG pyvenv.cfg run.json removed.jsonl";
/// The names of directories that are not searched.
const SKIPPED: &str = "results node_modules __pycache__";

/// The maximum number of directory entries that a search examines.
const MAX_ENTRIES: usize = 50_000;
/// The maximum size of a file that is split into words, in bytes.
const MAX_TEXT_BYTES: usize = 1 << 20;

fn is_among(list: &str, word: Option<&OsStr>) -> bool {
    word.is_some_and(|word| list.split_whitespace().any(|entry| entry == word))
}

/// Returns true if the list has the extension or the name of a file.
fn has_type(path: &Path, list: &str) -> bool {
    is_among(list, path.extension()) || is_among(list, path.file_name())
}

/// Returns true if a path belongs to the operating system.
fn is_installed(path: &Path) -> bool {
    ["/usr", "/bin", "/sbin", "/lib", "/etc"].iter().any(|tree| path.starts_with(tree))
}

/// Returns the log of installations of the conda environment that contains a file, unless the project is in it too.
fn conda_history(file: &Path, project: &Path) -> Option<PathBuf> {
    let project = project.canonicalize().ok()?;
    let file = file.canonicalize().ok()?;
    let outside = file.ancestors().take_while(|directory| !project.starts_with(directory));
    outside.map(|directory| directory.join("conda-meta/history")).find(|history| history.is_file())
}

fn file_name_bytes(path: &Path) -> &[u8] {
    path.file_name().unwrap_or_default().as_encoded_bytes()
}

/// Splits a text into everything that could be a path or the name of a module.
pub(crate) fn words(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"_-+./".contains(c));
    words.filter(|word| word.len() < 256 && word.contains(char::is_alphanumeric)).collect()
}

/// How a file was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A text file of the project.
    Source,
    /// A compiled program, or another binary file of the project.
    Binary,
    /// A program in `PATH`, or a file of the operating system or of a conda environment. Its references are not followed.
    Installed,
}

/// A search for the files of a program.
pub(crate) struct Sources {
    /// The directories in which commands run. The first contains the target file.
    roots: Vec<PathBuf>,
    /// Files and directories that the nodes write.
    outputs: Vec<PathBuf>,
    /// The directories that commands name, in which a program may look for modules, as with `PYTHONPATH`.
    search_paths: BTreeSet<PathBuf>,
    /// The words of all commands and files so far.
    words: BTreeSet<String>,
    /// The [ambiguous](AMBIGUOUS) files below named directories. Each counts once its name occurs among the words.
    candidates: Vec<PathBuf>,
    /// The files that were found but not read yet.
    pending: Vec<PathBuf>,
    found: BTreeMap<PathBuf, Origin>,
    /// The canonical paths of all files and directories so far, because links and `..` give each of them many paths.
    visited: BTreeSet<PathBuf>,
    listings: BTreeMap<PathBuf, Vec<PathBuf>>,
    entries: usize,
}

impl Sources {
    /// Begins a search. All paths are absolute, and `roots` must not be empty.
    pub fn new(roots: Vec<PathBuf>, mut outputs: Vec<PathBuf>) -> Self {
        // A node that keeps its data in the project's directory still runs the project's files.
        outputs.retain(|output| !roots.iter().any(|root| root.starts_with(output)));
        Self {
            roots,
            outputs,
            search_paths: BTreeSet::new(),
            words: BTreeSet::new(),
            candidates: Vec::new(),
            pending: Vec::new(),
            found: BTreeMap::new(),
            visited: BTreeSet::new(),
            listings: BTreeMap::new(),
            entries: 0,
        }
    }

    /// Adds the files and installed programs that a command or shell script refers to.
    pub fn add_command(&mut self, text: &str) {
        let roots = self.roots.clone();
        let mut names_root = false;
        for argument in text.split([' ', '\n', '=', ':', '"', '\'']) {
            names_root |= [".", "./", "./..."].contains(&argument);
            self.add_search_path(Path::new(argument));
        }
        for word in words(text) {
            names_root |= is_among(BUILD_TOOLS, Path::new(word).file_name());
            if !word.contains('/')
                && let Some(program) = installed_program(word)
            {
                self.found.insert(program, Origin::Installed);
            }
            self.resolve(word, &roots);
        }
        if names_root {
            for root in &roots {
                self.add_directory(root);
            }
        }
    }

    /// Records an argument that refers to a directory outside the project.
    fn add_search_path(&mut self, named: &Path) {
        // Top-level directories such as `/tmp` are shared with other programs.
        let is_elsewhere = named.is_absolute() && named.components().count() > 2 && !is_installed(named);
        if is_elsewhere || named.starts_with("..") {
            self.search_paths
                .extend(self.roots.iter().map(|root| root.join(named)).filter(|path| path.is_dir()));
        }
    }

    /// Adds a file, unless the test writes it.
    pub fn add_file(&mut self, path: &Path) {
        let Some(metadata) = fs::metadata(path).ok().filter(fs::Metadata::is_file) else { return };
        let is_executable = metadata.permissions().mode() & 0o111 != 0;
        let is_output = has_type(path, OUTPUT) && !has_type(path, CONFIGURATION) && !is_executable;
        if !is_output && self.visit(path) {
            self.pending.push(path.components().collect());
        }
    }

    /// Adds the source and configuration files under a directory.
    pub fn add_directory(&mut self, directory: &Path) {
        let mut directories = vec![directory.to_owned()];
        while let Some(directory) = directories.pop() {
            if self.entries > MAX_ENTRIES || !self.visit(&directory) {
                continue;
            }
            let entries = self.list(&directory).to_vec();
            if !self.roots.contains(&directory) && is_generated(&directory, &entries) {
                continue;
            }
            self.entries += entries.len();
            for entry in entries {
                if file_name_bytes(&entry).starts_with(b".") {
                    continue;
                }
                if entry.is_dir() {
                    directories.push(entry);
                } else if has_type(&entry, CODE) || has_type(&entry, CONFIGURATION) {
                    self.add_file(&entry);
                } else if has_type(&entry, AMBIGUOUS) {
                    self.candidates.push(entry);
                }
            }
        }
    }

    /// Follows the references of all files so far, and returns the files. Returns `None` if there are too many to examine.
    pub fn finish(mut self) -> Option<BTreeMap<PathBuf, Origin>> {
        while let Some(file) = self.next_file() {
            if self.entries > MAX_ENTRIES {
                return None;
            }
            let is_in_project = self.roots.iter().any(|root| file.starts_with(root));
            let origin = if is_installed(&file) && !is_in_project {
                Origin::Installed
            } else if let Some(history) = conda_history(&file, &self.roots[0]) {
                // The libraries of an environment would take minutes to search. Its history changes whenever they do.
                self.found.insert(history, Origin::Installed);
                Origin::Installed
            } else {
                self.follow(&file)
            };
            self.found.insert(file, origin);
        }
        (self.entries <= MAX_ENTRIES).then_some(self.found)
    }

    /// Takes a file that was not read yet. If there is none, it looks for files whose directory and name occur in different places.
    fn next_file(&mut self) -> Option<PathBuf> {
        if self.pending.is_empty() {
            for directory in self.search_paths.clone() {
                for entry in self.list(&directory).to_vec() {
                    if let Some(stem) = entry.file_stem().filter(|stem| self.is_word(stem)) {
                        self.add_named(&directory, Path::new(stem));
                    }
                }
            }
            for file in self.candidates.clone() {
                if file.file_name().is_some_and(|name| self.is_word(name)) {
                    self.add_file(&file);
                }
            }
        }
        self.pending.pop()
    }

    fn is_word(&self, name: &OsStr) -> bool {
        name.to_str().is_some_and(|name| self.words.contains(name))
    }

    /// Adds the files that a file refers to.
    fn follow(&mut self, file: &Path) -> Origin {
        let Ok(content) = read_bytes(&ConfinedPath::new(file)) else { return Origin::Binary };
        let mut bases = self.roots.clone();
        bases.extend(
            file.parent().filter(|parent| !self.roots.iter().any(|root| root == parent)).map(Path::to_owned),
        );

        if content.len() <= MAX_TEXT_BYTES {
            let text = String::from_utf8_lossy(&content);
            let interpreter = text.lines().next().filter(|line| line.starts_with("#!")).unwrap_or_default();
            let is_shell_script = has_type(file, "sh bash") || interpreter.ends_with("sh");
            self.add_command(if is_shell_script { &text } else { interpreter });
            for word in words(&text) {
                self.resolve(word, &bases);
            }
        }
        if memchr::memchr(0, &content).is_none() {
            return Origin::Source;
        }

        // The strings of a compiled program need not be separated, so look for the names of the files that it might read.
        for base in &bases {
            for entry in self.list(base).to_vec() {
                let is_candidate =
                    has_type(&entry, CONFIGURATION) || has_type(&entry, AMBIGUOUS) || has_type(&entry, "so");
                if is_candidate && memchr::memmem::find(&content, file_name_bytes(&entry)).is_some() {
                    self.add_file(&entry);
                }
            }
        }
        Origin::Binary
    }

    /// Adds what a word refers to, relative to each of the directories `bases`.
    fn resolve(&mut self, word: &str, bases: &[PathBuf]) {
        // `$HERE/server` and `directory + "/server"` end with a relative path, and `package.module` begins with one.
        let below_variable = word.split_once('/').map(|(_, rest)| rest);
        let package = word.trim_start_matches('.').split('.').next();
        for name in [Some(word), below_variable, package].into_iter().flatten() {
            if !name.contains(char::is_alphanumeric) {
                continue;
            }
            self.words.insert(name.to_owned());
            for base in bases {
                self.add_named(base, Path::new(name));
            }
        }
    }

    /// Adds the file or directory with this path, and the source files that have the path without their extension.
    fn add_named(&mut self, base: &Path, named: &Path) {
        let path = base.join(named);
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return };
        let entries = self.list(parent);
        let first = entries.partition_point(|entry| entry.file_name() < Some(name));
        let has_prefix = |entry: &&PathBuf| file_name_bytes(entry).starts_with(name.as_encoded_bytes());
        let candidates: Vec<PathBuf> = entries[first..].iter().take_while(has_prefix).cloned().collect();

        for entry in candidates {
            let is_module = entry.file_stem() == Some(name) && has_type(&entry, CODE);
            if is_module || entry.file_name() == Some(name) {
                self.add_file(&entry);
            }
        }
        // A directory that is named by an absolute path elsewhere, such as `/tmp`, is rarely a part of the program.
        if (named.is_relative() || path.starts_with(base))
            && self.list(parent).get(first) == Some(&path)
            && path.is_dir()
        {
            self.add_directory(&path);
        }
    }

    /// Returns true if a path is seen for the first time, and is neither an output nor a file of the kernel.
    fn visit(&mut self, path: &Path) -> bool {
        let Ok(canonical) = path.canonicalize() else { return false };
        let is_virtual = ["/proc", "/sys"].iter().any(|tree| path.starts_with(tree));
        let is_output = self.outputs.iter().any(|output| path.starts_with(output));
        !is_virtual && !is_output && self.visited.insert(canonical)
    }

    /// Returns the sorted entries of a directory, or none if it cannot be read.
    fn list(&mut self, directory: &Path) -> &[PathBuf] {
        self.listings.entry(directory.to_owned()).or_insert_with(|| {
            let entries = fs::read_dir(directory).into_iter().flatten().flatten();
            let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
            paths.sort();
            paths
        })
    }
}

/// Returns true if a directory with these entries holds results, a cache or installed dependencies.
fn is_generated(directory: &Path, entries: &[PathBuf]) -> bool {
    let is_marker = |entry: &PathBuf| {
        is_among(MARKERS, entry.file_name()) || entry.ends_with("latest") && entry.is_symlink()
    };
    is_among(SKIPPED, directory.file_name()) || entries.iter().any(is_marker)
}
