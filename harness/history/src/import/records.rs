//! Makes events of records, whatever their fields are called.

use serde_json::{Map, Value};

use super::Time;
use super::adjust::Effects;
use super::columns::{Columns, SuccessEvidence};
use super::commit;
use super::draft::{Draft, FieldSet};
use super::entry::{Entry, Events};
use super::false_outcomes::FalseOutcomes;
use super::fields::{FIELDS, Field, Fields};
use super::go::{self, EmptyValues, EventPairs, PUT_IF_VERSION};
use super::outcome::{Outcome, READS, Silences, WRITES, op_error};
use super::processes::{Origin, Processes};
use super::settings::ImportOptions;
use super::words::{is_no_error, is_one_of, kind, text};
use crate::name::Names;
use crate::name::SharedName;
use crate::numbering::Numbers;
use crate::read_error::excerpt;
use crate::{
    Event, EventNumbering, EventType, Format, LoadedHistory, Name, ParseError, Process, RecordDropReason,
};

/// The maximum number of names in [`Records::stated_ok`].
const MAX_STATED: usize = 16;

pub(super) struct Records<'a> {
    format: Format,
    effects: &'a Effects<'a>,
    columns: Columns<'a>,
    processes: Processes,
    silences: Silences,
    false_outcomes: FalseOutcomes,
    event_pairs: EventPairs,
    empty_values: EmptyValues,
    names: Names,
    numbers: Numbers,
    /// The fields that drafts had.
    own_fields: FieldSet,
    /// The first few names of operations whose drafts were ok.
    stated_ok: Vec<Name>,
    /// Whether a record had a call and a return.
    has_whole_operations: bool,
    /// Whether a record was an operation of Porcupine.
    is_of_porcupine: bool,
    has_values: bool,
    /// Whether an operation was on an object, and no transaction with its keys inside.
    has_objects: bool,
    of_nemesis: u64,
}

/// The times of a record.
enum Times {
    Event(Option<Time>),
    Whole { call: Time, end: Option<Time> },
}

fn wrong(line: u64, expected: &str, found: Option<&Value>, field: &str) -> ParseError {
    let absent = || format!("no {field}; if the field has a different name, use --map {field}=NAME");
    ParseError::form(line, expected, found.map_or_else(absent, |found| excerpt(text(found).as_bytes())))
}

impl Times {
    fn new(fields: &mut Fields<'_, '_>, line: u64) -> Result<Self, ParseError> {
        let is_whole = (fields.peek(Field::Time).is_none()
            || fields.has(Field::Return) && !fields.is_of_jepsen)
            && fields.peek(Field::Type).and_then(kind) != Some(EventType::Invoke);
        let mut take = |field| {
            let wrong = |found: &Value| {
                wrong(
                    line,
                    "a time: a number such as 1.5, or a date such as 2026-01-31T10:00:00Z",
                    Some(found),
                    "time",
                )
            };
            fields.take(field).map(|time| Time::new(&time).ok_or_else(|| wrong(&time))).transpose()
        };
        let call = if is_whole { take(Field::Call)? } else { None };
        Ok(match call {
            Some(call) => Self::Whole { call, end: take(Field::Return)? },
            None => Self::Event(take(Field::Time)?),
        })
    }
}

impl<'a> Records<'a> {
    pub fn new(import: &'a ImportOptions, format: Format, effects: &'a Effects<'a>) -> Self {
        Self {
            format,
            effects,
            columns: Columns::new(import),
            processes: Processes::default(),
            silences: Silences::default(),
            false_outcomes: FalseOutcomes::default(),
            event_pairs: EventPairs::default(),
            empty_values: EmptyValues::default(),
            names: Names::default(),
            numbers: Numbers::default(),
            own_fields: FieldSet::default(),
            stated_ok: Vec::new(),
            has_whole_operations: false,
            is_of_porcupine: false,
            has_values: false,
            has_objects: false,
            of_nemesis: 0,
        }
    }

    pub fn take(&mut self, entry: Entry<'_>, line: u64, events: Events<'_>) -> Result<(), ParseError> {
        match entry {
            Entry::Record(event) if EventPairs::is_event(&event) => {
                let Some((operation, line)) = self.event_pairs.add(event, line)? else {
                    return Ok(());
                };
                self.record(operation, line, events)?;
            }
            Entry::Record(record) => self.record(record, line, events)?,
            Entry::Event(draft) => self.event(draft, line, events)?,
        }
        self.columns.is_first_record = false;
        Ok(())
    }

    /// Passes on the calls of Porcupine that still wait for their return at the end of the file.
    pub fn flush(&mut self, events: Events<'_>) -> Result<(), ParseError> {
        for (operation, line) in self.event_pairs.take_open() {
            self.take(Entry::Record(operation), line, events)?;
        }
        Ok(())
    }

