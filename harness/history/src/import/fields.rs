//! Finds our fields in a record, whatever they are called there.

use serde_json::{Map, Value};

use crate::EventType;

/// Our fields, each with the other names that are understood. A record with a `call` is a whole operation.
pub const FIELDS: [(&str, &[&str]); 14] = [
    ("type", &["outcome", "status", "kind", "event", "phase", "ok", "success"]),
    ("f", &["op", "operation", "function", "method", "action", "cmd"]),
    (
        "process",
        &[
            "client",
            "client_id",
            "clientid",
            "process_id",
            "proc",
            "pid",
            "thread",
            "thread_id",
            "worker",
            "session",
        ],
    ),
    ("time", &["t_ns", "time_ns", "ts_ns", "time_us", "time_ms", "timestamp", "ts", "t"]),
    ("value", &["val", "v", "data", "ops", "operations", "steps"]),
    ("key", &["k"]),
    (
        "call",
        &[
            "start",
            "invoke",
            "call_time",
            "start_time",
            "invoke_time",
            "call_ns",
            "start_ns",
            "invoke_ns",
            "begin",
        ],
    ),
    (
        "return",
        &[
            "end",
            "complete",
            "return_time",
            "end_time",
            "complete_time",
            "return_ns",
            "end_ns",
            "complete_ns",
            "ret",
        ],
    ),
    ("input", &["arg", "args", "argument"]),
    ("output", &["result"]),
    ("index", &[]),
    ("error", &[]),
    ("node", &[]),
    ("intended", &[]),
];

const TYPES: [(EventType, &[&str]); 4] = [
    (EventType::Invoke, &["invoke", "call", "start"]),
    (EventType::Ok, &["ok", "return", "success", "true", "commit", "committed"]),
    (EventType::Fail, &["fail", "failed", "abort", "aborted", "rollback"]),
    // Nothing says that these had no effect.
    (EventType::Info, &["info", "unknown", "timeout", "error", "false"]),
];

/// The fields of a record. Null counts as absent.
pub(super) struct Fields {
    pub kind: Option<Value>,
    pub f: Option<Value>,
    pub process: Option<Value>,
    pub time: Option<Value>,
    pub value: Option<Value>,
    pub key: Option<Value>,
    pub call: Option<Value>,
    pub end: Option<Value>,
    pub input: Option<Value>,
    pub output: Option<Value>,
    pub index: Option<Value>,
    pub error: Option<Value>,
    pub node: Option<Value>,
    pub intended: Option<Value>,
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| text.trim_start_matches(':').to_owned())
}

pub(super) fn kind(found: &Value) -> Option<EventType> {
    let name = text(found).to_ascii_lowercase();
    TYPES.iter().find(|(_, names)| names.contains(&name.as_str())).map(|(kind, _)| *kind)
}

fn lower_case(record: Map<String, Value>) -> Map<String, Value> {
    record.into_iter().map(|(name, value)| (name.trim_start_matches(':').to_lowercase(), value)).collect()
}

/// Porcupine's operations have their name and key inside the input, and the result inside the output.
fn flatten(record: &mut Map<String, Value>) {
    let inner = |name| record.get(name).and_then(Value::as_object).cloned().map(lower_case);
    let Some(input) = inner("input").filter(|input| input.contains_key("op")) else { return };
    if let Some(mut output) = inner("output") {
        record.insert("output".to_owned(), output.remove("value").unwrap_or_default());
        record.extend(output);
    }
    record.remove("input");
    record.extend(
        input
            .into_iter()
            .map(|(name, value)| (if name == "value" { "input".to_owned() } else { name }, value)),
    );
}

impl Fields {
    /// Jepsen's records may have further fields of any name. So in them a short name counts only if it is among `first`, the
    /// names in the first record of the file.
    pub fn of(mut record: Map<String, Value>, mapped: &[(String, String)], first: &[String]) -> Self {
        if !record.contains_key("type") || record.keys().any(|name| name.starts_with(char::is_uppercase)) {
            record = lower_case(record);
            flatten(&mut record);
        }
        let is_of_jepsen = ["type", "f", "process", "value"].iter().all(|name| record.contains_key(*name));
        let counts =
            |name: &&&str| !is_of_jepsen || name.len() > 2 || first.iter().any(|known| known == **name);
        let mapped = FIELDS.map(|(ours, _)| {
            let (_, theirs) = mapped.iter().find(|(name, _)| name == ours)?;
            Some(record.remove(theirs).or_else(|| record.remove(&theirs.to_lowercase())))
        });
        let mut mapped = mapped.into_iter();
        let found = FIELDS.map(|(ours, others)| {
            let usual = || {
                std::iter::once(&ours)
                    .chain(others.iter().filter(counts))
                    .find_map(|name| record.remove(*name))
            };
            mapped.next().flatten().unwrap_or_else(usual)
        });
        let [_, _, _, _, has_value, _, _, has_end, ..] = found.each_ref().map(Option::is_some);
        let [kind, f, process, time, value, key, call, end, input, output, index, error, node, intended] =
            found.map(|found| found.filter(|value| !value.is_null()));
        let is_whole = (time.is_none() || has_end && !is_of_jepsen)
            && kind.as_ref().and_then(self::kind) != Some(EventType::Invoke);
        let (call, error) = (
            call.filter(|_| is_whole),
            error.filter(|error| !(is_whole && has_end && *error == "") && *error != false),
        );
        let mut fields = Self {
            kind,
            f,
            process,
            time,
            value,
            key,
            call,
            end,
            input,
            output,
            index,
            error,
            node,
            intended,
        };
        if fields.call.is_some() {
            fields.find_outcome(has_value);
        }
        fields
    }

    /// A whole operation may have its name as its type, its outcome as its result, or no outcome at all.
    fn find_outcome(&mut self, has_value: bool) {
        if self.f.is_none()
            && !self.value.as_ref().is_some_and(|steps| steps[0].is_array() || steps[0].is_object())
        {
            self.f = self.kind.take_if(|name| kind(name).is_none());
        }
        self.kind.take_if(|name| *name == "txn");
        if self.kind.is_none() && has_value {
            self.kind = self.output.take_if(|word| word.is_string() && kind(word).is_some());
        }
        let is_cas = self.is(&["cas"]);
        let is_refused =
            self.output.take_if(|result| is_cas && result.is_boolean()) == Some(Value::Bool(false));
        let outcome = self
            .kind
            .get_or_insert(if self.end.is_some() && self.error.is_none() { "ok" } else { "info" }.into());
        if is_refused && kind(outcome) == Some(EventType::Ok) {
            (*outcome, self.error) = ("fail".into(), Some("precondition-failed".into()));
        }
    }

    /// Whether the operation has one of these names.
    pub fn is(&self, names: &[&str]) -> bool {
        self.f
            .as_ref()
            .and_then(Value::as_str)
            .is_some_and(|f| names.iter().any(|name| f.eq_ignore_ascii_case(name)))
    }
}
