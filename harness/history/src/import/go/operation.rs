//! The meaning of operation fields in the common models, which come from Porcupine's tests and the MIT 6.5840
//! labs. All names are lower case, without punctuation.

use serde_json::{Map, Value, json};

use super::members::Members;
use super::zero::is_zero;
use crate::import::adjust::Effects;
use crate::import::fields::Field;
use crate::import::outcome::{READS, WRITES};
use crate::import::words::{folded, is_one_of, text};

/// The name of a put that takes effect only if its key has the expected version.
pub(in crate::import) const PUT_IF_VERSION: &str = "put-if-version";
/// The name of a get that has returned a value and its version.
const GET_WITH_VERSION: &str = "get-with-version";

/// The names of the member of an input that says which operation it is.
pub(super) const NAMES: &[&str] =
    &["op", "optype", "operation", "type", "kind", "method", "cmd", "command", "action"];

const VALUE: &[&str] = &["value", "val", "v", "data"];
const VERSION: &[&str] = &["version", "expectedversion"];
const ERROR: &[&str] = &["err", "error"];
const SUCCESS: &[&str] = &["ok", "success"];
const EXISTS: &[&str] = &["exists", "found"];
/// The two arguments of a cas.
const FROM: &[&str] = &["arg1", "from", "old", "oldvalue", "expected", "expectedvalue", "expect", "prev"];
const TO: &[&str] = &["arg2", "to", "new", "newvalue"];

/// The kind of error for a missing key.
const MISSING: &str = "key-does-not-exist";
/// The kind of error for a key that has another version than expected.
const WRONG_VERSION: &str = "precondition-failed";
/// The result of a versioned put that has either taken effect or been refused.
const MAYBE: &str = "maybe";

/// The errors with which a system refuses a request because of its data: our kind, and the words for it.
const REFUSALS: [(&str, &[&str]); 3] = [
    (MISSING, &["errnokey", "nokey", "errnotfound", "notfound", "errkeynotfound", "keynotfound"]),
    (WRONG_VERSION, &["errversion", "errversionmismatch", "versionmismatch", "errcasfailed"]),
    ("empty", &["errempty", "empty"]),
];

/// How the operations of a file show that a key has no value.
#[derive(Default)]
pub(in crate::import) struct EmptyValues {
    has_empty_strings: bool,
    has_read_zero: bool,
    has_missing_keys: bool,
}

impl EmptyValues {
    /// The value of a key that was never written. If the file has no other way to say that, it is Go's zero value.
    pub fn initial(&self) -> Option<Value> {
        if self.has_missing_keys {
            None
        } else if self.has_empty_strings {
            Some("".into())
        } else {
            self.has_read_zero.then(|| 0.into())
        }
    }
}

/// An operation whose members are being moved into its record.
pub(super) struct Operation<'a> {
    pub record: Map<String, Value>,
    pub input: Members<'a>,
    pub output: Members<'a>,
}

