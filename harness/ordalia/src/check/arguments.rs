//! Arguments that a model or a checker does not look at, such as the name of a lock or the revision at which a read is made.
//!
//! Dropping one can make a correct history fail, or an incorrect one pass. So there is no verdict until the user says what it
//! means.

use ordalia_checker::{TestVerdict, Verdict};
use ordalia_history::verdict::text;
use ordalia_history::{ImportOptions, Operation, Operations, Outcome, Value};

use crate::Error;

/// Models, and the operations whose arguments they do not look at. The reads of all other models name what they read.
const OF_MODELS: [(&[&str], &[&str]); 8] = [
    (
        &["register", "cas-register", "versioned-register", "versioned-kv", "revision-register", "counter"],
        &["read", "get", "get-with-version"],
    ),
    (&["kv", "kv-append"], &["read", "get", "delete"]),
    (&["set"], &["read", "contains"]),
    (&["bank"], &["read"]),
    (&["fifo-queue", "unordered-queue", "stack"], &["dequeue", "pop"]),
    (&["mutex"], &["acquire", "release"]),
    (&["fenced-lock", "lease"], &["acquire"]),
    (&["leader"], &["leader", "elect", "campaign", "leads"]),
];

/// The same for the other checkers.
const OF_CHECKERS: [(&[&str], &[&str]); 4] = [
    (
        &["sequential", "read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"],
        &["read"],
    ),
    (
        &[
            "set-full",
            "set-full-linearizable",
            "counter",
            "bank",
            "causal-reverse",
            "monotonic",
            "convergence",
        ],
        &["read"],
    ),
    (&["total-queue", "total-queue-at-least-once"], &["dequeue", "drain"]),
    (&["unique-ids"], &["generate"]),
];

/// What examines a history.
#[derive(Clone, Copy)]
pub enum Examiner<'a> {
    Model(&'a str),
    Checker(&'a str),
}

/// An argument that is dropped, and that is the same wherever it occurs.
pub struct ConstantArgument {
    /// The name of the judgement that lacks it.
    checker: String,
    why: String,
}

impl Examiner<'_> {
    /// Returns the dropped argument, if there is one that cannot be the name of an object.
    ///
    /// # Errors
    /// Fails if the dropped arguments differ, because the operations may then be on different objects.
    pub fn find_dropped(
        self,
        operations: Operations<'_>,
        import: &ImportOptions,
    ) -> Result<Option<ConstantArgument>, Error> {
        let (table, name, noun, checker) = match self {
            Self::Model(name) => (&OF_MODELS[..], name, "model", super::LINEARIZABLE),
            Self::Checker(name) => (&OF_CHECKERS[..], name, "checker", name),
        };
        let Some((_, names)) = table.iter().find(|(examiners, _)| examiners.contains(&name)) else {
            return Ok(None);
        };
        let is_ignored = |f: &str| import.ignored.contains(&format!("{f}.argument"));
        let names = Vec::from_iter(names.iter().copied().filter(|f| !is_ignored(f)));
        let is_dropped = |operation: &Operation| {
            !is_placeholder(&operation.input)
                && operation.is_client()
                && says_more_than_result(operation, name)
        };

        // Go writes 0 for a number that an operation does not use.
        let Some(first) =
            operations.find_argument(&names, &|operation| is_dropped(operation) && operation.input != 0)
        else {
            return Ok(None);
        };
        let f = &first.f;
        let argument = text::value(&first.input);
        let fact = format!("the {name} {noun} does not check the arguments of {f}, such as {argument}");
        let Some(other) =
            operations.find_argument(&names, &|other| is_dropped(other) && other.input != first.input)
        else {
            // If all operations have the same name, there is only one lock.
            let why = format!("{fact}; if they do not matter, use --ignore {f}.argument");
            return Ok((!is_of_lock(first)).then(|| ConstantArgument { checker: checker.to_owned(), why }));
        };

        let has_argument = |f: &str| operations.find_argument(&[f], &is_dropped).is_some();
        let fields =
            Vec::from_iter(names.iter().filter(|f| has_argument(f)).map(|f| format!("{f}.argument")));
        let present = operations.names();
        let as_keys = if present.len() == fields.len() {
            format!("use --map key={}", fields.join(",key="))
        } else {
            "record it as the key of each operation".to_owned()
        };
        Err(Error::usage(format!(
            "{fact} and {}; if the argument names the object, {as_keys}; if it does not matter, use --ignore {}",
            text::value(&other.input),
            fields.join(",")
        )))
    }
}

impl ConstantArgument {
    /// Makes a valid judgement unknown.
    ///
    /// # Errors
    /// Fails if the judgement is invalid, because the argument may explain the violation.
    pub fn qualify(self, verdict: &mut TestVerdict) -> Result<(), Error> {
        let Some(mut judgement) = verdict.checkers.get(&self.checker).cloned() else { return Ok(()) };
        match judgement.valid {
            Verdict::Invalid => return Err(Error::usage(self.why)),
            Verdict::Valid => judgement.unknown("unchecked-argument", self.why),
            Verdict::Unknown => {}
        }
        verdict.add(&self.checker, judgement);
        Ok(())
    }
}

/// Checks that `--map key=F.argument` has left no operation without a key, which would put it on an object of its own.
///
/// # Errors
/// Fails with the name of such an operation.
pub fn require_keys(operations: Operations<'_>, import: &ImportOptions) -> Result<(), Error> {
    if !import.fields.iter().any(|(_, theirs)| theirs.ends_with(".argument")) {
        return Ok(());
    }
    match operations.find(&mut |_, operation| operation.is_client() && operation.key.is_none()) {
        Some(Operation { f, .. }) => Err(Error::usage(format!(
            "--map: some operations have their argument as their key, but one {f} has no key; each \
             operation must name its object, as with --map key={f}.argument"
        ))),
        None => Ok(()),
    }
}

fn is_placeholder(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.iter().all(is_placeholder),
        Value::Object(members) => members.values().all(is_placeholder),
        _ => false,
    }
}

fn is_of_lock(operation: &Operation) -> bool {
    matches!(operation.f.as_str(), "acquire" | "release")
}

/// Whether an operation can affect the verdict, and has an argument that is more than a copy of its result.
fn says_more_than_result(operation: &Operation, examiner: &str) -> bool {
    let Operation { f, input, output, outcome, .. } = operation;
    // The part of a result that repeats a question, as in `contains 4` and `[4, false]`.
    let is_part = |part: &Value| match output {
        Value::Array(parts) => parts.contains(part),
        Value::Object(parts) => parts.values().any(|one| one == part),
        _ => false,
    };
    match f.as_str() {
        // A mutex has no results but true and false.
        _ if examiner == "mutex" => input != output || !input.is_boolean(),
        _ if is_of_lock(operation) => input != output,
        _ if *outcome != Outcome::Ok => false,
        "delete" => true,
        "contains" => !is_part(input) && !input.get(0).is_some_and(is_part),
        _ if examiner == "leader" => !output.is_null() && input != output && !is_part(input),
        _ => input != output,
    }
}
