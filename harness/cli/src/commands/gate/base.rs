//! The base commit that a gate compares the working directory with.

use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use ordalia::Error;
use ordalia_campaign::{Cell, Plan};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::read_text;
use tempfile::TempDir;

use crate::streams::note;

/// The base's copy of the working directory.
pub struct Base {
    directory: PathBuf,
    /// The Git worktree that contains it, if the gate has created one.
    worktree: Option<TempDir>,
}

/// Runs Git in the working directory, and returns its output.
fn git(arguments: &[&str]) -> anyhow::Result<String> {
    let output =
        Command::new("git").args(arguments).stdin(Stdio::null()).output().context("cannot run git")?;
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim_end_matches('\n').to_owned())
}

impl Base {
    /// Uses the directory with this name, or else checks out the revision into a temporary one.
    pub fn open(name: &str) -> Result<Self, Error> {
        if Path::new(name).is_dir() {
            return Ok(Self { directory: name.into(), worktree: None });
        }
        let commit = git(&["rev-parse", "--verify", "--end-of-options", &format!("{name}^{{commit}}")]).map_err(|why| {
            Error::usage(format!("--base: expected a directory or a Git revision, found {name:?} ({why}); in a shallow clone, fetch it first"))
        })?;
        let worktree = tempfile::Builder::new().prefix("ordalia-base-").tempdir()?;
        git(&["worktree", "add", "--detach", &worktree.path().to_string_lossy(), &commit])
            .context("cannot check out the base")?;
        let directory = worktree.path().join(git(&["rev-parse", "--show-prefix"])?);
        Ok(Self { directory, worktree: Some(worktree) })
    }

    /// Adds a cell of the base for each cell whose system is in the working directory.
    pub fn add_cells(&self, plan: &mut Plan) -> Result<(), Error> {
        let mut cells = Vec::new();
        for head in &plan.cells {
            let mut base = Cell {
                base_of: Some(head.name.clone()),
                ..Cell::new(&format!("base: {}", head.name), head.plan.clone())
            };
            if TestPlan::is_file(&head.plan.target) {
                let file = self.counterpart(Path::new(&head.plan.target))?;
                let here = format!("{}/", std::env::current_dir()?.display());
                if here != "//" && read_text(&file).is_ok_and(|text| text.contains(&here)) {
                    return Err(Error::usage(format!(
                        "--base: {} refers to {here}, so the base would run the working directory's files; use relative paths",
                        head.plan.target
                    )));
                }
                base.plan.target = file.display().to_string();
            } else if let Some(executable) = &head.plan.executable {
                base.plan.executable = Some(self.counterpart(executable)?);
            } else {
                continue;
            }
            cells.push(base);
        }
        plan.cells.extend(cells);
        Ok(())
    }

    /// Returns the base's copy of a file in the working directory.
    pub fn counterpart(&self, file: &Path) -> Result<PathBuf, Error> {
        let relative = pathdiff::diff_paths(std::path::absolute(file)?, std::env::current_dir()?)
            .context("both paths are absolute")?;
        let counterpart = self.directory.join(relative);
        if counterpart.canonicalize().ok() == Some(file.canonicalize()?) {
            let [file, base] = [file, &self.directory].map(Path::display);
            return Err(Error::usage(format!(
                "--base: expected another copy of the working directory, but {base} has the same {file}"
            )));
        }
        Ok(counterpart)
    }

    /// Runs the user's build command. Its output goes to standard error.
    pub fn build(&self, command: &str) -> anyhow::Result<()> {
        note!("building the base in {}", self.directory.display());
        let output = std::io::stderr().as_fd().try_clone_to_owned()?;
        let mut shell = Command::new("sh");
        shell.args(["-ec", command]).current_dir(&self.directory).stdin(Stdio::null()).stdout(output);
        let status = shell.status().context("its build did not start")?;
        if !status.success() {
            bail!("it does not build: `{command}` ended with {status}");
        }
        Ok(())
    }
}

impl Drop for Base {
    fn drop(&mut self) {
        if let Some(worktree) = &self.worktree
            && let Err(error) = git(&["worktree", "remove", "--force", &worktree.path().to_string_lossy()])
        {
            note!("cannot remove the base's worktree; run `git worktree prune`: {error}");
        }
    }
}
