//! An anomaly for people: a sentence, its transactions, and the reason of each edge.

use ordalia_history::verdict::{Message, text, wording};
use ordalia_history::{Process, fault_windows};
use serde::{Deserialize, Serialize};

use super::edge_kind::Kind;
use crate::transactions::finding::{Edge, Evidence, Finding, Proof, Step, Subject};
use crate::transactions::history::{self, Access, Op};
use crate::transactions::search::Chain;
use crate::transactions::{Analysis, Id, NONE};

/// The maximum number of edges per sentence, and of steps per edge.
const MAX_SHOWN: usize = 8;
/// The maximum number of transactions that a finding cites.
const CITED: usize = 100;

/// One instance of an anomaly.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AnomalyExample {
    /// A one-sentence description of the anomaly.
    pub sentence: String,
    /// The name of the weakest level that forbids the anomaly.
    pub violates: String,
    /// The transactions involved, in cycle order if the anomaly is a cycle.
    pub transactions: Vec<AnomalyTransaction>,
    /// The edges from each transaction to the next, and from the last back to the first. Empty if the anomaly
    /// is not a cycle.
    pub cycle: Vec<CycleEdge>,
    /// The faults between the first invocation and the last completion.
    pub faults: Vec<String>,
}

/// A transaction as displayed in an anomaly example.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AnomalyTransaction {
    /// The display name: `T` followed by the number of the transaction's completion event in the file.
    pub name: String,
    /// The process that performed the transaction.
    pub process: Process,
    /// The node that served the transaction, if that is known.
    pub node: Option<String>,
    /// `committed`, `aborted` or `outcome unknown`.
    pub outcome: String,
    /// The transaction's invocation and completion times in nanoseconds, if the history has timestamps.
    pub times: Option<[u64; 2]>,
    /// The transaction's micro-operations, each flagged with whether it induces an edge.
    pub operations: Vec<(String, bool)>,
}

/// An edge in a dependency cycle.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CycleEdge {
    /// `ww`, `wr`, `rw`, `process` or `realtime`.
    pub kind: String,
    /// Why the edge's source transaction precedes its destination.
    pub because: String,
    /// How the version order was inferred.
    pub reasons: Vec<String>,
}

