//! What the names of fields and the words for outcomes usually mean.

use serde_json::Value;

use crate::EventType;

const TYPES: [(EventType, &[&str]); 4] = [
    (EventType::Invoke, &["invoke", "call", "start"]),
    (EventType::Ok, &["ok", "return", "success", "succeeded", "true", "commit", "committed"]),
    (EventType::Fail, &["fail", "failed", "abort", "aborted", "rollback", "rolledback"]),
    // Nothing says that these had no effect.
    (
        EventType::Info,
        &["info", "unknown", "indeterminate", "timeout", "timedout", "unavailable", "error", "false"],
    ),
];

/// Parts of texts that report a failure.
const FAILURES: &[&str] = &[
    "abort",
    "cancel",
    "conflict",
    "crash",
    "deadline",
    "deadlock",
    "denied",
    "disconnect",
    "error",
    "exception",
    "fail",
    "indeterminate",
    "notleader",
    "pending",
    "refused",
    "reject",
    "rollback",
    "rolledback",
    "timedout",
    "timeout",
    "unavailable",
    "unknown",
    "unreachable",
    "wrongleader",
];

/// Words in the names of fields that are true, or have a text, if the operation was certainly not done.
const OF_ABORTS: &[&str] = &["abort", "aborted", "failed", "rejected", "rollback", "rolled"];
/// Words in the names of fields that are true, or have a text, if something went wrong.
const OF_ERRORS: &[&str] = &[
    "crashed",
    "err",
    "errcode",
    "errmsg",
    "errno",
    "error",
    "errors",
    "exc",
    "exception",
    "fail",
    "failure",
    "indeterminate",
    "timed",
    "timedout",
    "unknown",
];
/// Words in the names of fields that are true if the operation was done.
const OF_SUCCESS: &[&str] =
    &["ack", "acked", "acknowledged", "applied", "committed", "ok", "succeeded", "success", "successful"];
/// Words in the names of fields that have a code for the outcome.
const OF_CODES: &[&str] = &[
    "code", "outcome", "rc", "reply", "res", "resp", "response", "result", "ret", "retcode", "retval", "rv",
    "sqlstate", "state", "status",
];

/// Words in the names of fields that say which object an operation is on.
const OF_KEYS: &[&str] = &[
    "account", "cell", "doc", "document", "entity", "item", "k", "key", "lock", "obj", "object", "path",
    "queue", "reg", "register", "resource", "row", "topic", "var", "variable",
];
/// Words in the names of fields that name a key space. The same key in two key spaces is two objects.
const OF_KEY_SPACES: &[&str] = &["bucket", "collection", "column", "keyspace", "namespace", "table"];
/// Words in the names of fields that say who performed an operation.
const OF_PROCESSES: &[&str] = &[
    "actor",
    "cid",
    "client",
    "conn",
    "connection",
    "goroutine",
    "process",
    "thread",
    "tid",
    "user",
    "worker",
];
const OF_SESSIONS: &[&str] = &["sess", "session", "sessionid", "sid"];
/// The last words of the names of measurements, such as `commit_ts` and `error_count`.
const OF_MEASUREMENTS: &[&str] = &[
    "at",
    "attempt",
    "attempts",
    "bytes",
    "count",
    "duration",
    "elapsed",
    "epoch",
    "index",
    "latency",
    "len",
    "length",
    "ms",
    "ns",
    "retries",
    "rev",
    "revision",
    "s",
    "sec",
    "seconds",
    "seq",
    "size",
    "term",
    "time",
    "timestamp",
    "ts",
    "us",
    "version",
];
/// Words in the names of fields that describe the circumstances of an operation.
const OF_CIRCUMSTANCES: &[&str] = &[
    "comment",
    "consistency",
    "dc",
    "endpoint",
    "host",
    "isolation",
    "leader",
    "level",
    "logger",
    "message",
    "mode",
    "msg",
    "node",
    "note",
    "peer",
    "phase",
    "port",
    "region",
    "replica",
    "run",
    "seed",
    "server",
    "test",
    "trace",
    "zone",
];

/// Words in the names of fields that have a condition of an operation, or a part of its result.
const OF_DATA: &[&str] =
    &["compare", "cond", "condition", "etag", "expect", "expected", "if", "old", "prev", "previous", "ttl"];
/// The last words of the names of fields that have the version of an object.
const OF_VERSIONS: &[&str] = &["rev", "revision", "ver", "version"];
/// The last words of the names of fields by which a system recognises a request that is sent again.
const OF_REQUESTS: &[&str] = &["id", "no", "nonce", "num", "number", "seqno", "seqnum", "sequence", "uuid"];

/// Whether a field of this name is an argument or a result. Among the members of the input and the output of an operation,
/// that is so unless the name says something else.
pub(super) fn is_data(name: &str, is_member: bool) -> bool {
    let words = words(name);
    let last = words.last().map_or("", String::as_str);
    if OF_VERSIONS.contains(&last) {
        return true;
    }
    if !is_member {
        return !OF_MEASUREMENTS.contains(&last) && words.iter().any(|word| OF_DATA.contains(&word.as_str()));
    }
    // The names of members are in lower case, so `RequestId` is one word.
    let is_of_request = last.ends_with("id") && last != "valid" || OF_REQUESTS.contains(&last);
    ["count", "len", "length", "size"].contains(&last)
        || NameHint::new(name) == NameHint::Nothing && !is_of_request
}

