//! The directory of a test of Jepsen or Maelstrom: its history, and what it says about the test.
//!
//! The verdict of the test never becomes ours, but its failure keeps a default check from passing. Every setting that is used is named in a notice, and a flag overrides it.

mod directory;
mod requirements;
mod results;
mod settings;

use crate::check::Source;
use std::path::Path;

use crate::Error;
pub use directory::history_file;
use ordalia_checker::transactions::Level;
use ordalia_checker::{Judgement, TestVerdict, Verdict};
use ordalia_history::{Event, EventType, PackedEvents, Value};
pub use requirements::Requirements;
use settings::Settings;

use super::{levels, properties};
use crate::check::Check;

/// A test of Jepsen or Maelstrom.
pub struct Test {
    /// The name of the test and the time of its start, as its directories are called.
    pub title: String,
    settings: Settings,
    /// What the test demands of the outcomes of operations. Nothing, if flags say what to check.
    pub requirements: Requirements,
}

impl Test {
    /// The test of a history that has one of Jepsen's names for it.
    pub fn new(check: &Check) -> Option<Self> {
        let file = check.file.canonicalize().ok()?;
        if !directory::is_history(&check.file) {
            return None;
        }
        let directory = file.parent()?;
        let name = |path: Option<&Path>| Some(path?.file_name()?.to_string_lossy().into_owned());
        let names = [name(directory.parent()), name(Some(directory))];
        let is_dated =
            names[1].as_ref().is_some_and(|name| name.starts_with(|first: char| first.is_ascii_digit()));
        let settings =
            Settings::read(directory, names[usize::from(!is_dated)].as_deref().unwrap_or_default());
        let is_specified = check.model.is_some()
            || check.level.is_some()
            || !check.checkers.is_empty()
            || !check.keys.is_empty();
        let requirements = if is_specified { Requirements::default() } else { settings.requirements };
        let title = Vec::from_iter(names.into_iter().skip(usize::from(!is_dated)).flatten()).join(" · ");
        Some(Self { title, settings, requirements })
    }

    /// Whether Maelstrom has run the test.
    pub fn is_of_maelstrom(&self) -> bool {
        self.settings.is_of_maelstrom
    }

    /// Whether the test has checked linearizability with Knossos.
    pub fn uses_knossos(&self) -> bool {
        self.settings.uses_knossos
    }

    /// Whether a stale read of a set fails the test.
    pub fn forbids_stale_reads(&self) -> bool {
        self.settings.forbids_stale_reads
    }

    /// Handles a test that has failed although our verdict is valid. If `is_guessed`, the user asked about the test as a whole and
    /// we may have missed one of its checkers, so the verdict becomes unknown. Otherwise there is only a notice.
    pub fn compare(&self, is_guessed: bool, verdict: &mut TestVerdict, source: &mut Source) {
        if verdict.valid != Verdict::Valid || !self.settings.has_failed {
            return;
        }
        let why = "results.edn reports the test as invalid, so the original test may have checked more than \
             this verdict covers";
        if is_guessed {
            let mut judgement = Judgement::new(Verdict::Unknown);
            let remedy = "to check only one property, select it with --checker, --model or --level";
            judgement.unknown("test-failed", format!("{why}; {remedy}"));
            verdict.add("results", judgement);
        } else {
            source.notice(why);
        }
    }

    /// The isolation level that the test expects, if the directory says so.
    ///
    /// # Errors
    /// Fails if that level is not supported.
    pub fn level(&self, source: &mut Source) -> Result<Option<Level>, Error> {
        let Some((names, origin)) = &self.settings.levels else {
            source.notice(
                "the test directory does not specify an isolation level, so the strongest is checked, \
                 as in Elle; override with --level",
            );
            return Ok(None);
        };
        let level = levels::strongest(names, origin)?;
        source.notice(format!("using isolation level {level}, from {origin}; override with --level"));
        Ok(Some(level))
    }

    /// The initial value of the test's registers, unless it is nil.
    ///
    /// Few logs have the model. Tests with Knossos begin with nil or with 0, so there the first result tells them apart.
    /// `packed` has the events of a history of registers.
    pub fn initial(&self, packed: Option<&PackedEvents>, source: &mut Source) -> Option<Value> {
        let (initial, origin) = match &self.settings.initial {
            Some(Value::Null) => return None,
            Some(initial) => (initial.clone(), "from :model in jepsen.log"),
            None if self.uses_knossos()
                && !self.is_of_maelstrom()
                && packed.is_some_and(begins_with_zero) =>
            {
                (
                    0.into(),
                    "because the test directory does not specify one, and 0 is observed before it is \
                     written",
                )
            }
            None => return None,
        };
        source.notice(format!("using the initial value {initial}, {origin}; override with --initial"));
        Some(initial)
    }

    /// Gives the settings of the test's bank to the flags that were left out.
    pub fn configure_bank(&self, check: &mut Check, source: &mut Source) {
        if !check.checkers.iter().any(|name| name == properties::BANK) {
            return;
        }
        if let (None, Some(total)) = (check.total, self.settings.total) {
            check.total = Some(total);
            source.notice(format!("using the total {total}, from :total-amount in jepsen.log"));
        }
        if self.settings.allows_negative_balances && !check.negative_balances {
            check.negative_balances = true;
            source.notice("allowing negative balances, because of :negative-balances? in jepsen.log");
        }
    }
}

/// Whether the first value that is seen in a register is a 0 that nobody has begun to write.
fn begins_with_zero(events: &PackedEvents) -> bool {
    let evidence = |event: &Event| match (event.f.as_str(), event.kind) {
        ("write", EventType::Invoke) => (event.value == 0).then_some(false),
        ("read", EventType::Ok) => (!event.value.is_null()).then(|| event.value == 0),
        ("cas", EventType::Ok) => Some(event.value[0] == 0),
        _ => None,
    };
    let first = events.find(&mut |event| event.process.is_client() && evidence(event).is_some());
    first.is_some_and(|event| evidence(&event) == Some(true))
}