    /// Takes a record that is an event already. This does what [`Self::record`] would do with its map.
    #[inline]
    fn event(&mut self, draft: &mut Draft, line: u64, events: Events<'_>) -> Result<(), ParseError> {
        let event = &mut draft.event;
        let fields = draft.fields;
        if let Process::Client(number) = event.process {
            event.process = self.processes.numbered(number, line)?;
        }
        self.own_fields = self.own_fields.union(fields);
        let mut ignored = Vec::new();
        if !draft.others.is_empty() {
            for (name, value) in draft.others.drain(..) {
                ignored.push((self.columns.find(&name, line)?, value));
            }
        }
        if event.kind == EventType::Ok && !self.stated_ok.iter().any(|f| f.is_copy_of(&event.f)) {
            self.note_stated_ok(&event.f, line)?;
        }
        self.count(event, draft.micro_ops.is_some(), &ignored, SuccessEvidence::Certain, line)?;
        self.has_values = self.has_values
            || fields.has(Field::Value)
            || self.format == Format::Jsonl && fields.has_all(FieldSet::OWN)
            || !is_one_of(&event.f.as_str().into(), &[READS, WRITES].concat());
        self.numbers.add(fields.has(Field::Index).then_some(event.index), line, 1);
        let time = fields.has(Field::Time).then(|| Time::from(event.time));
        events(event, draft.micro_ops.take(), time, line)
    }

    /// Notes that the type of a draft has said that an operation of this name was ok.
    fn note_stated_ok(&mut self, f: &Name, line: u64) -> Result<(), ParseError> {
        if self.stated_ok.len() < MAX_STATED {
            self.stated_ok.push(f.clone());
        }
        let stated_by = Some(self.columns.find("type", line)?);
        self.require_outcome(f, &Outcome { stated_by, ..Outcome::certain(EventType::Ok, None) }, line)
    }

    fn record(
        &mut self,
        mut record: Map<String, Value>,
        line: u64,
        events: Events<'_>,
    ) -> Result<(), ParseError> {
        self.has_values |= record.contains_key("value");
        go::rewrite_watch(&mut record, line);
        self.is_of_porcupine = self.is_of_porcupine || record.contains_key("ClientId");
        if go::is_operation(&record) {
            self.is_of_porcupine = true;
            record = go::flatten(record, self.effects, &mut self.columns, &mut self.empty_values, line)?;
        }
        let mut fields = Fields::new(record, &mut self.columns, self.effects, line)?;
        if fields.columns.is_first_record {
            require_known_field(&fields)?;
        }
        let times = Times::new(&mut fields, line)?;
        let is_whole = matches!(times, Times::Whole { .. });
        if is_whole && has_name_as_type(&fields) {
            fields.shift(Field::Type, Field::F);
        }
        let has_returned = matches!(times, Times::Whole { end: Some(_), .. });
        let mut outcome = Outcome::new(&mut fields, self.effects, (is_whole, has_returned), line)?;
        if outcome.is_false && outcome.error.as_ref().is_none_or(is_no_error) && (has_returned || !is_whole) {
            let is_cas = fields.is(&["cas"]) || fields.peek(Field::F).is_some_and(|f| *f == PUT_IF_VERSION);
            let is_renamed = self.effects.renames_outcome(&Value::Bool(false));
            self.false_outcomes.interpret(&mut outcome, is_cas, is_renamed, line);
        }
        let index = fields.take(Field::Index).and_then(|index| index.as_u64());
        let origin = Origin { kind: outcome.kind, is_whole, is_own: fields.is_of_jepsen && index.is_some() };
        let process = self.processes.resolve(fields.take(Field::Process).as_ref(), origin, line)?;
        // Locks need no values, but reads and writes do.
        self.has_values |= fields.has(Field::F) && !fields.is(READS) && !fields.is(WRITES);
        // Tests with Jepsen add many fields of their own.
        if self.format != Format::Edn && process.is_client() {
            require_one_argument(&fields, &outcome, is_whole, line)?;
        }
        let is_read = fields.is(READS);
        let (argument, mut value) = values(&mut fields, &outcome, is_whole, line)?;
        if outcome.kind != EventType::Invoke && process.is_client() {
            commit::append(&mut fields, &mut value, line)?;
        }
        self.has_values |= !value.is_null() || argument.is_some() && !is_read;
        let f = name(fields.take(Field::F), &value, process, is_whole, &mut self.names, line)?;
        let node = fields
            .take(Field::Node)
            .map(|node| self.names.name(&node.as_str().map_or_else(|| node.to_string(), str::to_owned)));
        let key = fields.take_key();
        let intended = fields.take(Field::Intended).and_then(|time| time.as_u64());
        let ignored = fields.into_ignored();
        self.require_outcome(&f, &outcome, line)?;
        if !is_read && argument.as_ref().is_some_and(|argument| !argument.is_null()) {
            self.columns.note_value(&f);
        }
        let kind = outcome.kind;
        let error = outcome.error.and_then(op_error);
        let mut event = Event { index: 0, time: 0, process, kind, f, key, value, error, node, intended };
        self.count(&event, false, &ignored, outcome.success, line)?;
        self.numbers.add(index, line, 1 + u64::from(is_whole));
        self.has_whole_operations |= is_whole;
        match times {
            Times::Event(time) => events(&mut event, None, time, line),
            Times::Whole { call, end } => whole(event, argument, (call, end), line, events),
        }
    }

