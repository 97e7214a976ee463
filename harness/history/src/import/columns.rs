//! The fields of a file: which of ours each one is, whether it was used, and whether an ignored one may matter.
//!
//! A field that is ignored although it has the outcome, the key, an argument or a result leads to a wrong verdict. So such
//! a file is refused until the user maps or ignores the field.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;
use foldhash::{HashMap, HashSet};
use serde_json::Value;

use super::fields::{FIELDS, Field};
use super::settings::{ARGUMENT, ImportOptions, RESULT};
use super::unused_data::UnusedData;
use super::words::{NameHint, folded, is_data, is_failure, kind, text};
use crate::name::SharedName;
use crate::read_error::excerpt;
use crate::{EventType, ImportReport, ImportSetting, Name, ParseError};

/// The most different fields of a file.
const MAX_COLUMNS: usize = 10_000;
/// The most different values of an ignored field that are remembered.
const MAX_VALUES: usize = 1024;
/// The most different names of operations that are remembered.
const MAX_NAMES: usize = 64;

/// One field of a file.
pub(super) struct Column {
    /// The name in the file.
    pub name: String,
    /// Which of our fields this column can be, and its rank among the candidates for that field. The lowest rank wins.
    pub role: Option<(Field, usize)>,
    /// Whether the user has mapped this column to one of our fields.
    pub is_mapped: bool,
    pub is_in_first_record: bool,
    pub hint: NameHint,
    pub used_as: Option<Field>,
    /// Whether it is a member of the input or of the output of an operation of Porcupine.
    pub is_member: bool,
    /// Whether the user has said that it does not matter.
    is_dismissed: bool,
    ignored: IgnoredValues,
    unused: UnusedData,
}

/// A summary of a field's values in the client completions that ignored it.
#[derive(Default)]
struct IgnoredValues {
    count: u64,
    first_line: u64,
    hashes: HashSet<u64>,
    /// Whether a value was neither a text nor an integer.
    has_others: bool,
    /// For operations that were taken for ok: how many had false and true (or a word for success), and the last line.
    signals: [u64; 2],
    signal_line: u64,
    /// The names of the operations that have this ignored field.
    operations: Vec<Name>,
    /// If its values are objects with a member that is named like a key: the first value of that member, and whether it varies.
    inner_key: Option<(Value, bool)>,
    /// Its last value that was a number, and whether any number was less than the one before it.
    last_number: Option<f64>,
    goes_back: bool,
}

/// The evidence that an operation succeeded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SuccessEvidence {
    /// The record has Jepsen's `:type :ok`, or the operation was not ok.
    Certain,
    /// A field of the record says that the operation succeeded.
    Stated,
    /// The operation has returned, and none of the fields in use states its outcome.
    Assumed,
}

/// All fields of a file.
pub(super) struct Columns<'a> {
    import: &'a ImportOptions,
    pub all: Vec<Column>,
    by_name: HashMap<String, usize>,
    pub is_first_record: bool,
    /// The number of completions of clients.
    completions: u64,
    /// The number of records of clients.
    records: u64,
    pub assumed_ok: u64,
    /// The names of the operations that have a value in some record.
    with_values: Vec<Name>,
}

impl<'a> Columns<'a> {
    pub fn new(import: &'a ImportOptions) -> Self {
        Self {
            import,
            all: Vec::new(),
            by_name: HashMap::default(),
            is_first_record: true,
            completions: 0,
            records: 0,
            assumed_ok: 0,
            with_values: Vec::new(),
        }
    }

    /// The position in `all` of the field with this name.
    pub fn find(&mut self, name: &str, line: u64) -> Result<usize, ParseError> {
        if let Some(at) = self.by_name.get(name) {
            return Ok(*at);
        }
        if self.all.len() == MAX_COLUMNS {
            return Err(ParseError::limit(line, format!("at most {MAX_COLUMNS} different fields")));
        }
        let plain = folded(name);
        let is_dismissed = self.import.ignored.iter().any(|ignored| folded(ignored) == plain);
        let mapped = self.import.mapped(&plain);
        self.by_name.insert(name.to_owned(), self.all.len());
        self.all.push(Column {
            name: name.to_owned(),
            role: if is_dismissed { None } else { self.import.role(name) },
            is_mapped: mapped.is_some(),
            is_in_first_record: self.is_first_record,
            hint: NameHint::new(name),
            used_as: None,
            is_member: false,
            is_dismissed,
            ignored: IgnoredValues::default(),
            unused: UnusedData::default(),
        });
        Ok(self.all.len() - 1)
    }

