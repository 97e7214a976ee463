//! Parses YAML the way Compose does: a single document, with anchors and merge keys. Line numbers are
//! retained for error messages.

use std::collections::BTreeMap;

use saphyr_parser::{Event, Parser, ScalarStyle, StrInput};
use serde_json::{Map, Value};

/// Limits on nesting depth and on bytes expanded from aliases. Without them, a small file could exhaust
/// memory.
const MAX_DEPTH: usize = 64;
const MAX_ALIAS_BYTES: usize = 1 << 24;

/// A one-based line number and an error message.
type LocatedError = (usize, String);

#[derive(Debug)]
pub(crate) struct Document {
    pub value: Value,
    /// The line number of each key, indexed by its path.
    lines: BTreeMap<Vec<String>, usize>,
}

impl Document {
    /// Returns the line number of the value at `keys`, or of its closest ancestor that exists.
    pub(super) fn line(&self, keys: &[String]) -> usize {
        (1..=keys.len()).rev().find_map(|length| self.lines.get(&keys[..length])).copied().unwrap_or(1)
    }
}

pub(super) fn parse(text: &str) -> Result<Document, LocatedError> {
    let parser = Parser::new_from_str(text);
    let mut reader =
        Reader { parser, line: 1, anchors: BTreeMap::new(), alias_bytes: 0, lines: BTreeMap::new() };
    let value = match reader.next()? {
        Event::StreamEnd => Value::Null,
        first => reader.value(first, &[])?,
    };
    match value.is_null() || reader.next()? == Event::StreamEnd {
        true => Ok(Document { value, lines: reader.lines }),
        false => Err((reader.line, "expected only one document".to_owned())),
    }
}

struct Reader<'t> {
    parser: Parser<'t, StrInput<'t>>,
    /// The line of the last event.
    line: usize,
    anchors: BTreeMap<usize, Value>,
    alias_bytes: usize,
    lines: BTreeMap<Vec<String>, usize>,
}

impl<'t> Reader<'t> {
    fn fail<T>(&self, why: &str) -> Result<T, LocatedError> {
        Err((self.line, why.to_owned()))
    }

    /// Returns the next event, skipping stream and document markers.
    fn next(&mut self) -> Result<Event<'t>, LocatedError> {
        loop {
            let Some(read) = self.parser.next() else { return Ok(Event::StreamEnd) };
            let (event, span) = read.map_err(|error| (error.marker().line(), error.info().to_owned()))?;
            self.line = span.start.line();
            if !matches!(
                event,
                Event::Nothing | Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd
            ) {
                return Ok(event);
            }
        }
    }

    fn value(&mut self, first: Event<'_>, keys: &[String]) -> Result<Value, LocatedError> {
        let (value, anchor) = match first {
            _ if keys.len() > MAX_DEPTH => return self.fail("this value is nested too deeply"),
            Event::Scalar(text, ScalarStyle::Plain, anchor, None) => (plain(&text), anchor),
            Event::Scalar(text, _, anchor, _) => (text.into(), anchor),
            Event::SequenceStart(anchor, _) => (self.sequence(keys)?, anchor),
            Event::MappingStart(anchor, _) => (self.mapping(keys)?, anchor),
            Event::Alias(anchor) => return self.alias(anchor, keys.len()),
            _ => return self.fail("expected a value"),
        };
        // Anchor ID 0 means that the value has no anchor.
        if anchor > 0 {
            self.anchors.insert(anchor, value.clone());
        }
        Ok(value)
    }

    fn alias(&mut self, anchor: usize, level: usize) -> Result<Value, LocatedError> {
        let Some(value) = self.anchors.get(&anchor) else {
            return self.fail("this alias refers to an anchor that contains it");
        };
        self.alias_bytes += value.to_string().len();
        match self.alias_bytes > MAX_ALIAS_BYTES || level + depth(value) > MAX_DEPTH {
            true => self.fail("alias expansion exceeds the size or depth limit"),
            false => Ok(value.clone()),
        }
    }

    fn sequence(&mut self, keys: &[String]) -> Result<Value, LocatedError> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                Event::SequenceEnd => return Ok(items.into()),
                first => items.push(self.value(first, &[keys, &[items.len().to_string()]].concat())?),
            }
        }
    }

    fn mapping(&mut self, keys: &[String]) -> Result<Value, LocatedError> {
        let mut entries = Map::new();
        let mut merged = Vec::new();
        loop {
            let key = match self.next()? {
                Event::MappingEnd => break,
                Event::Scalar(key, ..) if !entries.contains_key(key.as_ref()) => key.into_owned(),
                Event::Scalar(key, ..) => return self.fail(&format!("the {key} key appears twice")),
                _ => return self.fail("expected a string key; a value that starts with { must be quoted"),
            };
            let keys = [keys, std::slice::from_ref(&key)].concat();
            self.lines.insert(keys.clone(), self.line);
            let first = self.next()?;
            match (key.as_str(), self.value(first, &keys)?) {
                ("<<", Value::Array(mappings)) => merged.extend(mappings),
                ("<<", mapping) => merged.push(mapping),
                (_, value) => _ = entries.insert(key, value),
            }
        }
        for other in merged {
            let Value::Object(other) = other else { return self.fail("expected a mapping after <<") };
            for (key, value) in other {
                _ = entries.entry(key).or_insert(value);
            }
        }
        Ok(entries.into())
    }
}

fn depth(value: &Value) -> usize {
    let inner =
        value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(Map::values));
    inner.map(|value| 1 + depth(value)).max().unwrap_or(0)
}

/// Interprets an unquoted scalar. A number that would not round-trip, such as the version 3.10, remains a string. A
/// leading zero means octal, as in file permissions.
fn plain(text: &str) -> Value {
    let octal = text
        .strip_prefix("0o")
        .or(text.strip_prefix('0'))
        .and_then(|digits| u32::from_str_radix(digits, 8).ok());
    let number =
        serde_json::from_str::<serde_json::Number>(text).ok().filter(|number| number.to_string() == text);
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "true" | "True" | "TRUE" => true.into(),
        "false" | "False" | "FALSE" => false.into(),
        _ => octal.map(Value::from).or(number.map(Value::from)).unwrap_or_else(|| text.into()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn merge_keys_and_scalars_are_parsed_like_compose() {
        let text = "base: &base {image: db, restart: no}\nnode:\n  image: '1'\n  <<: *base\n  rest: [0440, 3.10, 0.5, 80:80, ~, 0]\n";
        let document = parse(text).unwrap();
        assert_eq!(
            document.value["node"],
            json!({"image": "1", "restart": "no", "rest": [288, "3.10", 0.5, "80:80", null, 0]})
        );
        let line = |key: &str| document.line(&["node".to_owned(), key.to_owned()]);
        assert_eq!([line("rest"), line("restart")], [5, 2]);
    }

    #[test]
    fn invalid_and_oversized_documents_are_rejected() {
        let line = |text: &str| parse(text).unwrap_err().0;
        assert_eq!(["a: 1\na: 2", "a: 1\nb: *c", "a: 1\n---\nb: 2", "a:\n  <<: 1"].map(line), [2, 2, 3, 3]);
        let doubled = (1..60).map(|at| format!("k{at}: &a{at} [*a{0}, *a{0}]\n", at - 1));
        assert!(parse(&format!("k0: &a0 {}\n{}", "x".repeat(9999), String::from_iter(doubled))).is_err());
        assert!(parse(&"- ".repeat(10_000)).is_err());
    }
}
