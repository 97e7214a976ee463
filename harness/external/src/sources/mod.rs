//! Finds the files that make up a system under test, starting from the commands that run it.
//!
//! Stored results may be reused only while the system is unchanged, so [`crate::fingerprint`] hashes its files. A
//! target file does not list them: `python3 server.py` says nothing about the modules that `server.py` imports. This
//! module therefore guesses, without parsing any language. Including an unrelated file merely discards reusable
//! results, whereas missing one could produce a false pass, so the search errs towards inclusion.
//!
//! # Algorithm
//! The search is a graph traversal in which one file refers to another by mentioning its name.
//!
//! 1. The caller seeds the search with commands, files and directories.
//! 2. Each command or file is split into [`words`], and each word is tried as a path. It may name a file
//!    (`conf/n1.json`), a module (`storage` for `storage.py`), or a directory, which contributes all the code and
//!    configuration files beneath it. Every match is queued.
//! 3. Queued files are scanned as in step 2, except for installed software, which is recorded but not scanned.
//! 4. When the queue is empty, the search looks for files whose directory and name were mentioned separately, as in
//!    `join("config", "settings.json")`. If it finds any, it returns to step 3.
//!
//! For example, `sh run.sh` leads to `run.sh`, whose `exec python3 app/server.py` leads to the installed `python3` and
//! to `app/server.py`, whose `import storage` leads to `app/storage.py`.
//!
//! Files that a test writes are excluded, because they would change the fingerprint on every run. [`classify`]
//! contains the heuristics that recognize them.

mod classify;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use ordalia_runner::placement::installed_program;
use ordalia_store::record::{ConfinedPath, read_bytes};

/// The search gives up after walking this many directory entries.
const MAX_ENTRIES: usize = 50_000;
/// The maximum size of a file that is split into words. Larger files are still included in the result.
const MAX_TEXT_BYTES: usize = 1 << 20;

/// Splits text into every token that could be a path or a module name.
pub(crate) fn words(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"_-+./".contains(c));
    // A path may also contain other characters, and even spaces if it is quoted.
    let unquoted = text.split(|c: char| c.is_whitespace() || "\"'`();|&<>=".contains(c));
    let quoted = text.split(['"', '\'', '\n']);
    let words = words.chain(unquoted.chain(quoted).filter(|word| word.contains(['/', '.'])));
    words.filter(|word| word.len() < 256 && word.contains(char::is_alphanumeric)).collect()
}

/// The kind of file that the search found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    /// A text file in the project.
    Source,
    /// A compiled program or other binary file in the project.
    Binary,
    /// A program in `PATH`, or a file that belongs to the operating system or a conda environment.
    Installed,
}

/// A search in progress. Seed it with the `add_*` methods, and then call [`finish`](Self::finish).
#[derive(Default)]
pub(crate) struct SourceSearch {
    /// The directories in which commands run. The first contains the target file.
    roots: Vec<PathBuf>,
    /// The nodes' data and log paths, which are excluded.
    outputs: Vec<PathBuf>,

    /// Files that have been found but not scanned yet.
    queue: Vec<PathBuf>,
    /// The result so far.
    found: BTreeMap<PathBuf, FileKind>,
    /// Every file and directory visited. The paths are canonical, because symlinks and `..` create aliases.
    visited: BTreeSet<PathBuf>,

    /// Every word seen so far.
    mentioned: BTreeSet<String>,
    /// Directories outside the project that may contain modules, such as those in `PYTHONPATH`.
    search_paths: BTreeSet<PathBuf>,
    /// Files found in directory walks that may be configuration or unrelated data, such as `.json` files. Each is
    /// included only if its name is mentioned.
    ambiguous_files: Vec<PathBuf>,

    listings: ListingCache,
    entries_walked: usize,
}

impl SourceSearch {
    /// Creates an empty search. All paths must be absolute, and `roots` must not be empty.
    pub fn new(roots: Vec<PathBuf>, mut outputs: Vec<PathBuf>) -> Self {
        // Ignore outputs that contain a root. If a node stores its data in the project directory, excluding that
        // directory would exclude the program too.
        outputs.retain(|output| !roots.iter().any(|root| root.starts_with(output)));
        Self { roots, outputs, ..Self::default() }
    }

