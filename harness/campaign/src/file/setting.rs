//! The keys of a cell, and their values.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use toml::Spanned;
use toml::de::{DeArray, DeInteger, DeTable, DeValue};

use super::error::{FileError, Source};
use crate::PlanCatalog;
use ordalia_store::plan::{Concurrency, Mode, Rate, Seeds, TestPlan, span, unknown};
use ordalia_store::record::read_text;

/// The maximum number of seeds of a cell. A larger number is probably a mistake.
const MAX_SEEDS: u64 = 1_000_000;

ordalia_node::named! {
    /// A key of a cell. The order is that of the matrix: the last key changes fastest.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(super) enum Key {
        Mode = "mode",
        Target = "target",
        Options = "options",
        Workload = "workload",
        Faults = "faults",
        Nodes = "nodes",
        Concurrency = "concurrency",
        Rate = "rate",
        FaultInterval = "fault-interval",
        TimeLimit = "time-limit",
        ClientTimeout = "client-timeout",
        Liveness = "liveness",
        Schedule = "schedule",
        BeyondAssumptions = "beyond-assumptions",
        Draw = "draw",
        Seeds = "seeds",
    }
}

/// A value of a key.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Setting {
    Mode(Mode),
    /// A plan with only a target.
    Target(Box<TestPlan>),
    Options(BTreeMap<String, String>),
    Nodes(u16),
    Concurrency(Concurrency),
    Rate(Rate),
    Seeds(BTreeSet<u64>),
    Span(Duration),
    /// A file, and the checksum of its content.
    Schedule(PathBuf, String),
    /// The value of a key that is true or false, and false by default.
    Switch(bool),
    /// The name of a workload, or a list of faults.
    Text(String),
}

impl Setting {
    /// Sets the value of a key in a plan. Options must be set after their target.
    pub fn apply(self, key: Key, plan: &mut TestPlan) {
        match self {
            Setting::Mode(mode) => plan.mode = mode,
            Setting::Target(other) => {
                let TestPlan { target, options, bugs, executable, hosts, .. } = *other;
                *plan = TestPlan { target, options, bugs, executable, hosts, ..std::mem::take(plan) };
            }
            Setting::Options(options) => plan.options.extend(options),
            Setting::Nodes(nodes) => plan.nodes = Some(nodes),
            Setting::Concurrency(concurrency) => plan.concurrency = Some(concurrency),
            Setting::Rate(rate) => plan.rate = Some(rate),
            Setting::Seeds(seeds) => plan.seeds = seeds.into_iter().collect(),
            Setting::Schedule(file, checksum) => {
                plan.schedule = Some(file);
                plan.schedule_checksum = Some(checksum);
            }
            Setting::Switch(on) if key == Key::Draw => plan.draw = on,
            Setting::Switch(on) => plan.beyond_assumptions = on,
            Setting::Text(text) if key == Key::Workload => plan.workload = Some(text),
            Setting::Text(text) => plan.faults = Some(text),
            Setting::Span(span) => {
                let field = match key {
                    Key::FaultInterval => &mut plan.fault_interval,
                    Key::ClientTimeout => &mut plan.client_timeout,
                    Key::Liveness => &mut plan.liveness,
                    _ => &mut plan.time_limit,
                };
                *field = Some(span);
            }
        }
    }
}

/// A value with its line.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Choice {
    pub line: usize,
    pub setting: Setting,
}

/// Parses values.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a> {
    pub source: Source<'a>,
    pub catalog: &'a dyn PlanCatalog,
}

type Value<'i> = Spanned<DeValue<'i>>;

