//! The part of [`Central`](super::central::Central) that is a store with revisions. It discards nothing.

use serde_json::{Value, json};

/// The events of each revision, from 1.
#[derive(Debug, Default)]
pub struct Changes(Vec<Vec<Value>>);

impl Changes {
    fn value(&self, key: &Value) -> Value {
        let last = self.0.iter().flatten().rfind(|event| event["key"] == *key);
        last.map(|event| event["value"].clone()).unwrap_or_default()
    }

    pub fn change(&mut self, request: &Value) -> Value {
        let revision = self.0.len() + 1;
        let event = |step: &Value| {
            let is_put = step[0] == "put";
            let prev = self.value(&step[1]);
            let created = is_put.then_some(prev.is_null());
            let event = json!({
                "revision": revision, "type": step[0], "key": step[1], "value": step[2], "prev": prev, "created": created,
            });
            (is_put || !prev.is_null()).then_some(event)
        };
        let events = request["txn"].as_array().unwrap().iter().filter_map(event).collect();
        self.0.push(events);
        json!({"revision": revision})
    }

    pub fn watch(&self, request: &Value) -> Value {
        let wanted = request["key"].as_str().unwrap();
        let is_watched = |event: &&Value| {
            let key = event["key"].as_str().unwrap();
            key == wanted || request["is_prefix"] == true && key.starts_with(wanted)
        };
        let before = request["from"].as_u64().map_or(self.0.len(), |from| from as usize - 1);
        let events = Vec::from_iter(self.0.iter().skip(before).flatten().filter(is_watched));
        let events = (!events.is_empty()).then(|| json!({"events": events}));
        let progress = (request["asks_progress"] == true).then(|| json!({"progress": self.0.len()}));
        json!({"responses": Vec::from_iter(events.into_iter().chain(progress))})
    }
}
