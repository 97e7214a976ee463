//! String templates with placeholders such as `{key}`, or `{key:base64}` to apply an encoding.
//!
//! All other braces are literal, so JSON and `${HOME}` need no escaping. `{{key}}` produces `{key}`.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The value of each placeholder.
pub(crate) type Values = BTreeMap<String, String>;

pub(crate) const ENCODINGS: [&str; 3] = ["json", "base64", "url"];
const RESERVED_IN_URLS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Returns the name and encoding of each placeholder in `text`.
pub(crate) fn placeholders(text: &str) -> Vec<(&str, Option<&str>)> {
    let mut found = Vec::new();
    replace(text, |name, encoding| {
        found.push((name, encoding));
        String::new()
    });
    found
}

/// Expands the placeholders in `text`. A placeholder without a value expands to an empty string.
pub(crate) fn render(text: &str, values: &Values) -> String {
    replace(text, |name, encoding| encode(values.get(name).map_or("", String::as_str), encoding))
}

/// Expands the placeholders in a URL path, percent-encoding their values.
pub(crate) fn render_path(text: &str, values: &Values) -> String {
    replace(text, |name, encoding| {
        let value =
            encode(values.get(name).map_or("", String::as_str), encoding.filter(|name| *name != "url"));
        encode(&value, Some("url"))
    })
}

/// Expands the placeholders in a JSON pointer, escaping `~` and `/` in their values (RFC 6901).
pub(crate) fn render_pointer(text: &str, values: &Values) -> String {
    replace(text, |name, encoding| {
        encode(values.get(name).map_or("", String::as_str), encoding).replace('~', "~0").replace('/', "~1")
    })
}

fn encode(value: &str, encoding: Option<&str>) -> String {
    match encoding {
        Some("json") => serde_json::Value::from(value).to_string(),
        Some("base64") => BASE64_STANDARD.encode(value),
        Some(_) => utf8_percent_encode(value, RESERVED_IN_URLS).to_string(),
        None => value.to_owned(),
    }
}

fn replace<'t>(mut rest: &'t str, mut value: impl FnMut(&'t str, Option<&'t str>) -> String) -> String {
    let mut done = String::new();
    while let Some((before, after)) = rest.split_once('{') {
        done += before;
        let escaped = after
            .strip_prefix('{')
            .and_then(name)
            .and_then(|(name, after)| Some((name, after.strip_prefix('}')?)));
        // `${name}` is not a placeholder, so that a shell can expand it.
        let placeholder = if before.ends_with('$') { None } else { name(after) };
        let (text, after) = match (escaped, placeholder) {
            (Some((name, after)), _) => (format!("{{{name}}}"), after),
            (None, Some((name, after))) => match name.split_once(':') {
                Some((name, encoding)) => (value(name, Some(encoding)), after),
                None => (value(name, None), after),
            },
            (None, None) => ("{".to_owned(), after),
        };
        done += &text;
        rest = after;
    }
    done + rest
}

/// Splits `name}rest` into the placeholder name and the remaining text.
fn name(text: &str) -> Option<(&str, &str)> {
    let (name, rest) = text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && !"_-:".contains(c))?);
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) {
        return None;
    }
    Some((name, rest.strip_prefix('}')?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_in_braces_are_replaced() {
        let values = Values::from([("key".to_owned(), "a {key}".to_owned())]);
        for (text, expected) in [
            (r#"{"k":{key:json}}"#, r#"{"k":"a {key}"}"#),
            ("${key} {{key}} {} {1} {é {", "${key} {key} {} {1} {é {"),
            ("{key:base64}", "YSB7a2V5fQ=="),
        ] {
            assert_eq!(render(text, &values), expected);
        }
        assert_eq!(render_path("/{key}?{key:url}", &values), "/a%20%7Bkey%7D?a%20%7Bkey%7D");
        assert_eq!(
            render_pointer("/data/{key}", &[("key".to_owned(), "a/~".to_owned())].into()),
            "/data/a~1~0"
        );
    }
}