impl Analysis<'_> {
    /// The versions of both transactions that force an edge.
    pub(crate) fn versions(&self, proof: &Proof, edge: Edge) -> (Id, Id) {
        let of_step = |step: &Step| (Chain::from(&self.facts, step.earlier).last, step.later);
        edge.step
            .and_then(|step| proof.steps.get(&step))
            .map(of_step)
            .or_else(|| self.facts.reason(edge))
            .unwrap_or((NONE, NONE))
    }

    pub(crate) fn explain(&self, finding: &Finding) -> AnomalyExample {
        let history = self.facts.history;
        let (sentence, mut txns, cycle, versions) = match &finding.evidence {
            Evidence::Direct(case) | Evidence::Visibility(case) | Evidence::Cases(case, _) => {
                (case.sentence.clone(), case.txns.clone(), Vec::new(), Vec::new())
            }
            Evidence::Cycle(proof) => {
                // The earliest transaction first, as in a story.
                let mut edges = proof.cycle.clone();
                let earliest =
                    (0..edges.len()).min_by_key(|at| edges[*at].from).expect("a cycle has an edge");
                edges.rotate_left(earliest);
                let arrow = |edge: &Edge| CycleEdge {
                    kind: format!("{:?}", edge.kind).to_lowercase(),
                    because: self.because(proof, *edge),
                    reasons: self.reasons(proof, *edge),
                };
                let forcing = edges.iter().flat_map(|edge| {
                    [edge.from, edge.to].into_iter().zip(<[Id; 2]>::from(self.versions(proof, *edge)))
                });
                let sentence = format!(
                    "{}. Each transaction must therefore precede the next, which forms a cycle",
                    self.describe_cycle(proof, &edges)
                );
                (
                    sentence,
                    edges.iter().map(|edge| edge.from).collect(),
                    edges.iter().map(arrow).collect(),
                    forcing.collect(),
                )
            }
        };
        if cycle.is_empty() {
            txns = txns
                .into_iter()
                .filter(|txn| *txn != NONE)
                .collect::<std::collections::BTreeSet<_>>()
                .into_iter()
                .collect();
        }
        let times = || txns.iter().flat_map(|txn| history.txn(*txn).times);
        let faults = fault_windows(&history.nemesis).into_iter().filter(|fault| {
            Some(fault.start_ns) <= times().max() && fault.end_ns.is_none_or(|end| Some(end) >= times().min())
        });
        let versions: foldhash::HashSet<(Id, Id)> = versions.into_iter().collect();
        let transactions =
            txns.iter().map(|txn| self.shown(*txn, |version| versions.contains(&(*txn, version)))).collect();
        AnomalyExample {
            sentence,
            violates: finding.level.to_string(),
            transactions,
            cycle,
            faults: faults.map(|fault| fault.label).collect(),
        }
    }

    /// The facts of an anomaly, without words: its transactions with the wrong one first, its key, and the wrong value.
    pub(crate) fn cite(&self, finding: &Finding) -> Message {
        let history = self.facts.history;
        let (Subject { wrong, key, found }, txns) = match &finding.evidence {
            Evidence::Direct(case) | Evidence::Visibility(case) | Evidence::Cases(case, _) => {
                (case.subject, case.txns.clone())
            }
            Evidence::Cycle(proof) => {
                (self.subject(proof), proof.cycle.iter().map(|edge| edge.from).collect())
            }
        };
        let key = (key != NONE).then(|| wording::key_prefix(Some(&history.key_value(key))));
        let found = (found != NONE).then(|| wording::found(&history.value(found)));
        let mut message = Message::default().with(key.into_iter().chain(found));
        let facts = &mut message.facts;
        facts.wrong = (wrong != NONE).then(|| history.txn(wrong).events[0].into());
        let others = txns.into_iter().filter(|txn| *txn != wrong);
        for txn in [wrong].into_iter().chain(others).filter(|txn| *txn != NONE).take(CITED) {
            let txn = history.txn(txn);
            let invocation = txn.events[0].into();
            facts.operations.extend((!facts.operations.contains(&invocation)).then_some(invocation));
            if let Some(node) = &history.nodes[usize::from(txn.node)] {
                facts.add_node(node);
            }
            for ns in txn.times {
                facts.add_time(ns);
            }
        }
        message
    }

    /// A cycle concerns a key if all its dependencies are on that key. If it has a single anti-dependency,
    /// the transaction that missed a write is blamed, and that write's key is used.
    fn subject(&self, proof: &Proof) -> Subject {
        let key_of = |edge: &Edge| {
            Some(self.versions(proof, *edge).1)
                .filter(|version| *version != NONE)
                .map(|version| self.facts.history.key_of(version))
        };
        let mut missed = proof.cycle.iter().filter(|edge| edge.kind == Kind::Rw);
        if let (Some(edge), None) = (missed.next(), missed.next()) {
            return Subject { wrong: edge.from, ..Subject::key(key_of(edge).unwrap_or(NONE)) };
        }
        let mut keys = proof.cycle.iter().filter_map(key_of);
        Subject::key(keys.next().filter(|first| keys.all(|key| key == *first)).unwrap_or(NONE))
    }

    fn shown(&self, id: Id, matters: impl Fn(Id) -> bool) -> AnomalyTransaction {
        let history = self.facts.history;
        let txn = self.facts.history.txn(id);
        let operation = |step| match step {
            history::Step::Item(op) => {
                (self.item_text(op), !matches!(op.kind, Access::Open(_)) && matters(op.version))
            }
            history::Step::Query(query, ops) => {
                let forces = |op: &Op| !matches!(op.kind, Access::Open(_)) && matters(op.version);
                (self.query_text(query, ops), ops.iter().any(forces))
            }
        };
        let commit =
            history.commit(id).map(|at| (format!("commit at {}", text::value(&at.to_value())), false));
        let outcome = ["committed", "aborted", "outcome unknown"][txn.outcome as usize];
        AnomalyTransaction {
            name: history.name(id),
            process: history.processes[txn.process as usize],
            node: history.nodes[usize::from(txn.node)].as_ref().map(ToString::to_string),
            outcome: outcome.to_owned(),
            times: Some(txn.times).filter(|times| *times != txn.events.map(u64::from)),
            operations: history.steps(id).into_iter().map(operation).chain(commit).collect(),
        }
    }

    fn item_text(&self, op: &Op) -> String {
        let history = self.facts.history;
        match (history.key_name(op.key), history.result(op)) {
            (key, value) if op.kind != Access::Write => format!("read {key} → {value}"),
            (key, _) if history.is_deletion(op.version) => format!("delete {key}"),
            (key, value) if history.is_list(op.key) => format!("append {value} to {key}"),
            (key, value) => format!("write {value} to {key}"),
        }
    }

    fn query_text(&self, query: Id, ops: &[Op]) -> String {
        let history = self.facts.history;
        let rows = ops.iter().filter(|op| op.kind == Access::Row(query));
        let mut shown: Vec<String> = rows
            .clone()
            .take(MAX_SHOWN)
            .map(|op| format!("{} {}", history.key_name(op.key), history.result(op)))
            .collect();
        shown.extend((rows.count() > MAX_SHOWN).then(|| "…".to_owned()));
        format!("read {} → {{{}}}", history.predicate(query), shown.join(", "))
    }

    fn describe_cycle(&self, proof: &Proof, cycle: &[Edge]) -> String {
        let mut parts: Vec<String> =
            cycle.iter().take(MAX_SHOWN).map(|edge| self.because(proof, *edge)).collect();
        parts.extend((cycle.len() > MAX_SHOWN).then(|| format!("and {} more", cycle.len() - MAX_SHOWN)));
        parts.join("; ")
    }

    /// Explains in one clause why the source of an edge precedes its target.
    fn because(&self, proof: &Proof, edge: Edge) -> String {
        let history = self.facts.history;
        let (earlier, later) = self.versions(proof, edge);
        let from = history.name(edge.from);
        let to = history.name(edge.to);

        // An edge without a version comes from the order of a process or from real time.
        if later == NONE {
            return format!(
                "{from} completed before {to} began{}",
                if edge.kind == Kind::Process { " in the same process" } else { "" }
            );
        }
        let key = history.key_name(history.key_of(later));
        let is_list = history.is_list(history.key_of(later));
        let wrote = |version| match history.text(version) {
            _ if history.is_deletion(version) => format!("deleted key {key}"),
            value => format!("{} {value} to key {key}", if is_list { "appended" } else { "wrote" }),
        };
        let reader = if edge.kind == Kind::Wr { edge.to } else { edge.from };
        let absence = self.facts.absence(reader, earlier).map(|query| history.predicate(query));
        let first = history.text(earlier);
        let second = history.text(later);
        let is_deleted = history.is_deletion(later);
        match (edge.kind, absence) {
            (Kind::Wr, Some(rows)) => format!("{from} {}, so {to} read {rows} without it", wrote(later)),
            (Kind::Wr, None) if is_deleted => format!("{from} {}, and {to} found it missing", wrote(later)),
            (Kind::Wr, None) => format!("{from} {}, and {to} read it", wrote(later)),
            (Kind::Ww, _) if is_deleted => format!("{from} {} before {to} deleted it", wrote(earlier)),
            (Kind::Ww, _) => {
                format!(
                    "{from} {} before {to} {} {second}",
                    wrote(earlier),
                    if is_list { "appended" } else { "wrote" }
                )
            }
            (_, Some(rows)) => {
                format!("{from} read {rows} without key {key}, and therefore before {to} {}", wrote(later))
            }
            _ if is_list => format!("{from} read key {key} without the {second} that {to} appended"),
            _ if is_deleted => format!("{from} read {first} from key {key}, which {to} deleted"),
            _ => format!("{from} read {first} from key {key}, which {to} overwrote with {second}"),
        }
    }

    fn reasons(&self, proof: &Proof, edge: Edge) -> Vec<String> {
        let history = self.facts.history;
        let (earlier, later) = self.versions(proof, edge);
        if let Some(step) = edge.step {
            return self.steps(proof, step);
        }
        if earlier == later || history.is_initial(earlier) {
            return Vec::new();
        }
        let is_read = self.facts.shows_order(earlier, later)
            && (edge.kind == Kind::Rw || history.is_list(history.key_of(later)));
        if let (false, Some(first_stamp), Some(second_stamp)) =
            (is_read, self.facts.timestamp(earlier), self.facts.timestamp(later))
        {
            let [first_stamp, second_stamp] =
                [first_stamp, second_stamp].map(|timestamp| text::value(&timestamp.to_value()));
            let [first, second] = [earlier, later].map(|version| history.name(history.writer(version)));
            return vec![format!(
                "{first} has commit timestamp {first_stamp}, and {second} has {second_stamp}"
            )];
        }
        let key = history.key(history.key_of(later));
        let first = history.text(earlier);
        let second = history.text(later);
        vec![match key.longest.get(..=self.facts.version(later).position as usize) {
            _ if key.longest.is_empty() => {
                format!("{} read {first} before it wrote {second}", history.name(edge.to))
            }
            Some(list) => format!(
                "{} read {first} before {second}: {}",
                history.name(key.witness),
                history.list_text(list)
            ),
            None => format!(
                "{} read {}, without {second}, and lists are append-only",
                history.name(key.witness),
                history.list_text(&key.longest)
            ),
        }]
    }

    /// A sentence for a step, and for those under it.
    fn steps(&self, proof: &Proof, last: Id) -> Vec<String> {
        let history = self.facts.history;
        let mut needed = std::collections::BTreeSet::from([last]);
        let mut sentences = Vec::new();
        while let Some(Step { earlier, later, otherwise }) =
            needed.pop_last().and_then(|step| proof.steps.get(&step))
        {
            if sentences.len() >= MAX_SHOWN {
                sentences.push("--certificate writes the remaining steps".to_owned());
                break;
            }
            needed.extend(otherwise.iter().filter_map(|edge| edge.step));
            let chain = |first| match Chain::from(&self.facts, first).last {
                last if last == first => history.text(first),
                last => format!("{} with its updates up to {}", history.text(first), history.text(last)),
            };
            let order = format!(
                "in key {}, {} comes before {}",
                history.key_name(history.key_of(*later)),
                chain(*earlier),
                chain(*later)
            );
            if !otherwise.is_empty() {
                sentences.push(format!(
                    "{order}. The opposite order would create this cycle: {}",
                    self.describe_cycle(proof, otherwise)
                ));
            } else if *earlier == self.facts.root(history.key_of(*earlier)) {
                sentences.push(format!(
                    "{order}, because no write may come between the read and the write of an update"
                ));
            }
        }
        sentences
    }
}