impl Reader<'_> {
    pub fn line(&self, value: &Value<'_>) -> usize {
        self.source.line(value.span().start)
    }

    /// The error for a value of the wrong kind: what was expected, and what was found.
    pub fn unexpected(&self, value: &Value<'_>, what: &str, expected: &str) -> FileError {
        let found = match value.get_ref() {
            DeValue::String(text) => format!("{text:?}"),
            DeValue::Integer(number) => number.to_string(),
            DeValue::Float(number) => number.to_string(),
            other => format!("a value of another kind ({})", other.type_str()),
        };
        self.source.wrong(self.line(value), format!("{what}: expected {expected}, found {found}"))
    }

    /// All values of a key: the items of a list, or a single value.
    pub fn choices(&self, key: Key, value: &Value<'_>) -> Result<Vec<Choice>, FileError> {
        match value.get_ref() {
            // A list of seeds counts as one value.
            DeValue::Array(values) if key != Key::Seeds => {
                if values.is_empty() {
                    let text = format!("{} is an empty list, so the matrix is empty", key.name());
                    return Err(self.source.wrong(self.line(value), text));
                }
                values.iter().map(|value| self.choice(key, value)).collect()
            }
            _ => Ok(vec![self.choice(key, value)?]),
        }
    }

    fn choice(&self, key: Key, value: &Value<'_>) -> Result<Choice, FileError> {
        let setting = match key {
            Key::Mode => Setting::Mode(self.mode(value)?),
            Key::Target => {
                let text = self.text(value, "target", "a target such as \"NAME --option VALUE\"")?;
                let plan = TestPlan::default().with_target(&text);
                let mut plan = plan.map_err(|why| self.source.wrong(self.line(value), why))?;
                if let Some(directory) = self.source.path.parent().filter(|_| TestPlan::is_file(&plan.target))
                {
                    plan.target = directory.join(&plan.target).display().to_string();
                }
                Setting::Target(Box::new(plan))
            }
            Key::Options => Setting::Options(self.options(value)?),
            Key::Workload => Setting::Text(self.text(value, "workload", "a workload's name")?),
            Key::Faults => Setting::Text(self.faults(value)?),
            Key::Nodes => {
                let expected = "a number from 1 to 1000";
                let nodes = integer(value).and_then(|nodes| u16::try_from(nodes).ok());
                let nodes = nodes.filter(|nodes| TestPlan::SIZES.contains(nodes));
                Setting::Nodes(nodes.ok_or_else(|| self.unexpected(value, "nodes", expected))?)
            }
            Key::Concurrency => Setting::Concurrency(self.number(value, key)?),
            Key::Rate => Setting::Rate(self.number(value, key)?),
            Key::FaultInterval | Key::TimeLimit | Key::ClientTimeout | Key::Liveness => {
                let text = self.text(value, key.name(), "a duration such as \"10s\"")?;
                Setting::Span(span::parse(&text).map_err(|why| self.because(value, key, &why))?)
            }
            Key::Schedule => self.schedule(value)?,
            Key::BeyondAssumptions | Key::Draw => {
                let on = value.get_ref().as_bool();
                Setting::Switch(on.ok_or_else(|| self.unexpected(value, key.name(), "true or false"))?)
            }
            Key::Seeds => Setting::Seeds(self.seeds(value)?),
        };
        Ok(Choice { line: self.line(value), setting })
    }

    fn because(&self, value: &Value<'_>, key: Key, why: &str) -> FileError {
        self.source.wrong(self.line(value), format!("{}: {why}", key.name()))
    }

    /// Reads a value that must be a string.
    pub fn text(&self, value: &Value<'_>, what: &str, expected: &str) -> Result<String, FileError> {
        let text = value.get_ref().as_str().map(ToOwned::to_owned);
        text.ok_or_else(|| self.unexpected(value, what, expected))
    }

    fn mode(&self, value: &Value<'_>) -> Result<Mode, FileError> {
        let text = self.text(value, "mode", "\"sim\" or \"real\"")?;
        let names = Mode::ALL.map(Mode::name);
        Mode::named(&text).ok_or_else(|| self.source.wrong(self.line(value), unknown("mode", &text, names)))
    }

    fn faults(&self, value: &Value<'_>) -> Result<String, FileError> {
        let text = self.text(value, "faults", "names such as \"kill,partition\", or \"none\"")?;
        Ok(text.split(',').map(str::trim).collect::<Vec<_>>().join(","))
    }

    /// A number in the format of the command line, written as a text or a number.
    fn number<T: FromStr<Err = String>>(&self, value: &Value<'_>, key: Key) -> Result<T, FileError> {
        let text = scalar(value).ok_or_else(|| self.unexpected(value, key.name(), "a number or a text"))?;
        text.parse().map_err(|why: String| self.because(value, key, &why))
    }

    fn options(&self, value: &Value<'_>) -> Result<BTreeMap<String, String>, FileError> {
        let expected = "a table such as {reads = \"local\"}";
        let table: &DeTable<'_> =
            value.get_ref().as_table().ok_or_else(|| self.unexpected(value, "options", expected))?;
        let pairs = table.iter().map(|(name, value)| {
            let name = name.get_ref().to_string();
            let text = scalar(value).ok_or_else(|| self.unexpected(value, &name, "a text or a number"))?;
            Ok((name, text))
        });
        pairs.collect()
    }

    /// The file of a schedule. Its path is relative to the campaign's file.
    fn schedule(&self, value: &Value<'_>) -> Result<Setting, FileError> {
        let text = self.text(value, "schedule", "the path of a recorded schedule")?;
        let path =
            self.source.path.parent().map_or_else(|| text.clone().into(), |directory| directory.join(&text));
        let content = read_text(&path);
        let content =
            content.map_err(|error| self.source.wrong(self.line(value), format!("schedule: {error}")))?;
        let checksum = format!("{:08x}", crc32fast::hash(content.as_bytes()));
        Ok(Setting::Schedule(path, checksum))
    }

    fn seeds(&self, value: &Value<'_>) -> Result<BTreeSet<u64>, FileError> {
        match value.get_ref() {
            DeValue::Array(values) => self.listed_seeds(value, values),
            _ => self.some_seeds(value),
        }
    }

    fn listed_seeds(&self, list: &Value<'_>, values: &DeArray<'_>) -> Result<BTreeSet<u64>, FileError> {
        let mut all = BTreeSet::new();
        for value in values {
            all.extend(self.some_seeds(value)?);
        }
        match all.len() as u64 {
            0 => Err(self.source.wrong(self.line(list), "seeds is an empty list, so the matrix is empty")),
            1..=MAX_SEEDS => Ok(all),
            more => Err(self.too_many(list, more)),
        }
    }

    /// Reads a range of seeds, or one seed.
    fn some_seeds(&self, value: &Value<'_>) -> Result<BTreeSet<u64>, FileError> {
        if let Some(text) = value.get_ref().as_str() {
            let range = Seeds::parse_range(text).map_err(|why| self.because(value, Key::Seeds, &why))?;
            return match range.end - range.start {
                0..=MAX_SEEDS => Ok(range.collect()),
                more => Err(self.too_many(value, more)),
            };
        }
        let seed = integer(value);
        let expected = "a range such as \"0..20\" or a list of seeds";
        seed.map(|seed| BTreeSet::from([seed])).ok_or_else(|| self.unexpected(value, "seeds", expected))
    }

    fn too_many(&self, value: &Value<'_>, found: u64) -> FileError {
        let text = format!("seeds: expected at most {MAX_SEEDS}, found {found}");
        self.source.wrong(self.line(value), text)
    }
}

/// A non-negative integer.
pub(super) fn integer(value: &Value<'_>) -> Option<u64> {
    let number: &DeInteger<'_> = value.get_ref().as_integer()?;
    u64::from_str_radix(number.as_str(), number.radix()).ok()
}

/// A text or a number, as a text.
fn scalar(value: &Value<'_>) -> Option<String> {
    match value.get_ref() {
        DeValue::String(text) => Some(text.to_string()),
        DeValue::Integer(number) if number.radix() == 10 => Some(number.as_str().to_owned()),
        DeValue::Float(number) => Some(number.as_str().to_owned()),
        DeValue::Boolean(truth) => Some(truth.to_string()),
        _ => None,
    }
}
