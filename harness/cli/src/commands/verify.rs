//! `ordalia history verify`: verifies the certificate of a verdict against the history.
//!
//! What is to be proved comes from the caller, as for `check`: the model and the initial value. A certificate that
//! proves something else is refused. Otherwise it could choose an initial value that makes an illegal history legal.
//!
//! The exit status is that of the proven verdict: 0 for valid, 1 for invalid. It is 2 if the proof is too large to
//! verify, and 255 if the certificate is wrong or cannot be read.

use std::fmt;
use std::io::Write;

use anyhow::{Context, anyhow};
use ordalia::Failure;
use ordalia_checker::certificate::{Fingerprint, Proved, Refusal};
use ordalia_checker::transactions::{Level, Order, Transactions};
use ordalia_checker::{Certificate, History, Verdict};
use ordalia_history::Value;
use ordalia_history::verdict::text::{many, shorten};
use ordalia_store::record::read_text;

use super::check::input::{self, Input};
use super::check::ties;
use super::check::{self, transactions, writes};
use super::proof::SMALLER_PROOFS;
use crate::args::VerifyArgs;
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// A certificate does not record how the file was read, and other flags make another history of it.
const SAME_FLAGS: &str =
    "if the check had flags for reading the file, such as --map, --rename or --initial, repeat them";

/// Verifies a certificate.
pub fn verify(args: &VerifyArgs) -> Outcome {
    let named = || args.certificate.display().to_string();
    let initial = args.initial.as_deref().map(check::initial).transpose()?;
    let initial = initial.map(|value| check::with_nil(value, args.import.nil.as_deref()));
    let text = read_text(&args.certificate)?;
    let has_level = args.level.is_some()
        || serde_json::from_str::<ordalia_checker::transactions::Certificate>(&text).is_ok();
    let as_transactions = args.model.as_deref().map_or(has_level, transactions::is_model);
    if args.level.is_some() && !as_transactions {
        return Err(Failure::usage("--level has no effect: it needs the model list-append or rw-register"));
    }
    let file = &check::jepsen::history_file(&args.history)?;
    let mut recorded =
        match input::read(file, &args.import.import(0), Some(as_transactions), initial.as_ref())? {
            Input::Transactions(history, source) => {
                let level = transactions::level_in(source.format, args.level);
                let verdict = of_transactions(&text, &history, level).with_context(named)?;
                if verdict == Verdict::Valid && level.1 == Order::Session && !history.has_sessions {
                    note!("ordalia: there are no sessions, so {level} is not proved");
                    return Ok(Some(Verdict::Unknown));
                }
                if verdict == Verdict::Valid
                    && args.level.is_some()
                    && level.1 == Order::RealTime
                    && !history.has_invocations
                {
                    note!("ordalia: there are no invocations, so {level} is not proved");
                    return Ok(Some(Verdict::Unknown));
                }
                return Ok(Some(verdict));
            }
            Input::Events(events, mut recorded) => {
                input::unpack(&args.history, &args.import.import(0), &events, &mut recorded)?;
                recorded
            }
        };
    let initial = initial
        .or_else(|| input::implied_initial(&mut recorded, args.model.as_deref(), &args.import.import(0)));
    let certificate = Certificate::read(text.as_bytes()).with_context(named)?;
    let mut history = input::history(file, &mut recorded, initial.as_ref())?;
    let model = check::model(args.model.as_deref(), (&history.operations).into())
        .map_err(|_| unguessed(&certificate))?;
    if writes::MODELS.contains(&model.as_str()) {
        writes::interpret(file, &mut history, initial.as_ref(), &mut recorded)?;
    }
    let history = as_checked(history, &certificate, input::has_ties(file));
    let checker = check::make(&model, initial.as_ref(), "auto")?;
    let expected = Specification::new(&model, initial.as_ref());
    let found = Specification::new(&certificate.model, certificate.initial.as_ref());
    if found != expected {
        let others = "--model and --initial select another model and value";
        return Err(
            anyhow!("{}: expected a proof for {expected}, found one for {found}; {others}", named()).into()
        );
    }
    let proved = match checker.verify(&history, &certificate) {
        Err(reason @ Refusal::TooLarge(..)) => {
            note!("ordalia: {}: {reason}; {SMALLER_PROOFS}", named());
            return Ok(Some(Verdict::Unknown));
        }
        Err(reason @ Refusal::Refuted(_)) => {
            return Err(anyhow!("{}: {reason}; {SAME_FLAGS}", named()).into());
        }
        proved => proved.with_context(named)?,
    };
    Ok(Some(print(&proved, &certificate, &expected)?))
}

/// The error for a model that cannot be guessed. That of `check` suggests checkers, which have no certificates.
fn unguessed(certificate: &Certificate) -> Failure {
    Failure::usage(format!(
        "the operations do not show which model is meant; repeat the --model and --rename of the check; the certificate is for {}",
        shorten(&certificate.model, 60)
    ))
}

/// The history in the order that a certificate must be about. A violation must not rest on the order of events with equal
/// times, and a legal order must respect that of each process.
fn as_checked(history: History, certificate: &Certificate, has_ties: bool) -> History {
    match has_ties.then(|| ties::order(history.events.iter().map(ordalia_history::Head::from))).flatten() {
        Some(untied) if certificate.violation.is_some() => untied.applied_to(&history),
        Some(untied)
            if untied.loosened.is_none() && certificate.history != Fingerprint::new(&history.operations) =>
        {
            untied.applied_to(&history)
        }
        _ => history,
    }
}

fn of_transactions(text: &str, history: &Transactions, level: Level) -> anyhow::Result<Verdict> {
    let certificate: ordalia_checker::transactions::Certificate =
        serde_json::from_str(text).context("expected a certificate for transactions")?;
    let verdict = certificate.verify(history, level).map_err(|why| anyhow!("{why}; {SAME_FLAGS}"))?;
    let does = if verdict == Verdict::Valid { "satisfies" } else { "violates" };
    writeln!(stdout(), "verified: the history {does} {}", certificate.level)?;
    Ok(verdict)
}

/// The object that a history is of, as far as the caller chooses it.
#[derive(PartialEq)]
struct Specification<'a> {
    model: &'a str,
    /// Null for the default of the model.
    initial: Value,
}

impl<'a> Specification<'a> {
    fn new(model: &'a str, initial: Option<&Value>) -> Self {
        Self { model, initial: initial.cloned().unwrap_or_default() }
    }
}

impl fmt::Display for Specification<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let article = if self.model.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
        let initial = shorten(&self.initial.to_string(), 200);
        write!(f, "{article} {} with the initial value {initial}", shorten(self.model, 60))
    }
}

/// Prints what the certificate proves.
fn print(
    proved: &Proved,
    certificate: &Certificate,
    specification: &Specification<'_>,
) -> anyhow::Result<Verdict> {
    let mut out = stdout();
    match proved {
        Proved::Valid { keys, operations } => {
            let operations = many(*operations, "operation");
            let objects = many(*keys, "object");
            writeln!(out, "verified: the history is linearizable as {specification}")?;
            writeln!(out, "  the certificate has a legal order for {operations} on {objects}")?;
            Ok(Verdict::Valid)
        }
        Proved::Invalid { operations } => {
            let key = certificate.violation.as_ref().and_then(|violation| violation.key.as_ref());
            let key = key.map(|key| format!(" on key {key}")).unwrap_or_default();
            let operations = many(*operations, "operation");
            writeln!(out, "verified: the history is not linearizable as {specification}")?;
            writeln!(out, "  {operations}{key} have no legal order, whatever the other operations do")?;
            Ok(Verdict::Invalid)
        }
    }
}
