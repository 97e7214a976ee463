//! The watches of a report: their responses must be well ordered, and their events must be the changes of the replayed store.

use std::collections::BTreeMap;

use ordalia_history::{Operation, Value};
use serde_json::json;

use super::messages::{Content, StepKind, WatchEvent, WatchRequest, WatchResponse};
use super::requests::member;
use super::store::Store;
use crate::wording::wrong;
use crate::{Message, message};

/// A violated guarantee of watches, with its description.
pub(super) type Violation = (&'static str, Message);

/// What one revision has done to the store.
pub(super) struct Change<'a> {
    before: &'a Store<'a>,
    after: &'a Store<'a>,
    /// The keys that were put or deleted.
    keys: Vec<&'a str>,
}

impl<'a> Change<'a> {
    pub fn new(before: &'a Store<'a>, after: &'a Store<'a>) -> Self {
        Self { before, after, keys: after.changed_keys(before) }
    }
}

/// A watch with all its responses.
pub(super) struct Watch {
    /// The watch in the format of the `watch` checker.
    pub operation: Operation,
    request: WatchRequest,
    /// The first revision whose changes the watch must report.
    first: u64,
    /// The highest revision of an event or a progress notification; 0 if there is none.
    pub last: u64,
    events: BTreeMap<u64, Vec<WatchEvent>>,
}

impl Watch {
    /// # Errors
    /// Fails if the request or a response is malformed. The message names the member.
    pub(crate) fn read(operation: &Operation) -> Result<Self, String> {
        let request: WatchRequest = member(&operation.input, "Watch")?;
        let responses: Option<Vec<WatchResponse>> = member(&operation.output, "Responses")?;

        // Without a requested revision, the watch starts wherever its first response says.
        let mut first = (request.revision > 0).then_some(request.revision);
        let mut last = 0;
        let mut events: BTreeMap<u64, Vec<WatchEvent>> = BTreeMap::new();
        let mut output = Vec::new();
        for response in responses.unwrap_or_default() {
            if !response.events.is_empty() {
                output.push(json!({"events": Vec::from_iter(response.events.iter().map(general_form))}));
            }
            for event in response.events {
                first.get_or_insert(event.revision);
                last = last.max(event.revision);
                events.entry(event.revision).or_default().push(event);
            }
            if response.is_progress_notify {
                first.get_or_insert(response.revision.saturating_add(1));
                last = last.max(response.revision);
                output.push(json!({"progress": response.revision}));
            }
        }

        let selector = if request.with_prefix { "prefix" } else { "key" };
        let input = json!({selector: request.key, "from": request.revision});
        let operation = Operation { input, output: output.into(), ..operation.clone() };
        Ok(Self { operation, request, first: first.unwrap_or(u64::MAX), last, events })
    }

    /// All values that the events show, including previous values.
    pub fn values(&self) -> impl Iterator<Item = &Content> {
        let events = self.events.values().flatten();
        events.flat_map(|event| event.prev_value.iter().map(|previous| &previous.value).chain([&event.value]))
    }

    /// Whether the watch must have reported the changes of this revision.
    pub fn covers(&self, revision: u64) -> bool {
        (self.first..=self.last).contains(&revision)
    }

    /// Checks that no event precedes the requested revision, or the first revision that any change can have.
    pub fn check_start(&self) -> Result<(), Violation> {
        match self.events.values().flatten().next() {
            Some(event) if event.revision < self.request.revision => Err(self.wrong_event(
                "resumable",
                event,
                &format!("it should have started at revision {}", self.first),
            )),
            Some(event) if event.revision <= 1 => {
                Err(self.wrong_event("unexpected", event, "the first change has revision 2"))
            }
            _ => Ok(()),
        }
    }

    /// Checks that the events of a revision are exactly its changes to the watched keys.
    pub fn compare(&self, revision: u64, change: &Change<'_>) -> Result<(), Violation> {
        let events = self.events.get(&revision).map_or(&[][..], Vec::as_slice);
        for event in events {
            self.check_event(event, change)?;
        }
        for &key in &change.keys {
            if self.watches(key) && !events.iter().any(|event| event.key == key) {
                let is_at_start = self.request.revision > 0
                    && self.events.first_key_value().is_some_and(|(first, _)| revision < *first);
                let guarantee = if is_at_start { "resumable" } else { "reliable" };
                let Self { first, last, .. } = self;
                let missed = format!(
                    "covers revisions {first} to {last}, but missed the change to {key:?} at revision \
                     {revision}"
                );
                return Err((guarantee, message!("{guarantee}: {} {missed}", wrong(&self.operation))));
            }
        }
        Ok(())
    }

    fn check_event(&self, event: &WatchEvent, change: &Change<'_>) -> Result<(), Violation> {
        let Change { before, after, .. } = change;
        let key = event.key.as_str();
        let existed = before.contains(key);
        let is_put = event.kind == StepKind::Put;
        let has_happened = if is_put {
            after.was_put(key, &event.value, event.revision)
        } else {
            existed && !after.contains(key)
        };
        if !has_happened {
            return Err(self.wrong_event("unexpected", event, "that revision has no such change"));
        }
        if let Some(previous) = &event.prev_value
            && !before.was_put(key, &previous.value, previous.mod_revision)
        {
            let why = format!(
                "the key's previous value was not {} from revision {}",
                previous.value, previous.mod_revision
            );
            return Err(self.wrong_event("prev-kv", event, &why));
        }
        if event.is_create == Some(existed) {
            let why = if existed { "marked an existing key as new" } else { "did not mark the key as new" };
            return Err(self.wrong_event("is-create", event, why));
        }
        Ok(())
    }

    fn watches(&self, key: &str) -> bool {
        if self.request.with_prefix { key.starts_with(&self.request.key) } else { key == self.request.key }
    }

    fn wrong_event(&self, guarantee: &'static str, event: &WatchEvent, why: &str) -> Violation {
        let change =
            if event.kind == StepKind::Put { event.value.to_string() } else { "a delete".to_owned() };
        let reported = format!("reported {change} for key {:?} at revision {}", event.key, event.revision);
        (guarantee, message!("{guarantee}: {} {reported}, but {why}", wrong(&self.operation)))
    }
}

/// An event in the format of the `watch` checker.
fn general_form(event: &WatchEvent) -> Value {
    let mut general = json!({"revision": event.revision, "key": event.key});
    if event.kind == StepKind::Put {
        general["value"] = event.value.to_json();
    } else {
        general["type"] = "delete".into();
    }
    general
}