    /// Adds the files and installed programs that a command or shell script refers to.
    pub fn add_command(&mut self, command: &str) {
        let roots = self.roots.clone();
        let mut uses_whole_project = false;

        // Look for directory arguments. These need a coarser split than `words`, which drops `.` and `..`.
        for argument in command.split([' ', '\n', '=', ':', '"', '\'']) {
            uses_whole_project |= [".", "./", "./..."].contains(&argument);
            self.add_search_path(Path::new(argument));
        }

        // Any word may be a program in `PATH`, or refer to a file in the project.
        for word in words(command) {
            uses_whole_project |= classify::is_build_tool(word);
            if !word.contains('/')
                && let Some(program) = installed_program(word)
            {
                self.found.insert(program, FileKind::Installed);
            }
            self.add_word(word, &roots);
        }

        // Commands such as `go run .` and `make` use the project's files without naming them.
        if uses_whole_project {
            for root in &roots {
                self.add_directory(root);
            }
        }
    }

    /// Queues a file, unless it does not exist, is an output, or has already been visited.
    pub fn add_file(&mut self, path: &Path) {
        let Some(metadata) = fs::metadata(path).ok().filter(fs::Metadata::is_file) else { return };
        if !classify::is_output(path, &metadata) && self.visit(path) {
            // Collecting the components removes any `.` from the path.
            self.queue.push(path.components().collect());
        }
    }

    /// Recursively adds a directory's code and configuration files, skipping hidden and generated ones.
    pub fn add_directory(&mut self, directory: &Path) {
        let mut stack = vec![directory.to_owned()];
        while let Some(directory) = stack.pop() {
            if self.is_over_limit() || !self.visit(&directory) {
                continue;
            }
            let entries = self.listings.get(&directory).to_vec();
            if !self.roots.contains(&directory) && classify::is_generated(&directory, &entries) {
                continue;
            }
            self.entries_walked += entries.len();
            for entry in entries {
                if file_name_bytes(&entry).starts_with(b".") {
                    continue;
                }
                if entry.is_dir() {
                    stack.push(entry);
                } else if classify::is_code(&entry) || classify::is_configuration(&entry) {
                    self.add_file(&entry);
                } else if classify::is_ambiguous(&entry) {
                    self.ambiguous_files.push(entry);
                }
            }
        }
    }

    /// Follows references until no new files turn up. Returns `None` if the search exceeds [`MAX_ENTRIES`].
    pub fn finish(mut self) -> Option<BTreeMap<PathBuf, FileKind>> {
        loop {
            if self.queue.is_empty() {
                self.add_mentioned_modules();
                self.add_mentioned_ambiguous_files();
            }
            if self.is_over_limit() {
                return None;
            }
            let Some(file) = self.queue.pop() else { return Some(self.found) };
            let kind = self.examine(&file);
            self.found.insert(file, kind);
        }
    }

    /// Classifies a file and, unless it is installed software, adds the files that it refers to.
    fn examine(&mut self, file: &Path) -> FileKind {
        let is_in_project = self.roots.iter().any(|root| file.starts_with(root));
        if classify::is_system_path(file) && !is_in_project {
            return FileKind::Installed;
        }
        // Searching a conda environment would take minutes, so record only its installation log, which changes whenever
        // its packages do.
        if let Some(history) = classify::conda_history(file, &self.roots[0]) {
            self.found.insert(history, FileKind::Installed);
            return FileKind::Installed;
        }

        let Ok(content) = read_bytes(&ConfinedPath::new(file)) else { return FileKind::Binary };
        let bases = self.base_directories(file);
        if content.len() <= MAX_TEXT_BYTES {
            self.scan_text(file, &String::from_utf8_lossy(&content), &bases);
        }
        if memchr::memchr(0, &content).is_none() {
            return FileKind::Source;
        }
        self.scan_binary(&content, &bases);
        FileKind::Binary
    }

    /// Returns the directories that paths in `file` may be relative to: the roots and the file's own directory.
    fn base_directories(&self, file: &Path) -> Vec<PathBuf> {
        let mut bases = self.roots.clone();
        if let Some(parent) = file.parent()
            && !bases.iter().any(|base| base == parent)
        {
            bases.push(parent.to_owned());
        }
        bases
    }

    /// Adds the files that a file's words refer to, and any programs that it runs.
    fn scan_text(&mut self, file: &Path, text: &str, bases: &[PathBuf]) {
        // Treat a whole shell script as commands. In any other file, only the shebang line is a command.
        let shebang = text.lines().next().filter(|line| line.starts_with("#!")).unwrap_or_default();
        self.add_command(if classify::is_shell_script(file, shebang) { text } else { shebang });
        for word in words(text) {
            self.add_word(word, bases);
        }
    }

    /// Adds the files in `bases` whose names occur in a binary. Splitting it into words is not enough, because
    /// compilers may store strings back to back.
    fn scan_binary(&mut self, content: &[u8], bases: &[PathBuf]) {
        for base in bases {
            for entry in self.listings.get(base).to_vec() {
                if classify::is_loadable(&entry)
                    && memchr::memmem::find(content, file_name_bytes(&entry)).is_some()
                {
                    self.add_file(&entry);
                }
            }
        }
    }

