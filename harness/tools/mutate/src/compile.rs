//! Builds the program with all mutants in it.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use serde::Deserialize;

use crate::crates::Source;
use crate::progress::say;
use crate::schemata::{Schemata, schemata};
use crate::workspace::{mirror, tag};

/// The built program, from the directory of the build.
const PROGRAM: &str = "target/release/ordalia";

/// The compiled program and the mutants omitted from it.
#[derive(Debug)]
pub struct MutantBuild {
    /// The path of the built program.
    pub program: PathBuf,
    /// The mutants that do not compile.
    pub unviable: BTreeSet<u32>,
}

/// Builds the program in a directory. Mutants that do not compile are left out; `unviable` are those already known.
///
/// # Errors
/// Fails if the workspace cannot be copied, or does not compile without mutants either.
pub fn build(
    directory: &Path,
    sources: &[&Source],
    mut unviable: BTreeSet<u32>,
) -> anyhow::Result<MutantBuild> {
    loop {
        let (written, errors) = attempt(directory, sources, &unviable)?;
        if errors.is_empty() {
            return Ok(MutantBuild { program: directory.join(PROGRAM), unviable });
        }
        let before = unviable.len();
        unviable.extend(errors.iter().filter_map(|error| error.mutant(&written)));
        ensure!(unviable.len() > before, "the program does not compile:\n{}", rendered(&errors));
        say(&format!("skipping {} mutants that do not compile", unviable.len() - before));
    }
}

/// Builds the program in a directory, and returns its path.
///
/// # Errors
/// Fails if the workspace cannot be copied, or if any mutant does not compile.
pub fn build_all(directory: &Path, sources: &[&Source]) -> anyhow::Result<PathBuf> {
    let (_, errors) = attempt(directory, sources, &BTreeSet::new())?;
    ensure!(errors.is_empty(), "the program does not compile:\n{}", rendered(&errors));
    Ok(directory.join(PROGRAM))
}

/// Copies the workspace with its mutants, and compiles the copy. Returns the changed files, and the errors of the compiler.
fn attempt(
    directory: &Path,
    sources: &[&Source],
    left_out: &BTreeSet<u32>,
) -> anyhow::Result<(BTreeMap<PathBuf, Schemata>, Vec<Diagnostic>)> {
    let copy = directory.join("workspace");
    let target = directory.join("target");
    tag(directory).with_context(|| format!("cannot write to {}", directory.display()))?;
    reuse_release_build(&target).context("cannot copy the release build")?;

    let written: BTreeMap<PathBuf, Schemata> =
        sources.iter().map(|source| (source.path.clone().into(), schemata(source, left_out))).collect();
    let texts = written.iter().map(|(path, schemata)| (path.clone(), schemata.text.as_str())).collect();
    mirror(Path::new("."), &copy, &texts).context("cannot copy the workspace")?;
    let errors = compile(&copy, &target)?;
    Ok((written, errors))
}

fn rendered(errors: &[Diagnostic]) -> String {
    errors.iter().filter_map(|error| error.rendered.as_deref()).collect()
}

/// Begins a new build with a copy of the workspace's own, if there is one. Most crates have no mutants.
fn reuse_release_build(target: &Path) -> anyhow::Result<()> {
    let built = Path::new("target/release");
    if built.exists() && !target.exists() {
        std::fs::create_dir_all(target)?;
        ensure!(Command::new("cp").arg("-a").args([built, target]).status()?.success(), "cp failed");
    }
    Ok(())
}

/// A line of cargo's output.
#[derive(Deserialize)]
struct Line {
    message: Option<Diagnostic>,
}

/// A message of the compiler.
#[derive(Deserialize)]
struct Diagnostic {
    level: String,
    rendered: Option<String>,
    spans: Vec<Span>,
}

/// A source location that a message of the compiler is about.
#[derive(Deserialize)]
struct Span {
    /// The path of the source file, relative to the directory of the workspace.
    file_name: PathBuf,
    byte_start: usize,
    is_primary: bool,
}

impl Diagnostic {
    /// The mutant that caused the message. The primary location is tried first, and then the others.
    fn mutant(&self, written: &BTreeMap<PathBuf, Schemata>) -> Option<u32> {
        let (first, others): (Vec<_>, Vec<_>) = self.spans.iter().partition(|span| span.is_primary);
        let mut candidates = first.into_iter().chain(others);
        candidates.find_map(|span| written.get(&span.file_name)?.mutant_at(span.byte_start))
    }
}

/// Runs cargo, and returns the errors of the compiler.
fn compile(workspace: &Path, target: &Path) -> anyhow::Result<Vec<Diagnostic>> {
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let output = Command::new(cargo)
        // These are the features of the release build that is reused.
        .args(["build", "--release", "--features", "full"])
        .args(["--bin", "ordalia", "--message-format", "json", "--manifest-path"])
        .arg(workspace.join("Cargo.toml"))
        .arg("--target-dir")
        .arg(target)
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo")?;
    let lines = output.stdout.split(|byte| *byte == b'\n');
    let messages = lines.filter_map(|line| serde_json::from_slice::<Line>(line).ok()?.message);
    let errors: Vec<_> =
        messages.filter(|message| message.level == "error" && !message.spans.is_empty()).collect();
    ensure!(output.status.success() || !errors.is_empty(), "cargo cannot build the program");
    Ok(errors)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::find::find;

    #[test]
    fn an_error_of_the_compiler_leads_to_its_mutant() {
        let text = "fn f() -> u64 {\n    x - y\n}\n".to_owned();
        let edits = (1..).zip(find("a/src/lib.rs", &text).unwrap().edits).collect();
        let source = Source { path: "a/src/lib.rs".to_owned(), text, is_root: false, edits };
        let written = schemata(&source, &BTreeSet::new());
        let at = written.text.find("x + y").unwrap();
        let line = format!(
            r#"{{"reason":"compiler-message","message":{{"level":"error","rendered":"no `+`","spans":[
            {{"file_name":"b/src/lib.rs","byte_start":1,"byte_end":2,"is_primary":false}},
            {{"file_name":"a/src/lib.rs","byte_start":{at},"byte_end":{at},"is_primary":true}}]}}}}"#
        );
        let error = serde_json::from_str::<Line>(&line).unwrap().message.unwrap();
        assert_eq!(error.mutant(&BTreeMap::from([("a/src/lib.rs".into(), written)])), Some(2));
        assert!(serde_json::from_str::<Line>(r#"{"reason":"build-finished","success":true}"#).is_ok());
    }
}