    /// Refuses to take an operation for ok if the file says so only of others of its name.
    fn require_outcome(&mut self, f: &Name, outcome: &Outcome, line: u64) -> Result<(), ParseError> {
        let Some((at, line)) = self.silences.add(f, outcome, line) else { return Ok(()) };
        let name = &self.columns.all[at].name;
        let why = format!(
            "the {name} field marks another {f} as ok, but contains no recognized outcome here; \
             specify a word's meaning with --rename WORD=ok, WORD=fail or WORD=info (use the word null \
             for an empty field)"
        );
        Err(ParseError::Ambiguous { line, why })
    }

    #[inline]
    fn count(
        &mut self,
        event: &Event,
        has_micro_ops: bool,
        ignored: &[(usize, Value)],
        success: SuccessEvidence,
        line: u64,
    ) -> Result<(), ParseError> {
        self.of_nemesis += u64::from(event.process == Process::Nemesis);
        if event.process.is_client() && (has_micro_ops || !event.value.is_null()) {
            self.columns.note_value(&event.f);
        }
        if !event.process.is_client() {
            return Ok(());
        }
        self.columns.note_unused(&event.f, ignored, line);
        if event.kind == EventType::Invoke {
            return Ok(());
        }
        self.has_objects = self.has_objects || !has_micro_ops && event.f != "txn" && !has_steps(&event.value);
        self.columns.ignore(&event.f, ignored, success, line)
    }

    /// Adds all that is known about the file, apart from its events.
    pub fn finish(mut self, history: &mut LoadedHistory) -> Result<(), ParseError> {
        for field in Field::ALL.into_iter().filter(|field| self.own_fields.has(*field)) {
            let at = self.columns.find(FIELDS[field as usize].0, 1)?;
            self.columns.all[at].used_as = Some(field);
        }
        let reading = &mut history.reading;
        // Tests with Jepsen add many fields of their own, and have a fixed place for keys and processes.
        self.columns.finish(self.format != Format::Edn, self.has_objects, reading)?;
        if !matches!(self.format, Format::Jsonl | Format::Edn | Format::Csv) {
            reading.used.clear();
        }
        reading.drop_records(RecordDropReason::Torn, history.torn_tail.into());
        reading.records = self.numbers.records + reading.dropped.values().sum::<u64>();
        reading.drop_records(RecordDropReason::Nemesis, self.of_nemesis);
        reading.lacks_values = self.numbers.records > 0 && !self.has_values;
        reading.lacks_processes = self.processes.are_invented();
        history.notices.extend(self.notices());
        history.notices.extend(self.false_outcomes.finish()?);
        history.initial = self.empty_values.initial();
        history.has_whole_operations = self.has_whole_operations;
        history.has_closed_intervals = self.is_of_porcupine;
        history.numbering =
            if self.format.has_only_sessions() { EventNumbering::default() } else { self.numbers.finish() };
        history.numbering.names = self.processes.names();
        Ok(())
    }

    fn notices(&self) -> impl Iterator<Item = String> {
        let gaps = self.numbers.gaps;
        let indices = (gaps > 0)
            .then(|| format!("the indices are not consecutive (gaps: {gaps}), so events may be missing"));
        let values = (self.numbers.records > 0 && !self.has_values).then(|| {
            "no operation has a value; if the field has a different name, use --map value=NAME".to_owned()
        });
        self.processes.notice().into_iter().chain(indices).chain(values)
    }
}

/// Refuses a file whose first record has nothing of an operation.
fn require_known_field(fields: &Fields<'_, '_>) -> Result<(), ParseError> {
    if [Field::Type, Field::F, Field::Process, Field::Call]
        .into_iter()
        .any(|field| fields.peek(field).is_some())
    {
        return Ok(());
    }
    let names: Vec<&str> = fields.columns.all.iter().take(8).map(|column| column.name.as_str()).collect();
    let names = excerpt(names.join(", ").as_bytes());
    Err(ParseError::Foreign(format!("a record with the fields {names}; use --map type=NAME to map a field")))
}

/// Whether a value is a list of the steps of a transaction.
fn has_steps(value: &Value) -> bool {
    value[0].is_array() || value[0].is_object()
}