    /// Notes that an operation with this name has an argument or a result.
    pub fn note_value(&mut self, f: &Name) {
        remember(&mut self.with_values, f);
    }

    /// Notes the ignored fields of any record of a client, because they may be its arguments or its results.
    #[inline]
    pub fn note_unused(&mut self, f: &Name, fields: &[(usize, Value)], line: u64) {
        self.records += 1;
        for (at, value) in fields {
            let column = &mut self.all[*at];
            column.unused.add(value, column.is_member, f, line);
        }
    }

    /// Looks at the ignored fields of a client's completion.
    ///
    /// # Errors
    /// Fails if the operation is taken to be ok, but an ignored field says otherwise.
    pub fn ignore(
        &mut self,
        f: &Name,
        fields: &[(usize, Value)],
        success: SuccessEvidence,
        line: u64,
    ) -> Result<(), ParseError> {
        self.completions += 1;
        self.assumed_ok += u64::from(success == SuccessEvidence::Assumed);
        for (at, value) in fields {
            let column = &mut self.all[*at];
            if column.is_dismissed || value.is_null() {
                continue;
            }
            // A cas is the one operation whose result is a truth value.
            let denies_cas = *f == "cas"
                && *value == false
                && success != SuccessEvidence::Certain
                && column.hint == NameHint::Nothing;
            if denies_cas || column.denies(success, value) {
                return Err(
                    column.outcome_error(line, &format!("contains {}", excerpt(text(value).as_bytes())))
                );
            }
            column.observe(value, success, line);
            remember(&mut column.ignored.operations, f);
        }
        Ok(())
    }

    /// Writes down what became of the fields. `judges_values` says whether a field can be taken for a key or a session by its
    /// values alone, and `has_objects` whether the operations are on objects, and not transactions with keys inside.
    ///
    /// # Errors
    /// Fails if an ignored field looks like the outcome, the key, the time, an argument or a result.
    pub fn finish(
        &self,
        judges_values: bool,
        has_objects: bool,
        reading: &mut ImportReport,
    ) -> Result<(), ParseError> {
        // An ignored field that matters would change the verdict. Refuse the history if a field looks like the
        // outcome or the value.
        if let Some(column) = self.all.iter().find(|column| column.has_mixed_signals(self.assumed_ok)) {
            return Err(column.outcome_error(column.ignored.signal_line, "varies between operations"));
        }
        // Operations without values, such as those on locks, have nothing else to name their object.
        let has_key = self.all.iter().any(|column| column.used_as == Some(Field::Key));
        let is_name = |column: &&Column| folded(&column.name) == "name" && column.varies();
        if has_objects
            && !has_key
            && self.with_values.is_empty()
            && let Some(column) = self.all.iter().find(is_name)
        {
            return Err(column.key_error(None));
        }
        if let Some(column) = self.all.iter().find(|column| judges_values && self.has_the_values(column)) {
            return Err(column.value_error(self.with_values.is_empty()));
        }

        // Refuse it too if a field looks like the time or the key.
        let is_used = |field| self.all.iter().any(|column| column.used_as == Some(field));
        let has_times = is_used(Field::Time) || is_used(Field::Call);
        if let Some(column) = self.all.iter().find(|column| !has_times && column.is_unsorted_time()) {
            return Err(column.time_error());
        }
        let has_groups = |column: &Column| judges_values && column.has_groups(self.completions);
        let is_key = |column: &&Column| match column.hint {
            NameHint::KeySpace => column.varies(),
            NameHint::Key => !is_used(Field::Key) && column.varies(),
            _ => !is_used(Field::Key) && (has_groups(column) || judges_values && column.has_inner_keys()),
        };
        if has_objects && let Some(column) = self.all.iter().find(is_key) {
            return Err(column.key_error(self.all.iter().find(|column| column.used_as == Some(Field::Key))));
        }
        self.require_used_data(judges_values && has_objects)?;

        // The history is accepted. Record how its fields were read.
        let is_session = |column: &&Column| match column.hint {
            NameHint::Session => column.ignored.count > 0,
            NameHint::Process => !is_used(Field::Process) && column.ignored.count > 0,
            _ => !is_used(Field::Process) && has_groups(column),
        };
        reading.session_candidate = self.all.iter().find(is_session).map(|column| column.name.clone());
        reading.assumed_ok = self.assumed_ok;
        for column in &self.all {
            match column.used_as {
                Some(field) => drop(reading.used.insert(column.name.clone(), FIELDS[field as usize].0)),
                None => drop(reading.ignored.insert(column.name.clone())),
            }
        }
        reading.idle.extend(self.idle());
        Ok(())
    }

