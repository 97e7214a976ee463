//! Parses a script.

use std::collections::BTreeMap;

use ordalia_nemesis::{HealTrigger, RoundPart, ScriptStep, StepStart};
use ordalia_node::NodeId;
use ordalia_store::plan::span;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use toml::Spanned;
use toml::de::{DeTable, Deserializer};

use super::{RENAMED_SETTINGS, Script};

/// The most steps of a script.
const MAX_STEPS: usize = 10_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    nodes: Option<u16>,
    leader: Option<NodeId>,
    #[serde(default)]
    step: Vec<Spanned<Table>>,
}

/// Why a text is not a valid script.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ScriptError {
    /// The text is not TOML, or does not have the structure of a script.
    #[error("{place}: {}", source.message())]
    Toml {
        /// The location of the error, as `FILE:LINE`.
        place: String,
        /// The parser's error.
        source: Box<toml::de::Error>,
    },
    /// A step is missing or invalid. The message starts with the location.
    #[error("{0}")]
    Invalid(String),
}

type Table = BTreeMap<String, Spanned<Value>>;

impl Script {
    /// Parses the text of a script. `name` is the name of its file in messages.
    ///
    /// # Errors
    /// Fails if the text is not a script. The message names the line, and says what was expected.
    pub fn parse(text: &str, name: &str) -> Result<Self, ScriptError> {
        let newlines = Vec::from_iter(text.match_indices('\n').map(|(offset, _)| offset));
        let source = Source { newlines: &newlines, name };
        let locate = |error: toml::de::Error| {
            let offset = error.span().map_or(0, |span| span.start);
            ScriptError::Toml { place: source.place(offset), source: Box::new(error) }
        };
        let root = DeTable::parse(text).map_err(locate)?;
        let count = root
            .get_ref()
            .get("step")
            .and_then(|steps| steps.get_ref().as_array())
            .map_or(0, |steps| steps.len());
        if count > MAX_STEPS {
            return Err(ScriptError::Invalid(format!(
                "{name}: expected at most {MAX_STEPS} steps, found {count}"
            )));
        }
        let file = File::deserialize(Deserializer::from(root)).map_err(locate)?;
        if file.step.is_empty() {
            return Err(ScriptError::Invalid(format!(
                "{name}: expected at least one [[step]], such as fault = \"kill:leader\""
            )));
        }

        let mut steps = Vec::new();
        for table in file.step {
            let offset = table.span().start;
            steps.push(
                Keys { source, offset, table: table.into_inner() }
                    .into_step()
                    .map_err(ScriptError::Invalid)?,
            );
        }
        Ok(Self { nodes: file.nodes, leader: file.leader, steps })
    }
}

#[derive(Clone, Copy)]
struct Source<'a> {
    /// The offsets of the text's newlines.
    newlines: &'a [usize],
    name: &'a str,
}

impl Source<'_> {
    /// `FILE:LINE` for an offset in the text.
    fn place(self, offset: usize) -> String {
        let line = 1 + self.newlines.partition_point(|newline| *newline < offset);
        format!("{}:{line}", self.name)
    }
}

/// The keys of a step that have not been read yet.
struct Keys<'a> {
    source: Source<'a>,
    /// Where the step begins.
    offset: usize,
    table: Table,
}

