//! Loads the crates to mutate and numbers their mutants.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};

use crate::find::{Edit, Mutant, find};
use crate::plan::{FILE, Plan};

/// A crate to mutate.
#[derive(Debug)]
pub struct Crate {
    /// The crate directory, relative to the workspace root.
    pub directory: PathBuf,
    /// The content of the crate's `mutations.toml`.
    pub plan: Plan,
    /// The source files of the crate.
    pub sources: Vec<Source>,
}

/// A source file.
#[derive(Debug)]
pub struct Source {
    /// The file path, relative to the workspace root.
    pub path: String,
    /// The content of the file.
    pub text: String,
    /// Whether the file is the root of the crate.
    pub is_root: bool,
    /// The edits, each with its mutant number.
    pub edits: Vec<(u32, Edit)>,
}

impl Crate {
    /// Returns the crate's mutants with their numbers.
    pub fn mutants(&self) -> impl Iterator<Item = (u32, &Mutant)> {
        self.sources.iter().flat_map(|source| &source.edits).map(|(number, edit)| (*number, &edit.mutant))
    }

    /// Returns the sweeps that are expected to kill a mutant.
    pub fn sweeps(&self, mutant: &Mutant) -> &[String] {
        let file = Path::new(&mutant.file);
        self.plan.sweeps(file.strip_prefix(&self.directory).unwrap_or(file))
    }
}

/// Loads the crates that contain the given paths, which are relative to the workspace root. Mutant numbers
/// start at 1 and depend only on the sources and the crate order.
///
/// # Errors
/// Fails if a path is not inside a crate with a plan, or if a file cannot be read.
pub fn read(paths: &[PathBuf]) -> anyhow::Result<Vec<Crate>> {
    let mut crates: Vec<Crate> = Vec::new();
    let mut next = 1;
    for path in paths {
        let directory = path.ancestors().find(|directory| directory.join(FILE).is_file());
        let directory = directory.with_context(|| format!("{}: there is no {FILE}", path.display()))?;
        if crates.iter().all(|known| known.directory != directory) {
            let plan = Plan::read(directory)?;
            let sources = sources(directory, &plan, &mut next)?;
            crates.push(Crate { directory: directory.to_owned(), plan, sources });
        }
    }
    Ok(crates)
}

/// The files that are compiled into the program, in the order of their modules.
fn sources(directory: &Path, plan: &Plan, next: &mut u32) -> anyhow::Result<Vec<Source>> {
    let mut sources = Vec::new();
    let mut waiting = vec![PathBuf::from("src/lib.rs")];
    while let Some(file) = waiting.pop() {
        let path = directory.join(&file).to_string_lossy().into_owned();
        let text = fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))?;
        let found = find(&path, &text).map_err(|error| anyhow!("{path}: {error}"))?;
        waiting.extend(found.modules.iter().rev().map(|module| module_file(directory, &file, module)));
        let mut edits = Vec::new();
        if !plan.sweeps(&file).is_empty() {
            edits = (*next..).zip(found.edits).collect();
            *next += edits.len() as u32;
        }
        sources.push(Source { path, text, is_root: sources.is_empty(), edits });
    }
    Ok(sources)
}

/// The file of a module that is declared in another file.
fn module_file(directory: &Path, of: &Path, module: &str) -> PathBuf {
    let is_beside = of.ends_with("lib.rs") || of.ends_with("mod.rs");
    let path = if is_beside { of.with_file_name(module) } else { of.with_extension("").join(module) };
    let file = path.with_extension("rs");
    if directory.join(&file).is_file() { file } else { path.join("mod.rs") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modules_are_read_and_mutants_numbered() {
        let directory = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("lib.rs", "mod log;\nmod tree;\n#[cfg(test)]\nmod fixtures;\nfn f() { g(); }\n"),
            ("log.rs", "mod index;\nfn f() { g(); }\n"),
            ("log/index.rs", "fn f() { g(); }\n"),
            ("tree/mod.rs", "mod node;\nfn f() { g(); h(); }\n"),
            ("tree/node.rs", "fn f() { g(); }\n"),
        ] {
            let path = directory.path().join("src").join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let plan = "[[part]]\nfiles = [\"src/log\", \"src/tree\", \"src/lib.rs\"]\nsweeps = [\"store\"]\n";
        let plan = toml::from_str(plan).unwrap();
        let mut next = 1;
        let sources = sources(directory.path(), &plan, &mut next).unwrap();
        let numbers = |source: &Source| {
            let name = Path::new(&source.path).strip_prefix(directory.path().join("src")).unwrap();
            let numbers = source.edits.iter().map(|(number, _)| *number).collect::<Vec<_>>();
            (name.to_string_lossy().into_owned(), numbers)
        };
        let expected = [
            ("lib.rs", vec![1]),
            ("log.rs", vec![]),
            ("log/index.rs", vec![2]),
            ("tree/mod.rs", vec![3, 4]),
            ("tree/node.rs", vec![5]),
        ];
        let expected = expected.map(|(name, numbers)| (name.to_owned(), numbers));
        assert_eq!(sources.iter().map(numbers).collect::<Vec<_>>(), expected);
        assert!(sources[0].is_root && !sources[1].is_root);
    }
}
