//! The keys of the store at one revision, and what a request does to them.

use std::collections::BTreeMap;

use super::messages::{Condition, Content, KeyValue, Put, Range, StepKind, StepResult, Txn, TxnResponse};
use super::requests::Request;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry<'a> {
    /// `None` for a value that no response shows.
    value: Option<&'a Content>,
    create_revision: u64,
    mod_revision: u64,
    version: u64,
    lease: i64,
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Store<'a> {
    entries: BTreeMap<&'a str, Entry<'a>>,
}

impl<'a> Store<'a> {
    /// An upper estimate of the memory of the store, in bytes.
    pub fn bytes(&self) -> usize {
        1024 + 2 * self.entries.len() * size_of::<(&str, Entry<'_>)>()
    }

    /// Executes a request whose response is not known. Returns whether it has changed the store, which then has this revision.
    pub fn execute(&mut self, request: &'a Request, revision: u64) -> bool {
        let txn = match request {
            Request::Txn(txn) => txn,
            Request::Revoke(lease) => return self.revoke(*lease),
        };
        let mut is_change = false;
        for step in txn.branch(self.fails(txn)) {
            match step.kind {
                StepKind::Range => {}
                StepKind::Put => {
                    self.put(&step.put, revision);
                    is_change = true;
                }
                StepKind::Delete => is_change |= self.entries.remove(step.delete.key.as_str()).is_some(),
            }
        }
        is_change
    }

    /// Executes a request that has left the store at this revision. A revocation must have been executed already.
    ///
    /// # Errors
    /// Fails if the response would be another one. The error is the end of a sentence about the request.
    pub(crate) fn replay(
        &mut self,
        request: &'a Request,
        response: &TxnResponse,
        revision: u64,
    ) -> Result<(), String> {
        let txn = match request {
            Request::Txn(txn) => txn,
            Request::Revoke(lease) if self.revoke(*lease) => {
                return Err("did not delete all keys attached to its lease".to_owned());
            }
            Request::Revoke(_) => return Ok(()),
        };
        match (response.failure, self.fails(txn)) {
            (true, false) => return Err("failed, although its conditions held".to_owned()),
            (false, true) => return Err("succeeded, although one of its conditions did not hold".to_owned()),
            _ => {}
        }
        for (at, step) in txn.branch(response.failure).iter().enumerate() {
            match (step.kind, response.results.get(at)) {
                (StepKind::Put, _) => self.put(&step.put, revision),
                (StepKind::Range, Some(result)) => self.compare_range(&step.range, result)?,
                (StepKind::Delete, Some(result)) => {
                    let key = step.delete.key.as_str();
                    let deleted = u64::from(self.entries.remove(key).is_some());
                    if deleted != result.deleted {
                        return Err(format!(
                            "counted {} deletions of {key:?}, expected {deleted}",
                            result.deleted
                        ));
                    }
                }
                (_, None) => unreachable!("the reader rejects a response that lacks a result"),
            }
        }
        Ok(())
    }

    /// Whether a key has the revision that a response shows, and its value if the response has that.
    pub fn has(&self, key_value: &KeyValue, value: Option<&Content>) -> bool {
        self.entries.get(key_value.key.as_str()).is_some_and(|entry| {
            entry.mod_revision == key_value.mod_revision
                && key_value.version.is_none_or(|version| version == entry.version)
                && key_value.create_revision.is_none_or(|revision| revision == entry.create_revision)
                && (value.is_none() || value == entry.value)
        })
    }

    pub fn contains(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    /// Whether the latest change of a key was a put of this value at this revision.
    pub fn was_put(&self, key: &str, value: &Content, revision: u64) -> bool {
        self.entries
            .get(key)
            .is_some_and(|entry| entry.mod_revision == revision && entry.value == Some(value))
    }

    /// The keys that have been put or deleted since an earlier state.
    pub fn changed_keys(&self, before: &Self) -> Vec<&'a str> {
        let put = self.entries.iter().filter(|(key, entry)| before.entries.get(*key) != Some(entry));
        let deleted = before.entries.iter().filter(|(key, _)| !self.contains(key));
        put.chain(deleted).map(|(key, _)| *key).collect()
    }

    fn fails(&self, txn: &Txn) -> bool {
        !txn.conditions.iter().all(|condition| self.meets(condition))
    }

    fn meets(&self, condition: &Condition) -> bool {
        let entry = self.entries.get(condition.key.as_str());
        if condition.expected_version > 0 {
            return entry.is_some_and(|entry| entry.version == condition.expected_version);
        }
        entry.map_or(0, |entry| entry.mod_revision) == condition.expected_revision
    }

    fn put(&mut self, put: &'a Put, revision: u64) {
        let former = self.entries.get(put.key.as_str());
        let entry = Entry {
            value: put.value.as_ref(),
            create_revision: former.map_or(revision, |entry| entry.create_revision),
            mod_revision: revision,
            version: former.map_or(1, |entry| entry.version + 1),
            lease: put.lease,
        };
        self.entries.insert(&put.key, entry);
    }

    /// Deletes the keys of a lease. Returns whether there was one.
    fn revoke(&mut self, lease: i64) -> bool {
        let count = self.entries.len();
        self.entries.retain(|_, entry| lease == 0 || entry.lease != lease);
        self.entries.len() < count
    }

    fn compare_range(&self, range: &'a Range, result: &StepResult) -> Result<(), String> {
        let is_within = |key: &&str| match range.end.as_str() {
            "" => *key == range.start,
            // This end stands for all further keys.
            "\0" => true,
            end => *key < end,
        };
        let from_start = self.entries.range(range.start.as_str()..).map(|(key, _)| *key);
        let mut keys: Vec<&str> = from_start.take_while(is_within).collect();
        let count = keys.len();
        if range.limit > 0 {
            keys.truncate(range.limit);
        }

        let returned: Vec<&str> = result.found.iter().map(|key_value| key_value.key.as_str()).collect();
        if returned != keys {
            return Err(format!("returned the keys {returned:?}, expected {keys:?}"));
        }
        if let Some(counted) = result.count.filter(|counted| *counted != count) {
            return Err(format!("counted {counted} keys, expected {count}"));
        }
        for key_value in &result.found {
            if !self.has(key_value, (!range.keys_only).then_some(&key_value.value)) {
                return Err(self.describe_difference(key_value));
            }
        }
        Ok(())
    }

    fn describe_difference(&self, key_value: &KeyValue) -> String {
        let KeyValue { key, value, mod_revision, version, create_revision } = key_value;
        if let Some(entry) = self.entries.get(key.as_str())
            && let Some(created) = *create_revision
            && created != entry.create_revision
        {
            let expected = entry.create_revision;
            return format!(
                "reported that key {key:?} was created at revision {created}, expected {expected}"
            );
        }
        let version = version.map(|version| format!(", version {version}")).unwrap_or_default();
        let mut text = format!("returned {value} (revision {mod_revision}{version}) for key {key:?}");
        if let Some(entry) = self.entries.get(key.as_str()) {
            let value = entry.value.map_or_else(|| "another value".to_owned(), Content::to_string);
            text +=
                &format!(", expected {value} (revision {}, version {})", entry.mod_revision, entry.version);
        }
        text
    }
}