    /// Adds everything that a word could refer to, relative to each of `bases`.
    fn add_word(&mut self, word: &str, bases: &[PathBuf]) {
        // In `$HERE/server` and `directory + "/server"`, the relative path follows the first slash.
        let after_slash = word.split_once('/').map(|(_, rest)| rest);
        // In `package.module`, the relative path precedes the first dot.
        let package = word.trim_start_matches('.').split('.').next();
        for name in [Some(word), after_slash, package].into_iter().flatten() {
            if !name.contains(char::is_alphanumeric) {
                continue;
            }
            self.mentioned.insert(name.to_owned());
            for base in bases {
                self.add_reference(base, Path::new(name));
            }
        }
    }

    /// Adds the file, module or directory that `reference` names, relative to `base`.
    fn add_reference(&mut self, base: &Path, reference: &Path) {
        let path = base.join(reference);
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return };
        let entries = self.listings.with_prefix(parent, name);

        // `storage` matches a file with that name, and also a module such as `storage.py`.
        for entry in &entries {
            let is_module = entry.file_stem() == Some(name) && classify::is_code(entry);
            if is_module || entry.file_name() == Some(name) {
                self.add_file(entry);
            }
        }

        // Do not walk an absolute directory outside `base`, such as `/tmp`, which is rarely part of the program.
        let is_local = reference.is_relative() || path.starts_with(base);
        // An exact match sorts first. Checking for one avoids a system call for every word.
        if is_local && entries.first() == Some(&path) && path.is_dir() {
            self.add_directory(&path);
        }
    }

    /// Records a command's argument as a module search path if it is a directory outside the project.
    fn add_search_path(&mut self, argument: &Path) {
        // Skip top-level directories such as `/tmp`, which are shared with other programs.
        let is_below_top_level = argument.is_absolute() && argument.components().count() > 2;
        if (is_below_top_level && !classify::is_system_path(argument)) || argument.starts_with("..") {
            let paths = self.roots.iter().map(|root| root.join(argument));
            self.search_paths.extend(paths.filter(|path| path.is_dir()));
        }
    }

    /// Adds the modules on the search paths whose names have been mentioned anywhere.
    fn add_mentioned_modules(&mut self) {
        for directory in self.search_paths.clone() {
            for entry in self.listings.get(&directory).to_vec() {
                if let Some(module) = entry.file_stem().filter(|stem| self.is_mentioned(stem)) {
                    self.add_reference(&directory, Path::new(module));
                }
            }
        }
    }

    fn add_mentioned_ambiguous_files(&mut self) {
        for file in self.ambiguous_files.clone() {
            if file.file_name().is_some_and(|name| self.is_mentioned(name)) {
                self.add_file(&file);
            }
        }
    }

    fn is_mentioned(&self, name: &OsStr) -> bool {
        name.to_str().is_some_and(|name| self.mentioned.contains(name))
    }

    fn is_over_limit(&self) -> bool {
        self.entries_walked > MAX_ENTRIES
    }

    /// Marks a path as visited. Returns false if it was already visited, is excluded or does not exist.
    fn visit(&mut self, path: &Path) -> bool {
        let Ok(canonical) = path.canonicalize() else { return false };
        let is_output = self.outputs.iter().any(|output| path.starts_with(output));
        !classify::is_virtual(path) && !is_output && self.visited.insert(canonical)
    }
}

/// Sorted directory listings. They are cached because every word of every file is looked up in them.
#[derive(Default)]
struct ListingCache(BTreeMap<PathBuf, Vec<PathBuf>>);

impl ListingCache {
    /// Returns a directory's entries. An unreadable directory has none.
    fn get(&mut self, directory: &Path) -> &[PathBuf] {
        self.0.entry(directory.to_owned()).or_insert_with(|| {
            let entries = fs::read_dir(directory).into_iter().flatten().flatten();
            let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
            paths.sort();
            paths
        })
    }

    /// Returns a directory's entries whose names start with `prefix`, in sorted order.
    fn with_prefix(&mut self, directory: &Path, prefix: &OsStr) -> Vec<PathBuf> {
        let entries = self.get(directory);
        let first = entries.partition_point(|entry| entry.file_name() < Some(prefix));
        let has_prefix = |entry: &&PathBuf| file_name_bytes(entry).starts_with(prefix.as_encoded_bytes());
        entries[first..].iter().take_while(has_prefix).cloned().collect()
    }
}

fn file_name_bytes(path: &Path) -> &[u8] {
    path.file_name().unwrap_or_default().as_encoded_bytes()
}
