//! Incrementally checks `atomic`, which requires linearizability for as long as the reads declare that
//! guarantee.

use std::collections::HashMap;
use std::sync::LazyLock;

use ordalia_checker::{Budget, Checker, Judgement, Verdict, models};
use ordalia_history::verdict::{EvidenceFile, HistoryReloader, OnlineChecker, OnlineCheckerStatus};
use ordalia_history::{Operation, Value};
use ordalia_vocabulary::kv::ConsistencyGuarantee;
use serde::Deserialize;

use super::anomalies::{GuaranteeChecker, is_read, value};
use crate::shared::translated::{TranslatingChecker, Translation};

/// Linearizability of the values, without the guarantees that reads return with them.
pub(super) static LINEARIZABLE: LazyLock<TranslatingChecker> = LazyLock::new(|| TranslatingChecker {
    name: "atomic",
    translate: Translation::Each(|operation| {
        vec![Operation { output: value(operation).clone(), ..operation.clone() }]
    }),
    checker: models::Register::with_cas(Value::Null).checker(),
});

/// The online checker of `atomic`.
pub(super) struct OnlineAtomic {
    /// `None` once a read has promised less. Then the whole history is judged at its end.
    inner: Option<Box<dyn OnlineChecker>>,
    /// Maps each key to whether a read has claimed that it is atomic. A not-found response makes no claim.
    keys: HashMap<Option<Value>, bool>,
    completed: u64,
    budget: Budget,
}

impl OnlineAtomic {
    pub(super) fn new(budget: &Budget) -> Self {
        Self { inner: LINEARIZABLE.online(budget), keys: HashMap::new(), completed: 0, budget: *budget }
    }
}

impl OnlineChecker for OnlineAtomic {
    fn invoked(&mut self, operation: &Operation) {
        if let Some(inner) = &mut self.inner {
            inner.invoked(operation);
        }
    }

    fn completed(&mut self, operation: &Operation) {
        self.completed += 1;
        let is_promised = self.keys.entry(operation.key.clone()).or_default();
        if is_read(operation) {
            match ConsistencyGuarantee::deserialize(&operation.output[1]) {
                Ok(ConsistencyGuarantee::Atomic) => *is_promised = true,
                Err(_) if operation.output.is_array() => {}
                _ => self.inner = None,
            }
        }
        if let Some(inner) = &mut self.inner {
            inner.completed(operation);
        }
    }

    fn status(&mut self) -> OnlineCheckerStatus {
        let Some(inner) = &mut self.inner else {
            return OnlineCheckerStatus { checked: self.completed, ..OnlineCheckerStatus::default() };
        };
        let mut status = inner.status();
        let is_promised = |key: &Option<Value>| self.keys.get(key) == Some(&true);
        status.violation.take_if(|finding| !is_promised(&finding.facts.key));
        status.deferred.retain(is_promised);
        status
    }

    fn finish(self: Box<Self>, reread: &HistoryReloader<'_>) -> (Judgement, Vec<EvidenceFile>) {
        let Self { inner, keys, budget, .. } = *self;
        if let Some(inner) = inner
            && keys.values().any(|is_promised| *is_promised)
        {
            return inner.finish(reread);
        }
        let checker = GuaranteeChecker(ConsistencyGuarantee::Atomic);
        let Some(history) = reread(&Vec::from_iter(keys.into_keys())) else {
            let mut judgement = Judgement::new(Verdict::Unknown);
            judgement.unknown("unread", "cannot reread the history to check it as a whole");
            return (judgement.with_property(checker.name()), Vec::new());
        };
        (checker.check(&history, &budget), Vec::new())
    }
}
