//! Finds the outcome of an operation. It may be in the type, the result or the error, or in no field at all.

use foldhash::HashMap;
use serde::Deserialize;
use serde_json::Value;

use super::adjust::Effects;
use super::columns::SuccessEvidence;
use super::fields::{Field, Fields};
use super::words::{self, is_failure, is_no_error, is_one_of, kind_in, text};
use crate::read_error::excerpt;
use crate::{EventType, Name, OpError, ParseError};

/// The names of the operations that return a value.
pub(super) const READS: &[&str] = &["read", "get"];
/// The names of the operations that replace a value.
pub(super) const WRITES: &[&str] = &["write", "put", "set"];

/// The type of a record, and how it is known.
pub(super) struct Outcome {
    pub kind: EventType,
    pub success: SuccessEvidence,
    pub error: Option<Value>,
    /// The position of the field that states the outcome, if a field does.
    pub stated_by: Option<usize>,
    /// Whether that field is one such as `ok`, and is false.
    pub is_false: bool,
}

impl Outcome {
    /// `is_whole` says whether the record has a call, and `has_returned` whether it then has a return too.
    pub fn new(
        fields: &mut Fields<'_, '_>,
        effects: &Effects<'_>,
        (is_whole, has_returned): (bool, bool),
        line: u64,
    ) -> Result<Self, ParseError> {
        let error = fields.take(Field::Error).filter(|error| *error != false);
        // These words say that there is a completion, but not what it was.
        let is_neutral = fields.peek(Field::Type).is_some_and(|word| is_one_of(word, &["return", "txn"]));
        if is_neutral {
            fields.take(Field::Type);
            fields.promote(Field::Type);
        }
        if !is_whole && !is_neutral {
            let stated =
                stated(fields, Field::Type, effects, line)?.ok_or_else(|| unknown_type(None, line))?;
            return Ok(Self { error, ..stated });
        }
        let error = error.filter(|error| !is_no_error(error));
        let is_in_object = fields.is(WRITES)
            && fields.peek(Field::Output).is_some_and(|result| result.is_object() && is_failure(result));
        let error = if error.is_none() && is_in_object { fields.peek(Field::Output).cloned() } else { error };
        let field = if fields.peek(Field::Type).is_none() && is_in_result(fields, effects) {
            fields.take(Field::Type);
            Field::Output
        } else {
            Field::Type
        };
        let has_word = fields.peek(field).is_some();
        let mut outcome = match stated(fields, field, effects, line)? {
            Some(stated) if has_word || error.is_none() || stated.kind != EventType::Ok => {
                Self { error, ..stated }
            }
            // An empty field that stands for ok does not hide an error.
            _ if error.is_some() => Self::from_error(error, effects),
            _ if is_whole && !has_returned => Self::certain(EventType::Info, None),
            _ => Self { success: SuccessEvidence::Assumed, ..Self::certain(EventType::Ok, None) },
        };
        if fields.is(&["cas"]) && fields.peek(Field::Output).is_some_and(Value::is_boolean) {
            let is_refused = fields.take(Field::Output) == Some(Value::Bool(false));
            if is_refused && outcome.kind == EventType::Ok {
                outcome = Self::refused();
            }
        }
        Ok(outcome)
    }

    /// The outcome of a cas that has found another value.
    pub fn refused() -> Self {
        Self::certain(EventType::Fail, Some("precondition-failed".into()))
    }

    /// The outcome after an error. It is unknown, unless the user has said what the error means.
    fn from_error(error: Option<Value>, effects: &Effects<'_>) -> Self {
        match error.as_ref().and_then(|error| effects.outcome(error)) {
            Some(EventType::Ok) => Self::certain(EventType::Ok, None),
            Some(EventType::Fail) => Self::certain(EventType::Fail, error),
            _ => Self::certain(EventType::Info, error),
        }
    }

    /// An outcome that no field states.
    pub fn certain(kind: EventType, error: Option<Value>) -> Self {
        Self { kind, success: SuccessEvidence::Certain, error, stated_by: None, is_false: false }
    }
}

/// Whether the result of the operation is a word for its outcome, and not a value that it has returned.
fn is_in_result(fields: &Fields<'_, '_>, effects: &Effects<'_>) -> bool {
    let Some(result) = fields.peek(Field::Output) else { return false };
    if effects.renames_outcome(result) {
        return true;
    }
    match words::kind(result) {
        None | Some(EventType::Invoke) => false,
        Some(_) if result.is_boolean() => fields.is(WRITES),
        Some(_) if fields.has(Field::Value) || fields.is(WRITES) => true,
        // A value may well be one of these words.
        Some(kind) => kind != EventType::Ok && !is_one_of(result, &["false", "info"]),
    }
}

/// The outcome in a field, if it has one.
fn stated(
    fields: &mut Fields<'_, '_>,
    field: Field,
    effects: &Effects<'_>,
    line: u64,
) -> Result<Option<Outcome>, ParseError> {
    let Some((stated_by, column)) = fields.column(field) else {
        return Ok(effects.outcome(&Value::Null).map(|kind| Outcome::certain(kind, None)));
    };
    let word = fields.peek(field).filter(|word| **word != "").unwrap_or(&Value::Null);
    let default_kind = kind_in(&column.name, column.hint, word);
    let kind = effects.outcome(word).or(default_kind);
    let is_false = field == Field::Type && *word == false && default_kind == Some(EventType::Info);
    let is_plain = column.name == "type";
    let word = fields.take_as(field, Field::Type);
    match kind {
        Some(kind) => {
            let success = if kind == EventType::Ok && !is_plain {
                SuccessEvidence::Stated
            } else {
                SuccessEvidence::Certain
            };
            Ok(Some(Outcome { kind, success, error: None, stated_by: Some(stated_by), is_false }))
        }
        None if word.is_none() => Ok(None),
        None => Err(unknown_type(word.as_ref(), line)),
    }
}

fn unknown_type(word: Option<&Value>, line: u64) -> ParseError {
    let found = word.map_or_else(
        || {
            "no type; if the field has a different name, use --map type=NAME; if each record is a \
             complete operation, use --map call=NAME,return=NAME"
                .to_owned()
        },
        |word| {
            format!(
                "{}; specify its meaning with --rename WORD=ok, WORD=fail or WORD=info (use the word \
                 null for an empty field)",
                excerpt(text(word).as_bytes())
            )
        },
    );
    ParseError::form(line, "the type invoke, ok, fail or info", found)
}

/// Finds operations that are taken for ok, although the file says `ok` for other operations of their name.
#[derive(Default)]
pub(super) struct Silences {
    /// For each name of an operation: a field that has stated its success, and the first line on which none did.
    seen: HashMap<Name, (Option<usize>, Option<u64>)>,
}

impl Silences {
    /// Adds an outcome. Returns the position of the field and the line, as soon as there are both.
    pub fn add(&mut self, f: &Name, outcome: &Outcome, line: u64) -> Option<(usize, u64)> {
        if outcome.kind != EventType::Ok {
            return None;
        }
        let (field, silent) = self.seen.entry(f.clone()).or_default();
        match outcome.stated_by {
            Some(at) => *field = Some(at),
            None if outcome.success == SuccessEvidence::Assumed => *silent = silent.or(Some(line)),
            None => {}
        }
        field.zip(*silent)
    }
}

/// An error in Jepsen's format: a keyword, or a vector of a keyword and details, which may be nil.
pub(super) fn op_error(mut value: Value) -> Option<OpError> {
    if let Value::Array(parts) = &mut value {
        parts.retain(|part| !part.is_null());
    }
    OpError::deserialize(value).ok()
}
