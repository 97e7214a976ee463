//! Parses a target file. Every error includes the file name and line number.

use ordalia_runner::target::TargetError;
use ordalia_store::plan::{Setting, unknown};
use serde::Deserialize;
use toml::de::{DeTable, DeValue, Deserializer};

use super::TargetFile;
use super::check::{self, LocatedError};
use crate::template::Values;

/// Keys that `[when]` cannot override, because they are read before the options are known.
const FIXED_KEYS: [&str; 3] = ["name", "directory", "options"];

/// The most options of a target, and the most values of all its options. The file is validated once for each value.
const MAX_OPTIONS: usize = 100;
const MAX_OPTION_VALUES: usize = 1_000;

/// The unparsed text of a target file.
#[derive(Clone, Debug)]
pub(crate) struct Source {
    /// The file's path, for error messages.
    pub name: String,
    pub text: String,
    /// Maps each line to its original line number, if the text was generated from another file.
    pub lines: Vec<usize>,
}

impl Source {
    pub fn new(name: String, text: String) -> Self {
        Self { name, text, lines: Vec::new() }
    }

    /// Parses the file with the given option values, using defaults for the remaining options.
    pub fn read(&self, given: &Values) -> Result<TargetFile, TargetError> {
        self.try_read(given).map_err(|(at, why)| {
            let line = self.text.bytes().take(at).filter(|byte| *byte == b'\n').count();
            TargetError::Config(format!(
                "{}:{}: {why}",
                self.name,
                self.lines.get(line).copied().unwrap_or(line + 1)
            ))
        })
    }

    fn try_read(&self, given: &Values) -> Result<TargetFile, LocatedError> {
        let mut root = DeTable::parse(&self.text).map_err(|error| explain_error(&error))?;
        check_option_count(root.get_ref())?;
        let when = root.get_mut().remove("when");
        let deserialize =
            |root| TargetFile::deserialize(Deserializer::from(root)).map_err(|error| explain_error(&error));
        let options = deserialize(root.clone())?.options;
        for (name, values) in when.iter().map(table).next().transpose()?.into_iter().flatten() {
            let at = name.span().start;
            let name = name.get_ref().as_ref();
            let option = options
                .get(name)
                .ok_or_else(|| (at, unknown("option", name, options.keys().map(String::as_str))))?;
            for (value, changes) in table(values)? {
                let at = value.span().start;
                let value = value.get_ref().to_string();
                if !option.values.contains(&value) {
                    return Err((
                        at,
                        unknown(
                            &format!("value of {name}"),
                            &value,
                            option.values.iter().map(String::as_str),
                        ),
                    ));
                }
                let changes = table(changes)?;
                check_overridable(changes)?;
                if given.get(name).or(option.default_value()) == Some(&value) {
                    remove_overridden_defaults(root.get_mut(), changes);
                    merge(root.get_mut(), changes);
                }
            }
        }
        let mut file = deserialize(root.clone())?;
        file.complete();
        check::all(&mut file, root.get_ref())?;
        file.table =
            Deserialize::deserialize(Deserializer::from(root)).map_err(|error| explain_error(&error))?;
        Ok(file)
    }
}

fn check_option_count(root: &DeTable<'_>) -> Result<(), LocatedError> {
    let Some(options) = root.get("options") else { return Ok(()) };
    let at = options.span().start;
    let options = table(options)?;
    let lists = options
        .values()
        .filter_map(|option| option.get_ref().as_table()?.get("values")?.get_ref().as_array());
    let values: usize = lists.map(|list| list.len()).sum();
    if options.len() > MAX_OPTIONS || values > MAX_OPTION_VALUES {
        let why = format!(
            "expected at most {MAX_OPTIONS} options with {MAX_OPTION_VALUES} values in all, found {} with {values}",
            options.len()
        );
        return Err((at, why));
    }
    Ok(())
}

fn table<'a, 'i>(value: &'a toml::Spanned<DeValue<'i>>) -> Result<&'a DeTable<'i>, LocatedError> {
    value
        .get_ref()
        .as_table()
        .ok_or_else(|| (value.span().start, "expected a table such as [when.OPTION.VALUE]".to_owned()))
}

