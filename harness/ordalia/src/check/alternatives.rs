//! What a system may have promised instead of the property that was guessed from its operations.

use crate::Catalog;
use ordalia_checker::properties::RevisionOrderChecker;
use ordalia_checker::{Checker as _, History, Verdict};
use ordalia_history::Value;

use self::Property::{Checker, Model};
use super::hints::{MAX_EVENTS, budget};
use super::loaded::CheckInput;
use super::model::make;
use super::properties::shares_revisions;

#[derive(Clone, Copy)]
enum Property {
    Model(&'static str),
    Checker(&'static str),
}

/// The names of models or checkers, another property of the same operations, and how it differs. The stronger ones come first.
const ALTERNATIVES: [(&[&str], Property, &str); 8] = [
    (&["set"], Checker("set-full"), "allows stale reads"),
    (&["counter"], Checker("counter"), "checks each read independently"),
    (&["counter"], Checker("final-sum"), "checks only the final reads"),
    (&["fifo-queue"], Checker("total-queue"), "allows any order"),
    (
        &["fifo-queue", "total-queue"],
        Checker("total-queue-at-least-once"),
        "allows a value to be dequeued more than once",
    ),
    (&["fenced-lock"], Model("lease"), "allows a lock to expire"),
    (&["cas-register"], Model("versioned-register"), "compares versions instead of values"),
    (&["cas-register"], Model("revision-register"), "compares revisions instead of values"),
];

impl Property {
    fn flag(self) -> String {
        match self {
            Model(name) => format!("--model {name}"),
            Checker(name) => format!("--checker {name}"),
        }
    }

    fn holds(self, catalog: &Catalog, history: &History, initial: Option<&Value>) -> bool {
        if let Model(name) = self
            && shares_revisions(name, (&history.operations).into())
            && RevisionOrderChecker.check(history, &budget()).valid != Verdict::Valid
        {
            return false;
        }
        let verdict = match self {
            Model(name) => {
                make(name, initial, "auto").ok().map(|model| model.check(history, &budget()).valid)
            }
            Checker(name) => catalog
                .checkers()
                .find(|info| info.name == name)
                .map(|info| (info.make)(&Value::Null).check(history, &budget()).valid),
        };
        verdict == Some(Verdict::Valid)
    }
}

/// Names the first alternative to a guessed model or checker with which the history is valid.
pub fn hint(
    catalog: &Catalog,
    guessed: &str,
    history: &CheckInput,
    initial: Option<&Value>,
) -> Option<String> {
    let mut candidates = ALTERNATIVES.iter().filter(|(of, ..)| of.contains(&guessed)).peekable();
    if candidates.peek().is_none() || history.event_count() > MAX_EVENTS {
        return None;
    }
    let history = history.listed();
    let (_, property, what) =
        candidates.find(|(_, property, _)| property.holds(catalog, &history, initial))?;
    Some(format!("hint: valid with {}, which {what}", property.flag()))
}

/// The alternatives to some models, as the end of a sentence that offers these models.
pub fn offered(models: &[&str]) -> String {
    let offers = ALTERNATIVES.iter().filter(|(of, ..)| of.iter().any(|name| models.contains(name)));
    offers.map(|(_, property, what)| format!(", or {}, which {what}", property.flag())).collect()
}
