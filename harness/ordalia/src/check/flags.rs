//! A flag that has no effect is an error, unless it may have one on another history of the same test.
//!
//! Every flag that was given is refused, unless one of the selected checkers claims it. [`UnclaimedFlags::new`] names all fields of
//! the arguments, so a new flag does not compile before it is listed there.

use crate::Error;
use crate::check::Source;
use ordalia_checker::transactions::{IsolationChecker, TransactionHistory};
use ordalia_checker::{Checker, CheckerInputs};
use ordalia_history::{Format, ImportSetting, Value};

use super::model::has_proofs;
use super::properties::{BANK, with_linearizable};
use super::settings::DEFAULT_HISTORY_BYTES;
use crate::check::Check;

ordalia_node::named! {
    /// A flag that only some checkers use.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    enum Flag {
        Model = "--model",
        Initial = "--initial",
        Total = "--total",
        NegativeBalances = "--negative-balances",
        Algorithm = "--algorithm",
        Level = "--level",
        TimeLimit = "--check-time",
        Memory = "--check-memory",
        Certificate = "--certificate",
        Minimal = "--minimal",
    }
}

impl Flag {
    /// What the flag needs to have an effect.
    fn needs(self) -> &'static str {
        match self {
            Self::Model => "the linearizable checker, or transactions that match that model",
            Self::Initial => "objects that can start with that value (for a bank, use --total)",
            Self::Total | Self::NegativeBalances => "the bank checker",
            Self::Algorithm => "the linearizable checker",
            Self::Level => "the isolation checker",
            Self::TimeLimit | Self::Memory => "a search-based checker",
            Self::Certificate | Self::Minimal => {
                "the linearizable or isolation checker, and a model other than barrier"
            }
        }
    }
}

/// The flags that were given, and that no checker has claimed yet.
struct UnclaimedFlags(Vec<Flag>);

impl UnclaimedFlags {
    fn new(check: &Check) -> Self {
        // The reader accounts for `import`. The other fields without a name here apply to every check.
        let Check {
            file: _,
            checkers: _,
            keys: _,
            html: _,
            level: _,
            observer: _,
            import: _,
            model,
            initial,
            total,
            negative_balances,
            algorithm,
            level_name,
            check_time,
            check_memory,
            certificate,
            minimal,
        } = check;
        let given = [
            (Flag::Model, model.is_some()),
            (Flag::Initial, initial.is_some()),
            (Flag::Total, total.is_some()),
            (Flag::NegativeBalances, *negative_balances),
            (Flag::Algorithm, algorithm.is_some()),
            (Flag::Level, level_name.is_some()),
            (Flag::TimeLimit, check_time.is_some()),
            (Flag::Memory, check_memory.is_some_and(|bytes| bytes <= DEFAULT_HISTORY_BYTES)),
            (Flag::Certificate, certificate.is_some()),
            (Flag::Minimal, minimal.is_some()),
        ];
        Self(given.into_iter().filter_map(|(flag, is_given)| is_given.then_some(flag)).collect())
    }

    fn claim_if(&mut self, is_used: bool, flags: &[Flag]) {
        self.0.retain(|flag| !(is_used && flags.contains(flag)));
    }

    /// Fails if a flag was not claimed. `found` describes what is checked, for the message.
    fn refuse(self, found: &str) -> Result<(), Error> {
        let Some(flag) = self.0.first() else { return Ok(()) };
        Err(Error::usage(format!("{flag} has no effect: it requires {}, found {found}", flag.needs())))
    }
}