/// Whether the type of a whole operation is its name, as in `"type": "write"`.
fn has_name_as_type(fields: &Fields<'_, '_>) -> bool {
    fields.peek(Field::F).is_none()
        && !fields.peek(Field::Value).is_some_and(has_steps)
        && fields.peek(Field::Type).is_some_and(|word| kind(word).is_none() && !is_one_of(word, &["txn"]))
        && !fields.column(Field::Type).is_some_and(|(_, column)| column.is_mapped)
}

/// Refuses a record whose value is neither its argument nor its result, because other fields have these.
fn require_one_argument(
    fields: &Fields<'_, '_>,
    outcome: &Outcome,
    is_whole: bool,
    line: u64,
) -> Result<(), ParseError> {
    let (Some(input), Some(value)) = (fields.peek(Field::Input), fields.peek(Field::Value)) else {
        return Ok(());
    };
    let has_other_result = is_whole && fields.peek(Field::Output).is_some_and(|output| output != value);
    if input == value || outcome.kind != EventType::Invoke && !has_other_result {
        return Ok(());
    }
    let name = |field| fields.column(field).map_or("", |(_, column)| column.name.as_str());
    let input = name(Field::Input);
    let value = name(Field::Value);
    let why = format!(
        "the fields {input} and {value} both look like arguments, but an operation has only one; use \
         --map key={input}, --ignore {input} or --ignore {value}"
    );
    Err(ParseError::Ambiguous { line, why })
}

/// The argument of the operation, if the record has one, and the value of the event.
fn values(
    fields: &mut Fields<'_, '_>,
    outcome: &Outcome,
    is_whole: bool,
    line: u64,
) -> Result<(Option<Value>, Value), ParseError> {
    let is_read = fields.is(READS);
    let is_write = fields.is(WRITES);
    if is_read
        && outcome.success == SuccessEvidence::Assumed
        && let (Some(value), Some(result @ Value::String(word))) =
            (fields.peek(Field::Value), fields.peek(Field::Output))
        && value != result
        && let Some((_, column)) = fields.column(Field::Output)
    {
        let name = &column.name;
        let word = excerpt(word.as_bytes());
        let why = format!(
            "the read has a value, but its {name} field contains {word}, which may be its outcome; use \
             --map type={name}, or --map value={name}"
        );
        return Err(ParseError::Ambiguous { line, why });
    }
    // A write or an append that returns null may say by this that there was no value before.
    let returns_null = (is_write || fields.is(&["append"]))
        && is_whole
        && fields.has(Field::Output)
        && fields.peek(Field::Output).is_none();
    let input = fields.take(Field::Input);
    let value = fields.take(Field::Value);
    let output = fields.take(Field::Output);
    // The only value of a read is its result.
    let may_be_argument = is_whole && (!is_read || output.is_some());
    let argument = input.or_else(|| value.clone().filter(|_| may_be_argument));
    if returns_null {
        return Ok((argument, Value::Null));
    }
    let value = if is_whole { output.or(value) } else { value.or(output) };
    let value = value.or_else(|| argument.clone().filter(|_| !is_read || outcome.kind == EventType::Invoke));
    Ok((argument, value.unwrap_or_default()))
}

fn name(
    f: Option<Value>,
    value: &Value,
    process: Process,
    is_whole: bool,
    names: &mut Names,
    line: u64,
) -> Result<Name, ParseError> {
    Ok(match f {
        Some(Value::String(name)) => names.name(&name),
        other if process == Process::Nemesis => names.name(&other.unwrap_or_default().to_string()),
        Some(code @ (Value::Number(_) | Value::Bool(_))) if is_whole => names.name(&code.to_string()),
        None if value.is_array() => names.name("txn"),
        other => return Err(wrong(line, "an operation name, such as read", other.as_ref(), "f")),
    })
}

/// Makes two events of a record with a call and a return.
fn whole(
    mut event: Event,
    argument: Option<Value>,
    (call, end): (Time, Option<Time>),
    line: u64,
    events: Events<'_>,
) -> Result<(), ParseError> {
    let end = match (event.kind, end) {
        // It may take effect at any later time anyway, and its process may continue before the recorded
        // return.
        (EventType::Info, _) | (EventType::Fail, None) => call,
        (_, Some(end)) if end >= call => end,
        (_, end) => {
            let found =
                end.map_or("none".to_owned(), |end| format!("a return at {end} and a call at {call}"));
            return Err(ParseError::form(line, "a return no earlier than its call", found));
        }
    };
    let value = argument.unwrap_or_default();
    events(
        &mut Event { kind: EventType::Invoke, value, error: None, ..event.clone() },
        None,
        Some(call),
        line,
    )?;
    events(&mut event, None, Some(end), line)
}
