//! Prints the verdict as text.

use std::fmt::Write as _;
use std::io::Write as _;

use ordalia::check::{Check, LINEARIZABLE, has_proofs};
use ordalia_checker::{Judgement, TestVerdict, Verdict};
use ordalia_history::verdict::text::{abridge, many, named_process, one_line};
use ordalia_report::format::precise_time;
use serde_json::{Map, Value};

use crate::streams::stdout;

/// Prints the verdict, its reasons, and hints.
pub fn print(verdict: &TestVerdict, check: &Check) -> anyhow::Result<()> {
    let mut out = stdout();
    if verdict.checkers.len() > 1 {
        writeln!(out, "{}\n", verdict.valid)?;
    }
    for (name, judgement) in &verdict.checkers {
        if verdict.checkers.len() > 1 {
            write!(out, "{name}: ")?;
        }
        // Only linearizability has hints.
        let hints = if name == LINEARIZABLE { hints(judgement, check) } else { Vec::new() };
        out.write_all(text(judgement, &hints).as_bytes())?;
    }
    Ok(())
}

/// The text for one checker.
fn text(judgement: &Judgement, hints: &[String]) -> String {
    let details = &judgement.details;
    let mut text = format!("{}{}\n", judgement.valid, scope(details));
    let mut reasons = judgement.reasons().into_iter();
    if judgement.valid == Verdict::Invalid
        && let Some(first) = reasons.next()
    {
        let _ = writeln!(text, "\n{}\n\n{}", one_line(&first), violation(details));
    }
    for reason in reasons {
        let _ = writeln!(text, "  {}", one_line(&reason));
    }
    if let Some(effort) = effort(details) {
        let _ = writeln!(text, "{effort}");
    }
    for hint in hints {
        let _ = writeln!(text, "{hint}");
    }
    text
}

/// `: cas-register, 5000 operations (12 with an unknown outcome) on 10 keys, 2 of them never observed`
fn scope(details: &Map<String, Value>) -> String {
    let Some(model) = string(details, "model") else { return String::new() };
    let Some(operations) = number(details, "operations") else { return format!(": {model}") };
    let crashed = match number(details, "crashed") {
        None | Some(0) => String::new(),
        Some(crashed) => format!(" ({crashed} with an unknown outcome)"),
    };
    let keys = match number(details, "keys_checked") {
        None | Some(0 | 1) => String::new(),
        Some(keys) => {
            let unobserved = keys.saturating_sub(number(details, "keys_observed").unwrap_or(keys));
            let unobserved = match unobserved {
                0 => String::new(),
                count => format!(", {count} of them never observed"),
            };
            format!(" on {}{unobserved}", many(keys, "key"))
        }
    };
    format!(": {model}, {}{crashed}{keys}", many(operations, "operation"))
}

/// The details of the first violation, one a line.
fn violation(details: &Map<String, Value>) -> String {
    let mut text = String::new();
    let mut fact = |name: &str, fact: Option<String>| {
        if let Some(fact) = fact.filter(|fact| !fact.is_empty()) {
            let _ = writeln!(text, "  {name:<13}{}", one_line(&fact));
        }
    };
    fact("operation", operation(details));
    fact("expected", strings(details, "legal").map(|legal| shortened(&legal, " or ")));
    fact("state", state(details));
    fact("concurrent", concurrent(details));
    fact("linearized", linearized(details));
    text
}

/// `read 3 by process 7 at n2, events 340–345, from 1.234567 s to 1.240001 s`
fn operation(details: &Map<String, Value>) -> Option<String> {
    let operation = details.get("operation")?.as_object()?;
    let shown = string(details, "shown").or_else(|| string(operation, "f"))?;
    let mut text = format!("{} by {}", abridge(shown, MAX_VALUE), process(operation)?);
    if let Some(node) = string(operation, "node") {
        let _ = write!(text, " at {node}");
    }
    let _ = write!(text, ", {}", events(operation)?);
    if let Some(start) = number(operation, "invoked_ns") {
        let _ = write!(text, ", from {}", precise_time(start));
    }
    if let Some(end) = number(operation, "completed_ns") {
        let _ = write!(text, " to {}", precise_time(end));
    }
    Some(text)
}

/// `5, since write 5 by process 2 (events 320–322)`
fn state(details: &Map<String, Value>) -> Option<String> {
    let states = shortened(&strings(details, "states")?, " or ");
    match details.get("since").and_then(Value::as_object).and_then(mention) {
        Some(since) => Some(format!("{states}, since {since}")),
        None => Some(states),
    }
}

