//! The details of a judgement: labels in words, and values with their units.

use maud::{Markup, html};
use ordalia_history::verdict::Judgement;
use serde_json::{Map, Value};

use crate::format;

/// The labels of details whose names in `verdict.json` are not clear by themselves. Other names are shown with spaces
/// for underscores, and without their unit.
const LABELS: [(&str, &str); 51] = [
    ("acknowledged", "acknowledged operations"),
    ("arrivals_judged", "arrivals checked"),
    ("attempted", "attempted operations"),
    ("concurrent_count", "concurrent operations"),
    ("configured", "configuration changes"),
    ("count", "operations"),
    ("crashed", "indeterminate operations"),
    ("dequeued", "dequeued elements"),
    ("distinct", "distinct identifiers"),
    ("duplicated_count", "duplicated elements"),
    ("effective", "faults that took effect"),
    ("expired", "session expiries that a sensor noticed"),
    ("failing_key_count", "failing keys"),
    ("first_response_ms", "time to first response in the final phase"),
    ("gaps", "gaps without an ok operation"),
    ("groups", "key groups"),
    ("heal_ms", "recovery time after the last heal"),
    ("increments_ok", "successful increments"),
    ("increments_unknown", "indeterminate increments"),
    ("initially_at_most", "upper bound on the initial value"),
    ("judged", "operations checked"),
    ("key_operations", "completed operations on this key"),
    ("keys_observed", "keys with observed results"),
    ("limit_ms", "time limit for recovery"),
    ("longest_gap_ns", "longest time without an ok operation"),
    ("looks", "reads of the member list"),
    ("min_gap_ns", "minimum gap counted"),
    ("ok_fraction", "ok operations"),
    ("operations", "operations checked"),
    ("passes", "barrier passes"),
    ("placed", "operations ordered"),
    ("posts_judged", "HTTP calls checked"),
    ("prefix_length", "operations in the longest linearization"),
    ("proved_holds", "confirmed leadership periods"),
    ("readings", "leadership reports"),
    ("recovered_count", "elements dequeued after an indeterminate enqueue"),
    ("refused", "rejected changes"),
    ("releases", "barrier releases"),
    ("response_rate", "operations with a response"),
    ("scheduled", "scheduled faults"),
    ("seconds", "checking time in seconds"),
    ("settled_ms", "recovery time after the last heal"),
    ("shown", "operation that cannot be linearized"),
    ("stale_count", "stale reads"),
    ("unavailable_ns", "total time without an ok operation"),
    ("unavailable_without_fault_ns", "of which with no active fault"),
    ("unfinished_key_count", "keys left unfinished after the violation"),
    ("unknown_key_count", "undecided keys"),
    ("unknown_reads", "indeterminate reads"),
    ("worst_ns", "slowest recovery"),
    ("wrong_count", "incorrect responses"),
];

/// The details as a list; nothing if there are none to show.
pub(super) fn list(judgement: &Judgement) -> Markup {
    // What was tested is shown under the verdict.
    if judgement.get::<ordalia_judge::Coverage>().is_some() {
        return html! {};
    }
    let details: Vec<(String, String)> =
        judgement.details().filter_map(|(name, value)| Some((label(name), text(name, value)?))).collect();
    html! {
        @if !details.is_empty() {
            dl.details { @for (name, value) in &details { div { dt { (name) } dd { (value) } } } }
        }
    }
}

/// The label of a detail.
fn label(name: &str) -> String {
    if let Some((_, label)) = LABELS.iter().find(|(known, _)| *known == name) {
        return (*label).to_owned();
    }
    let endings = ["_ns", "_ms", "_fraction", "_count"];
    let plain = endings.iter().find_map(|ending| name.strip_suffix(*ending)).unwrap_or(name);
    plain.replace('_', " ")
}

/// The value of a detail with its unit; `None` for lists and objects that have their own place on the page.
fn text(name: &str, value: &Value) -> Option<String> {
    match value {
        // How a checker came to its result says nothing about the system.
        _ if ["decided_by", "algorithm", "searched", "object"].contains(&name) => None,
        _ if *value == 0 && (name.ends_with("_ns") || name.ends_with("_ms")) => None,
        Value::Number(number) => Some(match (number.as_u64(), number.as_f64()) {
            (Some(ns), _) if name.ends_with("_ns") => format::duration(ns),
            (Some(ms), _) if name.ends_with("_ms") => format::duration(ms.saturating_mul(1_000_000)),
            (_, Some(fraction)) if name.ends_with("_fraction") => format::percent(fraction),
            (Some(count), _) => format::count(count),
            _ => number.to_string(),
        }),
        Value::String(text) => Some(format::shorten(text, 120)),
        Value::Bool(yes) => Some(if *yes { "yes" } else { "no" }.to_owned()),
        Value::Array(gaps) if name == "gaps" => Some(format::count(gaps.len() as u64)),
        Value::Object(members) if are_counts(members) && !name.ends_with("_ns") => {
            let member = |(name, count): (&String, &Value)| format!("{} {count}", name.replace('_', " "));
            let texts: Vec<String> = members.iter().map(member).collect();
            Some(format::shorten(&texts.join(", "), 120))
        }
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Whether an object holds only counts. Times are shown in the plots.
fn are_counts(members: &Map<String, Value>) -> bool {
    !members.is_empty() && members.iter().all(|(name, value)| value.is_u64() && !name.ends_with("_ns"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn details_have_labels_and_units() {
        let shown = |name: &str, value: Value| (label(name), text(name, &value).unwrap_or_default());
        assert_eq!(shown("concurrent_count", json!(1_200)), ("concurrent operations".into(), "1,200".into()));
        assert_eq!(shown("limit_ms", json!(2_500)).1, format::duration(2_500_000_000));
        assert_eq!(shown("out_of_order_count", json!(3)), ("out of order".into(), "3".into()));
        assert_eq!(shown("decided_by", json!({"wgl": 3})).1, "");
        assert_eq!(text("recoveries", &json!([{"fault": 1}])), None);
    }

    #[test]
    fn labels_are_sorted_and_distinct() {
        assert!(LABELS.is_sorted_by(|one, next| one.0 < next.0));
    }
}