/// A name without its case and punctuation, so that `ClientId`, `client_id` and `:client-id` are the same.
pub(super) fn folded(name: &str) -> String {
    name.chars().filter(|letter| !":_-? ".contains(*letter)).flat_map(char::to_lowercase).collect()
}

/// A value as a word: a text without the colon of a keyword, or else JSON.
pub(super) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| text.trim_start_matches(':').to_owned())
}

/// Whether a value is one of these words, which are in lower case and without punctuation.
pub(super) fn is_one_of(value: &Value, words: &[&str]) -> bool {
    let found = match value {
        Value::String(text) if text.bytes().all(|byte| byte.is_ascii_lowercase()) => text,
        Value::String(text) => &folded(text),
        Value::Bool(truth) => &truth.to_string(),
        _ => return false,
    };
    words.contains(&found.as_str())
}

/// The type of event that a word stands for.
pub(super) fn kind(found: &Value) -> Option<EventType> {
    TYPES.iter().find(|(_, words)| is_one_of(found, words)).map(|(kind, _)| *kind)
}

/// Whether the value of a field for errors says that there was none.
pub(super) fn is_no_error(value: &Value) -> bool {
    *value == 0
        || value.as_array().is_some_and(Vec::is_empty)
        || is_one_of(value, &["", "false", "nil", "<nil>", "no", "none", "null", "ok", "success"])
}

/// Whether a value reports a failure: it is such a text, or an object like `{"ok": false}`.
pub(super) fn is_failure(value: &Value) -> bool {
    if let Value::Object(members) = value {
        let is_flag = |value: &Value| value.is_boolean() || value.is_string();
        return members.iter().filter(|(_, value)| !value.is_null()).any(
            |(name, value)| match NameHint::new(name) {
                named @ (NameHint::Abort | NameHint::Error) => named.is_ok(value) == Some(false),
                NameHint::Success if is_flag(value) => NameHint::Success.is_ok(value) == Some(false),
                NameHint::Code => is_failure(value),
                _ => value.is_object() && is_failure(value),
            },
        );
    }
    let Some(text) = value.as_str().map(folded) else { return false };
    text.starts_with("err") || FAILURES.iter().any(|failure| text.contains(failure))
}

/// What a field's name suggests about its meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NameHint {
    Abort,
    Error,
    Success,
    Code,
    Key,
    KeySpace,
    Process,
    Session,
    /// A measurement or a circumstance, which no checker needs.
    Remark,
    Nothing,
}

impl NameHint {
    pub fn new(name: &str) -> Self {
        let words = words(name);
        if words.last().is_some_and(|last| OF_MEASUREMENTS.contains(&last.as_str())) {
            return Self::Remark;
        }
        let meanings = [
            (OF_ABORTS, Self::Abort),
            (OF_ERRORS, Self::Error),
            (OF_SUCCESS, Self::Success),
            (OF_CODES, Self::Code),
            (OF_SESSIONS, Self::Session),
            (OF_CIRCUMSTANCES, Self::Remark),
            (OF_KEYS, Self::Key),
            (OF_KEY_SPACES, Self::KeySpace),
            (OF_PROCESSES, Self::Process),
        ];
        let is_meant = |(known, _): &(&[&str], Self)| words.iter().any(|word| known.contains(&word.as_str()));
        meanings.into_iter().find(is_meant).map_or(Self::Nothing, |(_, meaning)| meaning)
    }

    /// Whether this field value indicates success; `None` if the field name does not denote an outcome.
    pub fn is_ok(self, value: &Value) -> Option<bool> {
        let is_word = || kind(value) == Some(EventType::Ok) || is_one_of(value, &["yes", "done"]);
        match self {
            Self::Abort | Self::Error => Some(is_no_error(value)),
            Self::Success => Some(*value == 1 || is_word()),
            Self::Code => Some(*value == 0 || *value == 200 || is_word()),
            _ => None,
        }
    }
}

/// The type of event that a value stands for in the field with this name: `false` means `fail` in `committed`, and `ok` in
/// `aborted`.
pub(super) fn kind_in(name: &str, hint: NameHint, value: &Value) -> Option<EventType> {
    match (value, hint) {
        (Value::Bool(false), NameHint::Abort | NameHint::Error) => Some(EventType::Ok),
        (Value::Bool(true), NameHint::Abort) => Some(EventType::Fail),
        (Value::Bool(true), NameHint::Error) => Some(EventType::Info),
        (Value::Bool(true), _) if folded(name).contains("timeout") => Some(EventType::Info),
        (Value::Bool(false), _) if folded(name).contains("timeout") => Some(EventType::Ok),
        (Value::Bool(false), _) if folded(name).contains("commit") => Some(EventType::Fail),
        _ => kind(value),
    }
}

/// The words of a name in lower case: `errorCode` and `error_code` both have `error` and `code`.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for (letter, before) in name.chars().zip(" ".chars().chain(name.chars())) {
        spaced.extend((letter.is_uppercase() && before.is_lowercase()).then_some(' '));
        spaced.extend(letter.to_lowercase());
    }
    spaced
        .split(|letter: char| !letter.is_alphabetic())
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}