/// The concurrent operations.
fn concurrent(details: &Map<String, Value>) -> Option<String> {
    let listed = details.get("concurrent")?.as_array()?;
    let shown: Vec<String> =
        listed.iter().filter_map(Value::as_object).filter_map(mention).take(LISTED).collect();
    let total = number(details, "concurrent_count").unwrap_or(0);
    let more = total.saturating_sub(shown.len() as u64);
    let more = if more > 0 { format!("; and {more} more") } else { String::new() };
    Some(format!("{}{more}", shown.join("; ")))
}

/// How many operations and values a line names.
const LISTED: usize = 4;

/// `312 operations before it have a legal order (520 completed on this key)`
fn linearized(details: &Map<String, Value>) -> Option<String> {
    let ordered = number(details, "prefix_length")?;
    let total = number(details, "key_operations")?;
    let scope = if details.get("key").is_some_and(|key| !key.is_null()) { " on this key" } else { "" };
    let verb = if ordered == 1 { "has" } else { "have" };
    Some(format!("{} before it {verb} a legal order ({total} completed{scope})", many(ordered, "operation")))
}

/// `write 5 by process 2 (events 320–322)`
fn mention(operation: &Map<String, Value>) -> Option<String> {
    let shown = string(operation, "shown")?;
    let process = process(operation)?;
    Some(format!("{} by {process} ({})", abridge(shown, MAX_VALUE), events(operation)?))
}

/// `process 2`, or `process alice` if the file has names.
fn process(operation: &Map<String, Value>) -> Option<String> {
    let numbered = || Some(format!("process {}", number(operation, "process")?));
    string(operation, "process_name").map(named_process).or_else(numbered)
}

/// `events 320–322`
fn events(operation: &Map<String, Value>) -> Option<String> {
    let invoke = number(operation, "invoke_index")?;
    Some(match number(operation, "complete_index") {
        Some(complete) if complete == invoke => format!("event {invoke}"),
        Some(complete) => format!("events {invoke}–{complete}"),
        None => format!("event {invoke}, never completed"),
    })
}

/// `checked in 0.210 s, 24.0 k operations/s, algorithm: zones (8 keys), wgl (2 keys)`
fn effort(details: &Map<String, Value>) -> Option<String> {
    let seconds = details.get("seconds")?.as_f64()?;
    let operations = number(details, "operations")?;
    let rate = operations as f64 / seconds.max(1e-6);
    let rate = if rate >= 1e6 { format!("{:.1} M", rate / 1e6) } else { format!("{:.1} k", rate / 1e3) };
    let deciders = details.get("decided_by").and_then(Value::as_object);
    let algorithms: Vec<String> = deciders
        .into_iter()
        .flatten()
        .map(|(name, keys)| match (keys.as_u64(), number(details, "keys_checked")) {
            (Some(keys), Some(total)) if total > 1 => format!("{name} ({})", many(keys, "key")),
            _ => name.clone(),
        })
        .collect();
    let algorithms = match algorithms[..] {
        [] => String::new(),
        _ => format!(", algorithm: {}", algorithms.join(", ")),
    };
    Some(format!("checked in {seconds:.3} s, {rate} operations/s{algorithms}"))
}

/// What the user can do next.
fn hints(judgement: &Judgement, check: &Check) -> Vec<String> {
    let mut hints = Vec::new();
    match judgement.valid {
        Verdict::Invalid => {
            if let Some(keys) = number(&judgement.details, "unfinished_key_count") {
                let keys = many(keys, "harder key");
                hints.push(format!(
                    "the check stopped at the violation, and left {keys} unfinished; --key KEY checks one"
                ));
            }

            // Suggest the files that this model supports and that the user has not requested yet.
            let proofs = has_proofs(string(&judgement.details, "model"));
            let is_built_in = check.model.as_deref().and_then(ordalia::programs::named).is_none();
            let more = [
                (check.html.is_none(), "--html FILE writes a page that shows it"),
                (proofs && check.minimal.is_none(), "--minimal FILE writes a minimal failing history"),
                (proofs && is_built_in && check.certificate.is_none(), "--certificate FILE writes a proof"),
            ];
            let more: Vec<&str> = more.into_iter().filter_map(|(new, hint)| new.then_some(hint)).collect();
            if !more.is_empty() {
                hints.push(more.join("; "));
            }
        }
        Verdict::Unknown if judgement.details.contains_key("other_models") => {
            let others = strings(&judgement.details, "other_models").unwrap_or_default();
            hints.push(match others.is_empty() {
                true => "no other model supports these operations; codes need names, as in --rename 0=get,1=put,2=append".to_owned(),
                false => format!("try --model {}", others.join(" or ")),
            });
        }
        Verdict::Unknown if number(&judgement.details, "unknown_key_count").is_some_and(|keys| keys > 0) => {
            let mut more = vec!["try a higher --check-memory or --check-time"];
            if check.algorithm() != "auto" {
                more.push("--algorithm auto is often faster");
            }
            if number(&judgement.details, "keys_checked").is_some_and(|keys| keys > 1) {
                more.push("--key KEY checks only one key");
            }
            hints.push(more.join("; "));
        }
        _ => {}
    }
    if let (Some(path), false) = (&check.html, judgement.details.is_empty()) {
        hints.push(format!("page written to {}", path.display()));
    }
    hints
}