fn check_overridable(changes: &DeTable<'_>) -> Result<(), LocatedError> {
    for key in FIXED_KEYS {
        if let Some(value) = changes.get(key) {
            return Err((
                value.span().start,
                format!("`{key}` cannot depend on an option; set it outside [when]"),
            ));
        }
    }
    Ok(())
}

/// Removes the `[defaults]` entries that `changes` overrides. As with a command-line flag, a setting replaces any entry
/// for the same setting, however its key is spelled, and any entry that conflicts with it.
fn remove_overridden_defaults(root: &mut DeTable<'_>, changes: &DeTable<'_>) {
    let Some(DeValue::Table(defaults)) = root.get_mut("defaults").map(toml::Spanned::get_mut) else { return };
    let Some(DeValue::Table(overrides)) = changes.get("defaults").map(toml::Spanned::get_ref) else { return };
    for new in overrides.keys().filter_map(|key| Setting::find(key.get_ref())) {
        let is_replaced = |old: &Setting| old.spec.name == new.spec.name || old.conflicts_with(new);
        for (key, value) in std::mem::take(defaults) {
            if !Setting::find(key.get_ref()).is_some_and(is_replaced) {
                defaults.insert(key, value);
            }
        }
    }
}

fn merge<'i>(into: &mut DeTable<'i>, changes: &DeTable<'i>) {
    for (key, value) in changes {
        match (into.get_mut(key).map(toml::Spanned::get_mut), value.get_ref()) {
            (Some(DeValue::Table(into)), DeValue::Table(changes)) => merge(into, changes),
            _ => drop(into.insert(key.clone(), value.clone())),
        }
    }
}

/// Returns whether `key` is a top-level key. Placing one after a table header is a common mistake, because TOML then
/// assigns it to that table.
fn is_top_level_key(key: &str) -> bool {
    let alone = format!("{key} = 0");
    DeTable::parse(&alone).is_ok_and(|root| {
        !TargetFile::deserialize(Deserializer::from(root))
            .is_err_and(|error| error.message().starts_with("unknown field"))
    })
}

/// Rewrites a TOML error to be more helpful, for example by suggesting the closest name. Serde's messages have the
/// form ``unknown field `a`, expected one of `b`, `c` ``.
fn explain_error(error: &toml::de::Error) -> LocatedError {
    let message = error.message();
    let mut names = message.split('`').skip(1).step_by(2);
    let why = match (message.split(" `").next(), names.next()) {
        (Some("unknown field"), Some(name)) if is_top_level_key(name) => {
            format!(
                "{}; or move it to the top of the file, before the first table",
                unknown("key", name, names)
            )
        }
        (Some("unknown field"), Some(name)) => unknown("key", name, names),
        (Some("unknown variant"), Some(name)) => unknown("value", name, names),
        (Some("missing field"), Some(name)) => {
            format!("{name:?} is missing; run `ordalia target new NAME` to generate an example")
        }
        _ if message.starts_with("cannot extend value of type array") => {
            format!("{message}; to use [faults.NAME] tables, move the `faults` list to `kinds` in [faults]")
        }
        _ => message.to_owned(),
    };
    (error.span().map_or(0, |span| span.start), why)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_and_their_values_are_limited() {
        let error = |options: usize, values: usize| {
            let values = Vec::from_iter((0..values).map(|value| value.to_string()));
            let text = (0..options).map(|option| format!("[options.o{option}]\nvalues = {values:?}\n"));
            Source::new("t.toml".to_owned(), text.collect()).read(&Values::new()).err().unwrap().to_string()
        };
        assert!(error(101, 1).contains("t.toml:1: expected at most 100 options"), "{}", error(101, 1));
        assert!(error(1, 1_001).ends_with("1000 values in all, found 1 with 1001"), "{}", error(1, 1_001));
        assert!(!error(100, 10).contains("at most"), "{}", error(100, 10));
    }
}
