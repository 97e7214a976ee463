//! The properties other than linearizability that `--checker` selects.

use crate::check::Source;
use std::collections::BTreeMap;

use crate::Catalog;
use crate::Error;
use ordalia_checker::linearizable::CheckProgress;
use ordalia_checker::properties::{Bank, EtcdRobustnessChecker, StaleElements};
use ordalia_checker::{Budget, Checker, History, Judgement, TestVerdict, Verdict};
use ordalia_external::programs::{self, CustomChecker};
use ordalia_history::verdict::text::many;
use ordalia_history::{Operations, Value};
use ordalia_store::plan::unknown;

use super::model::LINEARIZABLE;
use crate::check::Check;

/// The only checker with a total.
pub const BANK: &str = "bank";

/// Whether linearizability is to be checked.
pub fn with_linearizable(check: &Check) -> bool {
    check.checkers.is_empty() || check.checkers.iter().any(|name| name == LINEARIZABLE)
}

/// Whether a model takes the revisions of its keys from one counter, and a history has several keys. Then it is not enough to
/// check each key alone.
pub fn shares_revisions(model: &str, operations: Operations<'_>) -> bool {
    if model != "revision-register" {
        return false;
    }
    let Some(first) = operations.find(&mut |_, operation| operation.is_client()) else {
        return false;
    };
    operations.find(&mut |_, operation| operation.is_client() && operation.key != first.key).is_some()
}

/// Says what the checkers have let pass, although a user may expect them to fail it.
pub fn note_limits(verdict: &TestVerdict, source: &mut Source) {
    if let Some(StaleElements { stale_count: stale @ 1.. }) = verdict.get("set-full") {
        let elements = many(stale, "element");
        source.notice(format!(
            "set-full allows the stale reads of {elements}; --checker set-full-linearizable does not"
        ));
    }
    if verdict.checkers.contains_key(EtcdRobustnessChecker::NAME) {
        source.notice("compactions and defragmentations are not checked");
    }
}

/// The checkers that never ask when an operation began.
const TIMELESS: [&str; 8] = [
    BANK,
    "long-fork",
    "unique-ids",
    "sequential",
    "read-your-writes",
    "monotonic-reads",
    "monotonic-writes",
    "writes-follow-reads",
];

/// Completes a history without invocations.
///
/// # Errors
/// Fails if a selected checker needs the real invocations.
pub fn allow_completions_only(check: &Check, recorded: &mut Source) -> Result<(), Error> {
    if !recorded.invent_invocations() {
        return Ok(());
    }
    if with_linearizable(check) || check.checkers.iter().any(|name| !TIMELESS.contains(&name.as_str())) {
        let location = recorded.lines.location(&check.file, 0);
        let others = TIMELESS.join(", ");
        return Err(anyhow::anyhow!(
            "{location}: expected an invocation for each operation, found only completions; if each \
             record has a start and an end time, specify those fields with --map \
             call=NAME,return=NAME. Completions alone are enough for --checker {others}"
        )
        .into());
    }
    check.note(&format!(
        "the history contains only completions, which is enough for {}",
        check.checkers.join(", ")
    ));
    Ok(())
}

/// The selected checkers, without linearizability.
///
/// # Errors
/// Fails if there is no checker of that name. The message lists all names.
pub fn named(
    catalog: &Catalog,
    check: &Check,
    initial: Option<&Value>,
) -> Result<Vec<Box<dyn Checker>>, Error> {
    let names = || std::iter::once(LINEARIZABLE).chain(catalog.checkers().map(|checker| checker.name));
    let make = |name: &String| -> Result<Box<dyn Checker>, Error> {
        if let Some(program) = programs::named(name) {
            return Ok(Box::new(CustomChecker::new(name, program)));
        }
        let info = catalog.checkers().find(|checker| checker.name == name);
        let info = info.ok_or_else(|| Error::usage(unknown("checker", name, names())))?;
        Ok(match name.as_str() {
            BANK => Box::new(Bank { total: check.total, allow_negative: check.negative_balances }),
            _ => (info.make)(initial.unwrap_or(&Value::Null)),
        })
    };
    check.checkers.iter().filter(|name| *name != LINEARIZABLE).map(make).collect()
}

/// Runs the checkers. After an interrupt their judgements are unknown.
pub fn judge(
    checkers: &[Box<dyn Checker>],
    budget: &Budget,
    history: &History,
    progress: &CheckProgress,
) -> TestVerdict {
    let mut verdict = TestVerdict { valid: Verdict::Valid, ..TestVerdict::compose(BTreeMap::new()) };
    for checker in checkers {
        let judgement = if progress.is_interrupted() {
            let mut judgement = Judgement::new(Verdict::Unknown);
            judgement.unknown("interrupted", "the check was interrupted");
            judgement
        } else {
            checker.check(history, budget)
        };
        verdict.add(checker.name(), judgement);
    }
    verdict
}
