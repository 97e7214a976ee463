//! Asks the user before starting the programs of a run that was made elsewhere, and before changing data that is not ours.

use std::io::{self, BufRead, IsTerminal};
use std::path::Path;

use ordalia::Catalog;
use ordalia::Error;
use ordalia::run::RealTest;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Programs, RunDirectory, read_text};

use crate::streams::note;

/// Shows what repeating a run would execute and asks the user, unless the run was made here. With `yes` it only shows it.
///
/// # Errors
/// Fails as wrong usage if the user declines, or if there is no terminal to ask at.
pub fn ask_unless_made_here(catalog: &Catalog, run: &Path, plan: &TestPlan, yes: bool) -> Result<(), Error> {
    if RunDirectory::open(run)?.was_made_here() {
        return Ok(());
    }
    note!("{} was not created by you in this directory, or has since been modified. It runs:", run.display());
    // The command in `run.json` is only a text, and need not be what its settings execute.
    note!("    {}", plan.command(catalog.program()));
    if TestPlan::is_file(&plan.target) {
        show_target_file(catalog, &plan.target)?;
    }
    confirm(yes, "if you trust these commands")
}

/// Asks the user, unless `yes` is given. `condition` says when they may add that flag.
fn confirm(yes: bool, condition: &str) -> Result<(), Error> {
    if yes {
        return Ok(());
    }
    if io::stdin().is_terminal() {
        note!("Run this with your permissions? [y/N]");
        if is_confirmed(io::stdin().lock())? {
            return Ok(());
        }
    }
    Err(Error::usage(format!("nothing was run; {condition}, add --yes")))
}

/// Shows the model and the checkers that judge a run and asks the user, unless the run was made here. With `yes` it only shows them.
///
/// # Errors
/// Fails as wrong usage if the user declines, or if there is no terminal to ask at.
pub fn ask_before_judging(run: &RunDirectory, programs: &Programs, yes: bool) -> Result<(), Error> {
    if programs.judges().next().is_none() || run.was_made_here() {
        return Ok(());
    }
    note!(
        "{} was not created by you in this directory, or has since been modified. Checking it runs:",
        run.root().display()
    );
    for program in programs.judges() {
        note!("    {program} (in {})", program.directory.display());
    }
    confirm(yes, "if you trust these commands")
}

/// Shows how a test could change the user's own data, and asks the user. With `yes` it only shows the hazards.
///
/// # Errors
/// Fails as wrong usage if the user declines, or if there is no terminal to ask at.
pub fn ask_about_hazards(test: &mut RealTest, yes: bool) -> Result<(), Error> {
    if consents_to(&test.hazards(), yes)? {
        test.allow_hazards();
    }
    Ok(())
}

/// Like [`ask_about_hazards`], for a list of hazards. Returns whether the user has consented, which without hazards is
/// only the case with `yes`. That covers the hazards that are found while the test runs.
///
/// # Errors
/// Fails as wrong usage if the user declines, or if there is no terminal to ask at.
pub fn consents_to(hazards: &[String], yes: bool) -> Result<bool, Error> {
    if hazards.is_empty() {
        return Ok(yes);
    }
    note!("This test could modify your data:");
    for hazard in hazards {
        note!("    {hazard}");
    }
    confirm(yes, "if that data can safely be modified or deleted").map(|()| true)
}

/// Shows the whole file, because its environment variables and generated files can execute code as well as its commands.
fn show_target_file(catalog: &Catalog, name: &str) -> Result<(), Error> {
    let file = Path::new(name);
    // The run may name a pipe, or a private file that the message of a parser would quote.
    if !file.is_file() || catalog.startable(name).is_err() {
        return Err(Error::usage(format!(
            "{name}: cannot load the run's target file; use `target check` to diagnose the problem"
        )));
    }
    note!("with the commands in {}:", file.display());
    for line in read_text(file)?.lines().filter(|line| !line.trim().is_empty()) {
        note!("    {line}");
    }
    Ok(())
}

/// Reads the answer to the question. Anything but a clear yes is a no.
fn is_confirmed(mut terminal: impl BufRead) -> io::Result<bool> {
    let mut answer = String::new();
    terminal.read_line(&mut answer)?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clear_yes_is_consent() {
        for answer in ["y\n", " Yes \r\n", "Y"] {
            assert!(is_confirmed(answer.as_bytes()).unwrap(), "{answer:?}");
        }
        for answer in ["", "\n", "n\n", "yes, but\n", "\ny\n"] {
            assert!(!is_confirmed(answer.as_bytes()).unwrap(), "{answer:?}");
        }
    }
}