impl Keys<'_> {
    fn into_step(mut self) -> Result<ScriptStep, String> {
        // A step is known by the line of its fault.
        let offset = self.table.get("fault").map_or(self.offset, |fault| fault.span().start);
        // A program that writes a script names the line of its own source.
        let origin = self.take("origin")?.unwrap_or_else(|| self.source.place(offset));
        let refuse = |why: &str| format!("{origin}: {why}");
        let fault =
            self.take("fault")?.ok_or_else(|| refuse("expected a key such as fault = \"kill:leader\""))?;

        // The settings of a fault have underscores, so the fault's own error would not mention these keys.
        for key in self.table.keys() {
            if ["until_node", "until_delay", "until_count", "on_node", "on_delay"].contains(&key.as_str()) {
                return Err(refuse(&format!(
                    "unknown key `{key}`; did you mean `{}`?",
                    key.replace('_', "-")
                )));
            }
        }

        let overlaps = self.take("overlap")?.unwrap_or(false);
        let begin = match self.take::<String>("wait")?.as_deref() {
            None if overlaps => StepStart::WithPrevious,
            None => StepStart::AfterEarlier,
            Some(_) if overlaps => {
                return Err(refuse("a step cannot both wait and overlap the previous one"));
            }
            Some("recovery") => StepStart::AfterRecovery,
            Some(other) => return Err(refuse(&format!("wait: expected \"recovery\", found {other:?}"))),
        };
        let on = match (self.take("on")?, self.take_ms("on-delay")?) {
            (Some(trigger), delay_ms) => Some((trigger, delay_ms.unwrap_or(0))),
            (None, None) => None,
            (None, Some(_)) => return Err(refuse("on-delay requires a trigger in `on`")),
        };
        let on_node: Option<NodeId> = self.take("on-node")?;
        if on.is_none() && on_node.is_some() {
            return Err(refuse("on-node requires a trigger in `on`"));
        }
        let details = (self.take("until-node")?, self.take_ms("until-delay")?, self.take("until-count")?);
        let until = match (self.take("until")?, details) {
            (Some(trigger), (node, delay_ms, count)) => Some(HealTrigger {
                trigger,
                node,
                delay_ms: delay_ms.unwrap_or(0),
                count: count.unwrap_or(1),
            }),
            (None, (None, None, None)) => None,
            _ => return Err(refuse("until-node, until-delay and until-count require a trigger in `until`")),
        };
        let round = self.take("round")?;
        let leader: Option<NodeId> = self.take("leader")?;
        if leader.is_some() && round != Some(RoundPart::Next) {
            return Err(refuse("a step can have a `leader` only with round = \"next\""));
        }

        let after_ms = self.take_ms("after")?.unwrap_or(0);
        for (setting, key) in RENAMED_SETTINGS {
            if let Some(value) = self.table.remove(key) {
                self.table.insert(setting.to_owned(), value);
            }
        }

        let nodes: Option<Vec<NodeId>> = self.take("nodes")?;
        if nodes.as_ref().is_some_and(Vec::is_empty) {
            return Err(refuse("nodes: expected at least one node, such as [\"n2\"]"));
        }

        Ok(ScriptStep {
            fault,
            nodes: nodes.unwrap_or_default(),
            begin,
            round,
            leader,
            requests: self.take("requests")?.unwrap_or(0),
            after_ms,
            for_ms: self.take_ms("for")?,
            on,
            on_node,
            until,
            // All other keys are settings of the fault, which its kind checks.
            settings: self.table.into_iter().map(|(key, value)| (key, value.into_inner())).collect(),
            origin: Some(origin),
        })
    }

    fn take<T: DeserializeOwned>(&mut self, key: &str) -> Result<Option<T>, String> {
        let Some(value) = self.table.remove(key) else { return Ok(None) };
        let place = self.source.place(value.span().start);
        serde_json::from_value(value.into_inner())
            .map(Some)
            .map_err(|error| format!("{place}: {key}: {error}"))
    }

    /// Takes a duration, in milliseconds.
    fn take_ms(&mut self, key: &str) -> Result<Option<u64>, String> {
        let Some(value) = self.table.remove(key) else { return Ok(None) };
        let place = self.source.place(value.span().start);
        let text = match value.into_inner() {
            Value::String(text) if text == "0s" => return Ok(Some(0)),
            Value::String(text) => text,
            other => other.to_string(),
        };
        let duration = span::parse(&text).map_err(|why| format!("{place}: {key}: {why}"))?;
        Ok(Some(span::in_ms(duration)))
    }
}
