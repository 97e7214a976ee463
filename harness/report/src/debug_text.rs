//! The simulator records messages and replies with `Debug`, because any node type has it. Readers need not know Rust.

use ordalia_store::record::{TraceEvent, TraceEventKind};

/// Variants with uninformative names, including the JSON value variants.
const WRAPPERS: [&str; 5] = ["Some", "Ok", "String", "Number", "Bool"];

/// Rewrites the texts of messages and replies in a trace.
pub(crate) fn simplify(trace: &mut [TraceEvent]) {
    for event in trace {
        if let TraceEventKind::Sent { text, .. } | TraceEventKind::Replied { text, .. } = &mut event.what {
            *text = crate::format::unpadded(&plain(text));
        }
    }
}

/// `Vote (term: 2, for: n1)` for `Vote(Vote { term: 2, for: Some(n1) })`. Text in quotes stays as it is.
fn plain(debug: &str) -> String {
    // For each open bracket, whether it is shown.
    let mut text = String::new();
    let mut open = Vec::new();
    let mut rest = debug;
    while let Some(first) = rest.chars().next() {
        let (token, after) = rest.split_at(token_length(rest, first));
        rest = after;
        let inner = if first.is_alphabetic() { after.strip_prefix('(') } else { None };
        let repeats = |inner: &str| inner.strip_prefix(token).is_some_and(|fields| fields.starts_with(" {"));
        match (token, inner) {
            (_, Some(inner)) if WRAPPERS.contains(&token) || repeats(inner) => {
                open.push(false);
                rest = inner;
            }
            ("(" | "{ ", _) => {
                open.push(true);
                text.push('(');
            }
            (")" | " }", _) => text.extend(open.pop().unwrap_or(true).then_some(')')),
            ("Array" | "Object", _) if after.starts_with(" [") || after.starts_with(" {\"") => {
                rest = &after[1..]
            }
            ("None", _) => text.push_str("none"),
            _ => text.push_str(token),
        }
    }
    text
}

/// The length in bytes of the word, quoted text, bracket or other character with which a text begins.
fn token_length(text: &str, first: char) -> usize {
    let mut is_escaped = false;
    let mut closes = |c: char| {
        let closes = c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        closes
    };
    match first {
        '"' => text[1..].find(&mut closes).map_or(text.len(), |end| end + 2),
        _ if first.is_alphanumeric() => {
            text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len())
        }
        _ if text.starts_with("{ ") || text.starts_with(" }") => 2,
        _ => first.len_utf8(),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn wrappers_and_braces_go_and_quoted_text_stays() {
        assert_eq!(
            plain("Vote(Vote { term: 2, by: Some(n1), hint: None })"),
            "Vote (term: 2, by: n1, hint: none)"
        );
        assert_eq!(plain(r#"Ok(Read { value: "a \" Some(b) }" })"#), r#"Read (value: "a \" Some(b) }")"#);
        assert_eq!(plain(r#"Op(R, Number(8), Array [String("a")])"#), r#"Op(R, 8, ["a"])"#);
        assert_eq!(plain("Prepare(3.n1, {n1, n2})"), "Prepare(3.n1, {n1, n2})");
    }

    proptest! {
        #[test]
        fn any_text_is_accepted(text in r#"(Some\(|[(){} "\\é]|\PC){0,20}"#) {
            prop_assert!(plain(&text).len() <= text.len());
        }
    }
}
