//! Verifies the certificate of a verdict against the history.
//!
//! What is to be proved comes from the caller, as for `check`: the model and the initial value. A certificate that
//! proves something else is refused. Otherwise it could choose an initial value that makes an illegal history legal.

use std::fmt;

use crate::Error;
use anyhow::{Context, anyhow};
use ordalia_checker::certificate::{HistoryFingerprint, VerificationError, VerifiedVerdict};
use ordalia_checker::transactions::{
    Certificate as IsolationCertificate, Level, OrderConstraint, TransactionHistory,
};
use ordalia_checker::{Certificate, History, Verdict};
use ordalia_history::Value;
use ordalia_history::verdict::text::{many, shorten};
use ordalia_store::record::read_generated_text;

use std::path::Path;

use super::input::{self, Input};
use super::model::{is_of_transactions, make};
use super::proof::SMALLER_PROOFS;
use super::{Check, Source, choice, jepsen, levels, scans, ties, transactions, writes};

/// A certificate does not record how the file was read, and other flags make another history of it.
const SAME_FLAGS: &str = "if the original check used input flags such as --map, --rename or --initial, pass the same flags \
     here";

/// What a certificate proves.
#[derive(Debug)]
pub struct CertificateVerification {
    /// The proven verdict. It is unknown if the proof is too large to verify, or proves less than was asked for.
    pub verdict: Verdict,
    /// What was verified, as lines of text.
    pub statement: Vec<String>,
}

impl Check {
    /// Verifies a certificate for this history, model, initial value and isolation level.
    ///
    /// # Errors
    /// Fails if the certificate is wrong or proves something else, or if a file cannot be read.
    pub fn verify(&self, certificate: &Path) -> Result<CertificateVerification, Error> {
        let mut check = self.clone();
        check.level = check.level_name.as_deref().map(levels::named).transpose()?;
        let initial = check.initial_value()?;
        let text = read_generated_text(certificate).map_err(super::input::unreadable)?;
        let as_transactions = match &check.model {
            Some(model) => is_of_transactions(model),
            None => check.level.is_some() || serde_json::from_str::<IsolationCertificate>(&text).is_ok(),
        };
        if check.level.is_some() && !as_transactions {
            return Err(Error::usage(
                "--level has no effect: it requires the list-append or rw-register model",
            ));
        }

        check.file = jepsen::history_file(&check)?;
        match input::read(&check, Some(as_transactions), initial.as_ref(), true)? {
            Input::Transactions(history, source) => {
                let level = transactions::level_in(&check, source.format);
                let verified = verify_transactions(&check, &text, &history, level);
                Ok(verified.with_context(|| certificate.display().to_string())?)
            }
            Input::Events(events, mut source) => {
                input::unpack(&check, &events, &mut source)?;
                drop(events);
                verify_objects(&check, certificate, &text, initial, source)
            }
        }
    }
}

/// Verifies a certificate of linearizability. `text` is the content of the file at `path`.
fn verify_objects(
    check: &Check,
    path: &Path,
    text: &str,
    initial: Option<Value>,
    mut source: Source,
) -> Result<CertificateVerification, Error> {
    let named = || path.display().to_string();
    let certificate = Certificate::read(text.as_bytes()).with_context(named)?;

    // The history gets the same meaning as in a check.
    let initial = initial.or_else(|| input::implied_initial(check, &mut source));
    let mut history = input::history(check, &mut source, initial.as_ref())?;
    let model = choice::model(check, (&history.operations).into()).map_err(|_| unguessed(&certificate))?;
    if writes::MODELS.contains(&model.as_str()) {
        writes::interpret(&check.file, &mut history, initial.as_ref(), &mut source)?;
    }
    if scans::are_in(&model) {
        scans::regroup(&mut history, &mut source);
    }
    let history = as_checked(history, &certificate, input::has_ties(&check.file));

    let checker = make(&model, initial.as_ref(), "auto")?;
    let expected = Specification::new(&model, initial.as_ref());
    let found = Specification::new(&certificate.model, certificate.initial.as_ref());
    if found != expected {
        let others = "use --model and --initial to select a different model and initial value";
        return Err(
            anyhow!("{}: expected a proof for {expected}, found one for {found}; {others}", named()).into()
        );
    }
    let proved = match checker.verify(&history, &certificate) {
        Err(reason @ VerificationError::TooLarge(..)) => {
            check.note(&format!("{}: {reason}; {SMALLER_PROOFS}", named()));
            return Ok(CertificateVerification { verdict: Verdict::Unknown, statement: Vec::new() });
        }
        Err(reason @ VerificationError::Refuted(_)) => {
            return Err(anyhow!("{}: {reason}; {SAME_FLAGS}", named()).into());
        }
        proved => proved.with_context(named)?,
    };
    Ok(describe(&proved, &certificate, &expected))
}