fn string<'a>(details: &'a Map<String, Value>, name: &str) -> Option<&'a str> {
    details.get(name)?.as_str()
}

fn number(details: &Map<String, Value>, name: &str) -> Option<u64> {
    details.get(name)?.as_u64()
}

fn strings<'a>(details: &'a Map<String, Value>, name: &str) -> Option<Vec<&'a str>> {
    Some(details.get(name)?.as_array()?.iter().filter_map(Value::as_str).collect())
}

/// The first texts, each shortened if it is long.
fn shortened(texts: &[&str], between: &str) -> String {
    let shown: Vec<String> = texts.iter().take(LISTED).map(|text| abridge(text, MAX_VALUE)).collect();
    let more = if texts.len() > LISTED { "…" } else { "" };
    format!("{}{more}", shown.join(between))
}

/// How many characters of a value are printed.
const MAX_VALUE: usize = 90;

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn judgement(valid: Verdict, reasons: &[&str], details: Value) -> Judgement {
        let Value::Object(details) = details else { unreachable!("written as an object") };
        Judgement {
            findings: reasons
                .iter()
                .map(|reason| ordalia_history::verdict::Finding::new(valid, "", reason))
                .collect(),
            details,
            ..Judgement::new(valid)
        }
    }

    #[test]
    fn a_violation_is_printed_with_its_details() {
        let found = judgement(
            Verdict::Invalid,
            &["key x: read returned 3, but \u{1b}[2J", "also not linearizable: key y"],
            json!({
                "model": "register", "operations": 40, "crashed": 1, "keys_checked": 2, "seconds": 0.5,
                "decided_by": {"wgl": 2}, "key": "x", "shown": "read 3", "legal": ["read 5"], "states": ["5"],
                "operation": {"process": 7, "node": "n2", "invoke_index": 3, "complete_index": 5,
                              "invoked_ns": 1_500_000_000, "completed_ns": 1_500_002_000},
                "since": {"shown": "write 5", "process": 2, "invoke_index": 1, "complete_index": 2},
                "concurrent": [{"shown": "write 4", "process": 1, "invoke_index": 4, "complete_index": null}],
                "concurrent_count": 3, "prefix_length": 2, "key_operations": 20,
            }),
        );
        assert_eq!(
            text(&found, &["try this".to_owned()]),
            "invalid: register, 40 operations (1 with an unknown outcome) on 2 keys\n\n\
             key x: read returned 3, but  [2J\n\n\
             \x20 operation    read 3 by process 7 at n2, events 3–5, from 1.500000 s to 1.500002 s\n\
             \x20 expected     read 5\n\
             \x20 state        5, since write 5 by process 2 (events 1–2)\n\
             \x20 concurrent   write 4 by process 1 (event 4, never completed); and 2 more\n\
             \x20 linearized   2 operations before it have a legal order (20 completed on this key)\n\n\
             \x20 also not linearizable: key y\n\
             checked in 0.500 s, 0.1 k operations/s, algorithm: wgl (2 keys)\n\
             try this\n"
        );
    }

    #[test]
    fn missing_details_are_not_printed() {
        let found = judgement(Verdict::Unknown, &["nothing was read"], json!({}));
        assert_eq!(text(&found, &[]), "unknown\n  nothing was read\n");
        let found = judgement(Verdict::Invalid, &["it is lost"], json!({"operation": 3, "states": 1}));
        assert_eq!(text(&found, &[]), "invalid\n\nit is lost\n\n\n");
    }
}