    /// Fails if an argument or a result was ignored. With `judges_names`, any field may be one if it is named so.
    fn require_used_data(&self, judges_names: bool) -> Result<(), ParseError> {
        for column in &self.all {
            let may_matter = column.is_member || judges_names && !column.unused.is_constant(self.records);
            if may_matter
                && !column.is_dismissed
                && is_data(&column.name, column.is_member)
                && let Some(error) = column.unused.error(&column.name)
            {
                return Err(error);
            }
        }
        Ok(())
    }

    /// Whether an ignored field appears to hold the missing operation values: it occurs only in operations
    /// without a value, and either other operations do have values, or its values recur as they would across
    /// writes and reads.
    fn has_the_values(&self, column: &Column) -> bool {
        let IgnoredValues { count, hashes, operations, has_others, .. } = &column.ignored;
        let repeats = column.varies() && (hashes.len() as u64) < *count && !has_others;
        matches!(column.hint, NameHint::Nothing | NameHint::Code)
            && column.used_as.is_none()
            && !operations.is_empty()
            && !operations.iter().any(|f| self.with_values.contains(f))
            && (!self.with_values.is_empty() || repeats && column.hint == NameHint::Nothing)
    }

    /// The settings that name no field of the file, or one that is not used as they say.
    fn idle(&self) -> impl Iterator<Item = ImportSetting> {
        let named = |name: &str| {
            let plain = folded(name);
            self.all.iter().filter(move |column| folded(&column.name) == plain)
        };
        let is_used = move |ours: &str, theirs: &str| {
            named(theirs).any(|column| column.used_as.is_some_and(|field| FIELDS[field as usize].0 == ours))
        };
        let maps = self.import.fields.iter().filter(move |(ours, theirs)| {
            !(is_used(ours, theirs) || ours == "key" && theirs.ends_with(ARGUMENT))
        });
        let ignored =
            self.import.ignored.iter().filter(|name| !name.ends_with(RESULT) && !name.ends_with(ARGUMENT));
        let ignored = ignored.filter(move |name| named(name).next().is_none());
        maps.map(|(ours, theirs)| ImportSetting::Map(ours.clone(), theirs.clone()))
            .chain(ignored.cloned().map(ImportSetting::Ignore))
    }
}

fn remember(names: &mut Vec<Name>, f: &Name) {
    if names.len() < MAX_NAMES && !names.iter().any(|name| name.is_copy_of(f)) && !names.contains(f) {
        names.push(f.clone());
    }
}

impl Column {
    /// Whether this value of the ignored field contradicts the success of its operation.
    fn denies(&self, success: SuccessEvidence, value: &Value) -> bool {
        let is_other_outcome =
            || value.is_string() && matches!(kind(value), Some(EventType::Fail | EventType::Info));
        match (success, self.hint.is_ok(value)) {
            (SuccessEvidence::Certain, _) | (_, Some(true)) | (SuccessEvidence::Stated, None) => false,
            (SuccessEvidence::Stated, Some(false)) => value.is_boolean() || is_failure(value),
            (SuccessEvidence::Assumed, Some(false)) => true,
            (SuccessEvidence::Assumed, None) if self.hint == NameHint::Nothing => {
                is_failure(value) || is_other_outcome()
            }
            // `info` is also a level of logging.
            (SuccessEvidence::Assumed, None) => is_failure(value),
        }
    }

