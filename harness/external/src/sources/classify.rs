//! The heuristics that the source search uses to classify paths. Each list is separated by whitespace.

use std::ffi::OsStr;
use std::fs::Metadata;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Extensions of source files and compiled modules.
const CODE: &str = "py pyi js mjs cjs ts go rs c h cc cpp hpp java kt scala clj class jar rb pl pm php lua sh bash ex \
    exs erl hrl beam hs ml cs dll so zig swift dart nim wasm sql proto";
/// Extensions of configuration files, and names of build manifests.
const CONFIGURATION: &str = "conf config cfg cnf ini properties yaml yml Makefile Dockerfile Containerfile \
    CMakeLists.txt Cargo.toml Cargo.lock go.mod go.sum package.json package-lock.json pyproject.toml pom.xml build.gradle";
/// Extensions shared by configuration files and unrelated data, such as baselines.
const AMBIGUOUS: &str = "toml json xml txt env";
/// Extensions and names of files that running programs write.
const OUTPUT: &str =
    "log logs out err output stdout stderr pid lock tmp core db sqlite wal aof rdb jsonl html md";
/// Programs that build or run the project in their working directory without naming its files.
const BUILD_TOOLS: &str = "cargo go make npm npx yarn pnpm mvn gradle sbt lein clojure mix rebar3 dotnet cabal stack uv poetry bundle";
/// Names of directories that hold generated files.
const GENERATED_DIRECTORIES: &str = "results node_modules __pycache__";
/// Files that mark their directory as a cache, a Python virtual environment, a run or a results directory.
const GENERATED_MARKERS: &str = "CACHEDIR.TAG pyvenv.cfg run.json removed.jsonl";

fn is_listed(list: &str, word: Option<&OsStr>) -> bool {
    word.is_some_and(|word| list.split_whitespace().any(|entry| entry == word))
}

/// Returns whether `list` contains the file's extension or its full name.
fn has_type(path: &Path, list: &str) -> bool {
    is_listed(list, path.extension()) || is_listed(list, path.file_name())
}

pub(super) fn is_code(path: &Path) -> bool {
    has_type(path, CODE)
}

pub(super) fn is_configuration(path: &Path) -> bool {
    has_type(path, CONFIGURATION)
}

/// Returns whether the file could be either configuration or unrelated data.
pub(super) fn is_ambiguous(path: &Path) -> bool {
    has_type(path, AMBIGUOUS)
}

/// Returns whether a compiled program might load the file at run time.
pub(super) fn is_loadable(path: &Path) -> bool {
    is_configuration(path) || is_ambiguous(path) || has_type(path, "so")
}

/// Returns whether the file looks like a program's output. `Cargo.lock` and an executable `a.out` do not.
pub(super) fn is_output(path: &Path, metadata: &Metadata) -> bool {
    let is_executable = metadata.permissions().mode() & 0o111 != 0;
    has_type(path, OUTPUT) && !is_configuration(path) && !is_executable
}

/// Returns whether the file is a shell script. `shebang` is its `#!` line, or empty if it has none.
pub(super) fn is_shell_script(path: &Path, shebang: &str) -> bool {
    has_type(path, "sh bash") || shebang.ends_with("sh")
}

pub(super) fn is_build_tool(program: &str) -> bool {
    is_listed(BUILD_TOOLS, Path::new(program).file_name())
}

/// Returns whether the path belongs to the operating system.
pub(super) fn is_system_path(path: &Path) -> bool {
    ["/usr", "/bin", "/sbin", "/lib", "/etc"].iter().any(|tree| path.starts_with(tree))
}

/// Returns whether the path is in one of the kernel's virtual file systems.
pub(super) fn is_virtual(path: &Path) -> bool {
    ["/proc", "/sys"].iter().any(|tree| path.starts_with(tree))
}

/// Returns whether a directory with these entries holds results, a cache or installed dependencies.
pub(super) fn is_generated(directory: &Path, entries: &[PathBuf]) -> bool {
    // A results directory has a `latest` link to its newest run.
    let is_marker = |entry: &PathBuf| {
        is_listed(GENERATED_MARKERS, entry.file_name()) || entry.ends_with("latest") && entry.is_symlink()
    };
    is_listed(GENERATED_DIRECTORIES, directory.file_name()) || entries.iter().any(is_marker)
}

/// Returns the installation log of the conda environment that contains `file`. An environment that also contains the
/// `project` directory is ignored, so that the project's own files are not mistaken for installed software.
pub(super) fn conda_history(file: &Path, project: &Path) -> Option<PathBuf> {
    let project = project.canonicalize().ok()?;
    let file = file.canonicalize().ok()?;
    let outside_project = file.ancestors().take_while(|directory| !project.starts_with(directory));
    outside_project.map(|directory| directory.join("conda-meta/history")).find(|history| history.is_file())
}
