//! The steps of a check: validate the settings, read the file, and judge its transactions or its objects.

use ordalia_checker::transactions::Level;
use ordalia_history::{ImportSetting, LoadedHistory, PackedEvents, Value};

use super::input::{self, Input};
use super::jepsen::{self, Test};
use super::model::make;
use super::{
    Check, HistoryCheckResult, Phase, Source, any_initial, choice, flags, levels, objects, properties,
    recognition, transactions, unsupported,
};
use crate::{Catalog, Error};
use ordalia_external::programs;

impl Check {
    /// Checks the history, and writes the requested files. `catalog` has the checkers other than linearizability and isolation.
    ///
    /// # Errors
    /// Fails with [`Error::Usage`] if a setting is unknown or has no effect, or if the model cannot be guessed. Fails
    /// otherwise if the file cannot be read as a history, or if a file cannot be written.
    pub fn run(&self, catalog: &Catalog) -> Result<HistoryCheckResult, Error> {
        let input = self.file.canonicalize().ok();
        let mut outputs = [&self.html, &self.minimal, &self.certificate].into_iter().flatten();
        if let Some(path) = outputs.find(|path| input.is_some() && path.canonicalize().ok() == input) {
            return Err(Error::usage(format!(
                "{} is the history itself; choose another output file",
                path.display()
            )));
        }
        // The check fills in the settings that follow from the file and its directory.
        let mut check = self.clone();
        read_and_judge(catalog, &mut check).or_else(unsupported::as_unknown)
    }

    /// Reads all events in the history without checking them. Set `keeps_plain_keys` if the caller uses
    /// `--plain-keys` itself, so that the flag is accepted even if it does not affect parsing.
    ///
    /// # Errors
    /// Fails if the file cannot be read as a history, or if a reader setting has no effect.
    pub fn read(&self, keeps_plain_keys: bool) -> Result<LoadedHistory, Error> {
        let mut check = self.clone();
        check.file = jepsen::history_file(self)?;
        let mut source = input::read_events(&check)?;
        if keeps_plain_keys {
            source.reading.idle.retain(|setting| *setting != ImportSetting::PlainKeys);
        }
        flags::for_reading(&mut source)?;
        Ok(source.recorded)
    }
}

fn read_and_judge(catalog: &Catalog, check: &mut Check) -> Result<HistoryCheckResult, Error> {
    // Errors in the settings are reported before a large file is read, as far as they do not depend on it.
    check.level = check.level_name.as_deref().map(levels::named).transpose()?;
    let has_any_initial = any_initial::is_asked(check);
    let initial = if has_any_initial { None } else { check.initial_value()? };
    let initial = initial.as_ref();
    let mut as_transactions = choice::as_transactions(check)?;
    any_initial::check_flags(check, as_transactions)?;
    let others = properties::named(catalog, check, initial)?;
    if as_transactions == Some(false) {
        if let Some(model) = &check.model {
            make(model, initial, check.algorithm())?;
        }
        flags::for_objects(check, check.model.as_deref(), &others, initial)?;
    }
    if has_any_initial {
        as_transactions = Some(false);
    }

    check.file = jepsen::history_file(check)?;
    let test = Test::new(check);
    // The names of the user's own operations say nothing about their values.
    let has_programs = check.model.iter().chain(&check.checkers).any(|name| programs::named(name).is_some());
    let reading = check.observer.enter(Phase::Reading);
    let input = input::read(check, as_transactions, initial, !has_programs)?;
    drop(reading);

    match input {
        Input::Transactions(mut history, mut source) => {
            flags::for_transactions(check, &history, source.format, initial)?;
            if let (None, Some(test)) = (check.level, &test) {
                check.level = test.level(&mut source)?.filter(|level| *level != Level::STRICT);
            }
            let _checking = check.observer.enter(Phase::Isolation);
            transactions::judge(catalog, check, test.as_ref(), &mut history, source)
        }
        Input::Events(events, source) => {
            judge_objects(catalog, check, test.as_ref(), initial, events, source)
        }
    }
}

/// Chooses the checkers and the initial value that the user has left open, and judges the objects.
fn judge_objects(
    catalog: &Catalog,
    check: &mut Check,
    test: Option<&Test>,
    initial: Option<&Value>,
    events: PackedEvents,
    mut source: Source,
) -> Result<HistoryCheckResult, Error> {
    let is_guessed = check.model.is_none() && check.checkers.is_empty() && !any_initial::is_asked(check);
    let packed = if is_guessed && !recognition::is_of_registers(&events) {
        input::unpack(check, &events, &mut source)?;
        drop(events);
        check.checkers.extend(recognition::checker(catalog, &mut source, test));
        None
    } else {
        Some(events)
    };
    if let Some(test) = test {
        test.configure_bank(check, &mut source);
    }

    // An explicit initial value takes precedence, followed by the test directory's and then the file
    // format's.
    let mut implied = None;
    if check.initial.is_none() {
        if let Some(test) = test
            && check.checkers.is_empty()
        {
            implied = test.initial(packed.as_ref(), &mut source);
        }
        if implied.is_none() {
            implied = input::implied_initial(check, &mut source);
        }
    }
    objects::judge(catalog, check, test, initial.or(implied.as_ref()), is_guessed, packed, source)
}

#[cfg(test)]
mod tests {
    use ordalia_checker::Verdict;
    use serde_json::json;

    use super::*;

    /// Checks a history in which a write of 1 ends at the time 2, and then a read of nil is invoked at this time.
    fn verdict_with_read_at(time: u64) -> Verdict {
        let events = [
            json!({"time": 1, "process": 0, "type": "invoke", "f": "write", "value": 1}),
            json!({"time": 2, "process": 0, "type": "ok", "f": "write", "value": 1}),
            json!({"time": time, "process": 1, "type": "invoke", "f": "read", "value": null}),
            json!({"time": 5, "process": 1, "type": "ok", "f": "read", "value": null}),
            json!({"time": 6, "process": 1, "type": "invoke", "f": "read", "value": null}),
            json!({"time": 7, "process": 1, "type": "ok", "f": "read", "value": 1}),
        ];
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, events.map(|event| format!("{event}\n")).concat()).unwrap();
        Check::new(file.path()).run(&Catalog::default()).unwrap().verdict.valid
    }

    #[test]
    fn a_stale_read_is_found_with_a_guessed_model() {
        assert_eq!(verdict_with_read_at(3), Verdict::Invalid);
    }

    #[test]
    fn equal_times_do_not_order_two_processes() {
        assert_eq!(verdict_with_read_at(2), Verdict::Valid);
    }
}