    fn observe(&mut self, value: &Value, success: SuccessEvidence, line: u64) {
        let ignored = &mut self.ignored;
        if ignored.count == 0 {
            ignored.first_line = line;
        }
        ignored.count += 1;
        if let Some(number) = value.as_f64().or_else(|| value.as_str()?.parse().ok()) {
            ignored.goes_back |= ignored.last_number.replace(number).is_some_and(|last| number < last);
        }
        ignored.has_others |= !(value.is_string() || value.is_i64() || value.is_u64());
        if ignored.hashes.len() < MAX_VALUES {
            ignored.hashes.insert(FixedState::default().hash_one(value));
        }
        if let Some((_, key)) =
            value.as_object().into_iter().flatten().find(|(name, _)| NameHint::new(name) == NameHint::Key)
        {
            let (first, varies) = ignored.inner_key.get_or_insert_with(|| (key.clone(), false));
            *varies |= first != key;
        }
        let signal = match self.hint {
            _ if success != SuccessEvidence::Assumed => None,
            NameHint::Abort | NameHint::Error => None,
            NameHint::Success | NameHint::Code => Some(true),
            _ => value.as_bool().or_else(|| (kind(value) == Some(EventType::Ok)).then_some(true)),
        };
        if let Some(signal) = signal {
            ignored.signals[usize::from(signal)] += 1;
            ignored.signal_line = line;
        }
    }

    /// Whether this column is true, or says ok, for only some of the operations that are taken to be ok.
    fn has_mixed_signals(&self, assumed_ok: u64) -> bool {
        self.ignored.signals.iter().any(|count| (1..assumed_ok).contains(count))
    }

    fn varies(&self) -> bool {
        self.used_as.is_none() && self.ignored.hashes.len() > 1
    }

    /// Whether the name of the column says nothing, and the column divides all operations into groups, as keys and sessions do.
    fn has_groups(&self, completions: u64) -> bool {
        let IgnoredValues { count, ref hashes, has_others, .. } = self.ignored;
        let repeats = hashes.len() < MAX_VALUES && 4 * hashes.len() as u64 <= 3 * count;
        self.hint == NameHint::Nothing
            && self.role.is_none()
            && self.varies()
            && count == completions
            && repeats
            && !has_others
    }

    fn outcome_error(&self, line: u64, what: &str) -> ParseError {
        let name = &self.name;
        let ours = if self.hint == NameHint::Error { "error" } else { "type" };
        let result =
            (self.hint == NameHint::Code).then(|| format!("--map output={name} if it is the result, "));
        let result = result.unwrap_or_default();
        let why = format!(
            "the unused field {name} looks like an outcome and {what}, so the operation cannot be \
             assumed to be ok; use --map {ours}={name}, {result}or --ignore {name}"
        );
        ParseError::Ambiguous { line, why }
    }

    /// Whether the column has a time-like name and would order the events differently from the file.
    fn is_unsorted_time(&self) -> bool {
        let name = folded(&self.name);
        let is_time =
            ["time", "clock", "stamp"].iter().any(|word| name.contains(word)) && !name.contains("timeout");
        is_time && self.used_as.is_none() && self.ignored.goes_back
    }

    fn time_error(&self) -> ParseError {
        let name = &self.name;
        let why = format!(
            "the unused field {name} looks like a timestamp, but the file is not sorted by it; use \
             --map time={name}, or --ignore {name}"
        );
        ParseError::Ambiguous { line: self.ignored.first_line, why }
    }

    fn has_inner_keys(&self) -> bool {
        self.ignored.inner_key.as_ref().is_some_and(|(_, varies)| *varies)
    }

    fn value_error(&self, are_all_missing: bool) -> ParseError {
        let name = &self.name;
        let f = self.ignored.operations.first().map_or("", Name::as_str);
        let ours = if are_all_missing { "value" } else { "output" };
        let why = format!(
            "no {f} has a value, and the unused field {name} looks like one; use --map {ours}={name}, or --ignore {name}"
        );
        ParseError::Ambiguous { line: self.ignored.first_line, why }
    }

    fn key_error(&self, key: Option<&Self>) -> ParseError {
        let name = &self.name;
        let both = key.map(|key| format!(",key={}", key.name)).unwrap_or_default();
        let quote = if format!("{name}{both}").contains(' ') { "'" } else { "" };
        let why = format!(
            "the unused field {name} looks like a key, so the operations may be on different objects; \
             use --map {quote}key={name}{both}{quote}, or --ignore {quote}{name}{quote}"
        );
        ParseError::Ambiguous { line: self.ignored.first_line, why }
    }
}