/// Returns the error for a model that cannot be inferred. The `check` error suggests checkers, which have no
/// certificates.
fn unguessed(certificate: &Certificate) -> Error {
    Error::usage(format!(
        "cannot infer the model from the operations; pass the same --model and --rename as in the \
         original check; the certificate is for {}",
        shorten(&certificate.model, 60)
    ))
}

/// Returns the history in the order that a certificate must refer to. A violation must not depend on the
/// order of simultaneous events, and a legal order must respect process order.
fn as_checked(history: History, certificate: &Certificate, has_ties: bool) -> History {
    let order = if has_ties {
        ties::order(history.events.iter().map(ordalia_history::EventHeader::from))
    } else {
        None
    };
    match order {
        Some(untied) if certificate.violation.is_some() => untied.applied_to(&history),
        Some(untied)
            if untied.loosened.is_none()
                && certificate.history != HistoryFingerprint::new(&history.operations) =>
        {
            untied.applied_to(&history)
        }
        _ => history,
    }
}

fn verify_transactions(
    check: &Check,
    text: &str,
    history: &TransactionHistory,
    level: Level,
) -> anyhow::Result<CertificateVerification> {
    let certificate: IsolationCertificate =
        serde_json::from_str(text).context("expected a certificate for transactions")?;
    let mut verdict = certificate.verify(history, level).map_err(|why| anyhow!("{why}; {SAME_FLAGS}"))?;
    let relation = if verdict == Verdict::Valid { "satisfies" } else { "violates" };
    let statement = vec![format!("verified: the history {relation} {}", certificate.level)];

    // A legal order proves nothing about an order that the file does not record.
    let missing = match level.1 {
        OrderConstraint::Session if !history.has_sessions => Some("sessions"),
        OrderConstraint::RealTime if !history.has_invocations && check.level.is_some() => Some("invocations"),
        _ => None,
    };
    if let (Verdict::Valid, Some(missing)) = (verdict, missing) {
        check.note(&format!("there are no {missing}, so {level} is not proved"));
        verdict = Verdict::Unknown;
    }
    Ok(CertificateVerification { verdict, statement })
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

/// Says what the certificate proves.
fn describe(
    proved: &VerifiedVerdict,
    certificate: &Certificate,
    specification: &Specification<'_>,
) -> CertificateVerification {
    match proved {
        VerifiedVerdict::Valid { keys, operations } => {
            let operations = many(*operations, "operation");
            let objects = many(*keys, "object");
            let statement = vec![
                format!("verified: the history is linearizable as {specification}"),
                format!("  the certificate contains a legal order for {operations} on {objects}"),
            ];
            CertificateVerification { verdict: Verdict::Valid, statement }
        }
        VerifiedVerdict::Invalid { operations } => {
            let key = certificate.violation.as_ref().and_then(|violation| violation.key.as_ref());
            let key = key.map(|key| format!(" on key {key}")).unwrap_or_default();
            let operations = many(*operations, "operation");
            let statement = vec![
                format!("verified: the history is not linearizable as {specification}"),
                format!("  {operations}{key} have no legal order, regardless of the other operations"),
            ];
            CertificateVerification { verdict: Verdict::Invalid, statement }
        }
    }
}
