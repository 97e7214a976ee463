//! The files that prove a verdict: the certificate, and the minimal failing history.

use std::collections::HashMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use anyhow::Context;
use ordalia_checker::certificate::VerificationError;
use ordalia_checker::linearizable::{LinearizabilityAnalysis, LinearizabilityChecker, ShrunkHistory};
use ordalia_checker::{Certificate, History, Verdict};
use ordalia_history::edn::KeyEncoding;
use ordalia_history::verdict::text::many;
use ordalia_history::{Event, EventType, Value, edn, jsonl};

use super::Check;

/// What helps if a proof is too large to be verified.
pub const SMALLER_PROOFS: &str = "a proof must include every update that shares a value with the violation, so unique values and \
     fewer clients per key make it smaller; `check --minimal FILE` reduces the violation to a few \
     operations";

/// A history, and the result of its check.
pub struct CheckedHistory<'a> {
    /// The name of the model.
    pub model: &'a str,
    /// The initial value of each object, if it was given.
    pub initial: Option<&'a Value>,
    /// The checker that was used.
    pub checker: &'a dyn LinearizabilityChecker,
    /// The history that was checked.
    pub history: &'a History,
    /// The result of the check.
    pub found: &'a LinearizabilityAnalysis,
    /// The settings of the check, which name the files.
    pub check: &'a Check,
}

impl CheckedHistory<'_> {
    /// Writes the requested files. If a file has nothing to prove, this notes why, and is not an error.
    pub fn write(&self) -> anyhow::Result<()> {
        let certificate = self.check.certificate.as_deref();
        let minimal = self.check.minimal.as_deref();
        if certificate.is_none() && minimal.is_none() {
            return Ok(());
        }
        let shrunk = self.shrunk();
        if let Some(path) = certificate {
            self.write_certificate(path, shrunk.as_ref())?;
        }
        match (minimal, &shrunk) {
            (Some(path), Some(shrunk)) => self.write_minimal(path, shrunk)?,
            (Some(path), None) => {
                let verdict = self.found.judgement.valid;
                self.check.note(&format!(
                    "{} was not written: there is no failure to show, because the verdict is {verdict}",
                    path.display()
                ));
            }
            _ => {}
        }
        Ok(())
    }

    /// The first failure in time, shrunk.
    fn shrunk(&self) -> Option<ShrunkHistory> {
        if self.found.judgement.valid != Verdict::Invalid {
            return None;
        }
        self.checker.shrink(self.history, self.found.first_failure(self.history)?, &self.check.budget())
    }

    fn write_certificate(&self, path: &Path, shrunk: Option<&ShrunkHistory>) -> anyhow::Result<()> {
        let core = shrunk.map(|shrunk| &shrunk.proof);
        let unwritten = |reason: &dyn std::fmt::Display| {
            self.check.note(&format!("{} was not written: {reason}", path.display()));
            Ok(())
        };
        let certificate = match Certificate::new(self.model, self.initial, self.history, self.found, core) {
            Ok(certificate) => certificate,
            Err(reason) => return unwritten(&reason),
        };
        match self.checker.verify(self.history, &certificate) {
            Ok(_) => {}
            Err(large @ VerificationError::TooLarge(..)) => {
                self.check.note(&format!("{}: {large}; {SMALLER_PROOFS}", path.display()))
            }
            Err(reason) => return unwritten(&reason),
        }
        written(path, |out| certificate.write(out))
    }

    fn write_minimal(&self, path: &Path, shrunk: &ShrunkHistory) -> anyhow::Result<()> {
        let mut events = shrunk.shown().events(&self.history.operations);
        restore_process_order(&mut events);
        written(path, |out| events.iter().try_for_each(|event| write_event(path, out, event)))?;
        let few = &shrunk.shown().operations;
        let kind = if shrunk.shown().sound { "prove the failure" } else { "illustrate the failure" };
        self.check.note(&format!("{} in {} {kind}", many(few.len(), "operation"), path.display()));
        Ok(())
    }
}

/// Restores the order within each process. Equal times may have put an invocation before the previous completion.
fn restore_process_order(events: &mut [Event]) {
    let mut is_open = HashMap::new();
    for at in 0..events.len() {
        let process = events[at].process;
        let is_invocation = events[at].kind == EventType::Invoke;
        let is_completion = |event: &Event| event.process == process && event.kind != EventType::Invoke;
        if is_invocation
            && is_open.get(&process) == Some(&true)
            && let Some(distance) = events[at..].iter().position(is_completion)
        {
            events[at..=at + distance].rotate_right(1);
        }
        is_open.insert(process, events[at].kind == EventType::Invoke);
        events[at].index = at as u64;
    }
}

/// Writes an event as EDN if the file has that extension, and as JSON Lines otherwise.
pub fn write_event(path: &Path, out: &mut impl Write, event: &Event) -> std::io::Result<()> {
    match path.extension() {
        Some(extension) if extension == "edn" => edn::write_event(out, event, KeyEncoding::Tagged),
        _ => jsonl::write_event(out, event),
    }
}

/// Writes a file.
pub fn written(
    path: &Path,
    write: impl FnOnce(&mut BufWriter<File>) -> std::io::Result<()>,
) -> anyhow::Result<()> {
    let named = || path.display().to_string();
    let mut out = BufWriter::new(File::create(path).with_context(named)?);
    write(&mut out).and_then(|()| out.flush()).with_context(named)
}