/// Checks the flags for a history of objects. `others` are the checkers besides linearizability, and `model` is the model of
/// that one, as soon as it is known.
///
/// # Errors
/// Fails if a flag has no effect.
pub fn for_objects(
    check: &Check,
    model: Option<&str>,
    others: &[Box<dyn Checker>],
    initial: Option<&Value>,
) -> Result<(), Error> {
    use Flag::*;
    if let (Some(model @ ("versioned-register" | "revision-register")), Some(word)) =
        (model, &check.import.nil)
        && word.parse::<u64>().is_ok()
    {
        return Err(Error::usage(format!(
            "--nil {word} would also replace version numbers in the {model} model"
        )));
    }
    if check.certificate.is_some() && model.and_then(ordalia_external::programs::named).is_some() {
        return Err(Error::usage(
            "--certificate requires a built-in model, because `history verify` does not run external \
             programs",
        ));
    }
    let mut flags = UnclaimedFlags::new(check);
    let is_linearizable = with_linearizable(check);
    // Each model refuses an initial value and an algorithm that it does not have.
    flags.claim_if(is_linearizable, &[Model, Initial, Algorithm, TimeLimit, Memory]);
    flags.claim_if(is_linearizable && has_proofs(model), &[Certificate, Minimal]);
    for checker in others {
        let CheckerInputs { initial: used, budget, sessions: _ } = checker.inputs();
        flags.claim_if(used.as_ref() == initial, &[Initial]);
        flags.claim_if(budget, &[TimeLimit, Memory]);
        flags.claim_if(checker.name() == BANK, &[Total, NegativeBalances]);
    }
    flags.refuse(&match model {
        Some(model) if others.is_empty() => format!("the {model} model"),
        _ if check.checkers.is_empty() => "the linearizable checker".to_owned(),
        _ => format!("--checker {}", check.checkers.join(",")),
    })
}

/// Checks the flags for a history of transactions.
///
/// # Errors
/// Fails if a flag has no effect, or if another checker is selected too.
pub fn for_transactions(
    check: &Check,
    history: &TransactionHistory,
    format: Format,
    initial: Option<&Value>,
) -> Result<(), Error> {
    use Flag::*;
    if let Some(other) = check.checkers.iter().find(|name| *name != IsolationChecker::NAME) {
        return Err(Error::usage(format!("--checker {other} cannot be combined with an isolation level")));
    }
    if initial.is_some_and(Value::is_object) {
        return Err(Error::usage(
            "per-key --initial values do not apply to isolation levels; see --model multi-register",
        ));
    }
    let mut flags = UnclaimedFlags::new(check);
    let has_lists = history.model() == "list-append";
    flags.claim_if(true, &[Level, TimeLimit, Memory, Certificate, Minimal]);
    // A history in which only nil was read is of both models.
    let is_of_both = has_lists == history.has_registers();
    flags.claim_if(is_of_both || check.model.as_deref() == Some(history.model()), &[Model]);
    // These formats define their initial value themselves.
    let has_registers = (history.has_registers() || !has_lists) && !format.has_only_sessions();
    flags.claim_if(has_registers || initial == Some(&Value::Null), &[Initial]);
    flags.refuse(&format!("{} transactions", history.model()))
}

/// Checks the flags that say how a file is read.
///
/// One command line must serve all histories of a test, and some of them lack an operation, a value or an optional field. So a
/// flag that names one of these only gets a notice.
///
/// # Errors
/// Fails if another flag has changed nothing.
pub fn for_reading(source: &mut Source) -> Result<(), Error> {
    for setting in std::mem::take(&mut source.reading.idle) {
        let why = why_idle(&setting);
        match setting {
            ImportSetting::Rename(..) | ImportSetting::Nil(_) | ImportSetting::Ignore(_) => {
                source.notice(why)
            }
            ImportSetting::Map(..) | ImportSetting::PlainKeys | ImportSetting::Coerce => {
                return Err(Error::usage(why));
            }
        }
    }
    Ok(())
}

/// Says that a flag has changed nothing, and why.
fn why_idle(setting: &ImportSetting) -> String {
    let (flag, why) = match setting {
        ImportSetting::Map(ours, theirs) => {
            (format!("--map {ours}={theirs}"), "no record has a matching field")
        }
        ImportSetting::Ignore(name) => (format!("--ignore {name}"), "no record has such a field"),
        ImportSetting::Rename(old, new) => {
            (format!("--rename {old}={new}"), "no operation, outcome or micro-operation has that name")
        }
        ImportSetting::PlainKeys => {
            ("--plain-keys".to_owned(), "no keyless operation has a value of the form [key value]")
        }
        ImportSetting::Nil(word) => (format!("--nil {word}"), "no operation has that value"),
        ImportSetting::Coerce => ("--coerce".to_owned(), "no value has another spelling"),
    };
    format!("{flag} has no effect: {why}")
}