impl Operation<'_> {
    /// Moves all members that are understood into the record.
    pub fn interpret(&mut self, effects: &Effects<'_>, empty_values: &mut EmptyValues) {
        let name = self.read_name(effects);
        let is_read = READS.contains(&name.as_str());
        let is_write = WRITES.contains(&name.as_str());
        let has_outcome = self.output.peek(SUCCESS).or(self.output.peek(ERROR)).is_some();
        let is_maybe = self.take_maybe(is_write, effects);
        let is_missing = self.read_outcome(&name, effects);
        let argument = self.take_argument(&name);
        let mut result = self.output.take(VALUE, Field::Output);
        if is_missing {
            result = Some(Value::Null);
        }
        if is_maybe {
            result = Some(MAYBE.into());
        }
        // Another member says whether a cas has succeeded, so this zero is only the member that reads use.
        if name == "cas" && has_outcome {
            result.take_if(|result| is_zero(result));
        }

        let has_version = self.input.peek(VERSION).is_some();
        let shows_version = self.output.peek(VERSION).is_some_and(|version| !is_zero(version));
        let is_cas_by_version = name == "cas" && !argument.as_ref().is_some_and(Value::is_array);
        if has_version && (is_write || is_cas_by_version) {
            return self.set_versioned_put(argument, result);
        }
        if is_read && (has_version || shows_version) {
            self.set("input", argument);
            return self.set_versioned_get(result);
        }

        if is_read || is_write || name == "append" {
            empty_values.has_empty_strings |= result.as_ref().is_some_and(|result| *result == "");
            empty_values.has_read_zero |= is_read && result.as_ref().is_some_and(|result| *result == 0);
            empty_values.has_missing_keys |= is_read && result == Some(Value::Null);
        }
        if let Some(argument) = argument {
            self.set("input", argument);
        }
        if let Some(result) = result {
            self.set("output", result);
        }
    }

    fn set(&mut self, field: &str, value: impl Into<Value>) {
        self.record.insert(field.to_owned(), value.into());
    }

    /// Moves the name into the record. Returns what it will be after the renames of the user.
    fn read_name(&mut self, effects: &Effects<'_>) -> String {
        let Some(word) = self.input.take(NAMES, Field::F) else {
            return String::new();
        };
        let name = folded(&effects.renamed(&word).map_or_else(|| text(&word), str::to_owned));
        self.set("op", word);
        // The labs with versions have only these two codes.
        match name.as_str() {
            "0" if self.input.peek(VERSION).is_some() => "get".to_owned(),
            "1" if self.input.peek(VERSION).is_some() => "put".to_owned(),
            _ => name,
        }
    }

    /// Takes the error `ErrMaybe` of a versioned put, and returns whether it was there.
    ///
    /// A client of the labs returns that error if it has sent a put again and the server has refused the copy. So unlike a put
    /// that timed out, this one cannot take effect after it has returned.
    fn take_maybe(&mut self, is_write: bool, effects: &Effects<'_>) -> bool {
        let Some(error) = self.output.peek(ERROR) else {
            return false;
        };
        let is_versioned_put = is_write && self.input.peek(VERSION).is_some();
        let is_maybe = is_versioned_put && is_one_of(error, &["errmaybe"]) && !effects.renames_outcome(error);
        if is_maybe {
            self.output.take(ERROR, Field::Error);
        }
        is_maybe
    }

    /// Gives the record the outcome that the output states. Returns whether it is a read that has found no such key.
    fn read_outcome(&mut self, name: &str, effects: &Effects<'_>) -> bool {
        if self.output.peek(&["unknown"]).is_some_and(Value::is_boolean) {
            if self.output.take(&["unknown"], Field::Type) == Some(Value::Bool(true)) {
                self.set("type", "info");
            }
            // Beside this member, `ok` is the result of a cas, and other operations leave it false.
            if name != "cas" {
                self.output.take(SUCCESS, Field::Type);
            }
        }
        let is_read = READS.contains(&name);
        let mut is_missing = false;
        // Only reads set this member. If another operation has done so, it stays as a result that is not understood.
        if is_read || self.output.peek(EXISTS).is_some_and(is_zero) {
            let exists = self.output.take(EXISTS, Field::Output);
            is_missing = is_read && exists == Some(Value::Bool(false));
        }
        let Some(kind) = self.refusal(effects) else {
            return is_missing;
        };
        self.output.take(ERROR, Field::Error);
        if is_read && kind == MISSING {
            self.output.replace(SUCCESS, Value::Bool(true));
            return true;
        }
        // A get of the labs expects no version, so it cannot be refused for one. Their model checks the value that it has returned.
        if is_read && kind == WRONG_VERSION && self.input.peek(VERSION).is_some_and(is_zero) {
            return is_missing;
        }
        self.set("type", "fail");
        self.set("error", kind);
        is_missing
    }

    /// The kind of the error, if it is a known refusal and the user has not said what it means.
    fn refusal(&self, effects: &Effects<'_>) -> Option<&'static str> {
        let error = self.output.peek(ERROR).filter(|error| !effects.renames_outcome(error))?;
        let (kind, _) = REFUSALS.iter().find(|(_, words)| is_one_of(error, words))?;
        Some(kind)
    }

    /// Extracts the argument. A cas argument may span two fields.
    fn take_argument(&mut self, name: &str) -> Option<Value> {
        let value = self.input.take(VALUE, Field::Input);
        if name != "cas" {
            return value.or_else(|| self.input.take(&["arg1"], Field::Input));
        }
        if value.as_ref().is_some_and(Value::is_array) {
            return value;
        }
        let Some(from) = self.input.take(FROM, Field::Input) else {
            return value;
        };
        let to = self.input.take(TO, Field::Input).or(value);
        Some(json!([from, to]))
    }

    /// Makes the record a put that is invoked with `[version, value]`, and that may return its new version.
    fn set_versioned_put(&mut self, argument: Option<Value>, result: Option<Value>) {
        let expected = self.input.take(VERSION, Field::Input);
        self.set("op", PUT_IF_VERSION);
        self.set("input", Value::from(vec![expected.unwrap_or_default(), argument.unwrap_or_default()]));
        let version = self.output.take(VERSION, Field::Output);
        if let Some(returned) = version.into_iter().chain(result).find(|returned| !is_zero(returned)) {
            self.set("output", returned);
        }
    }

    /// Makes the record a get that returns `[value, version]`, or nil if the key is missing.
    fn set_versioned_get(&mut self, result: Option<Value>) {
        let version = self.output.take(VERSION, Field::Output);
        let found = Value::from(vec![result.unwrap_or_default(), version.unwrap_or_default()]);
        if is_zero(&found[0]) && is_zero(&found[1]) {
            self.set("op", "get");
            self.set("output", Value::Null);
        } else {
            self.set("op", GET_WITH_VERSION);
            self.set("output", found);
        }
    }
}
