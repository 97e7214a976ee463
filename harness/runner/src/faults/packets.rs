//! Link faults between network namespaces. They are rules of the router, and its counters are the evidence.

use std::collections::BTreeMap;
use std::io;

use ordalia_nemesis::{CutMode, Injection, LinkChange, Outcome, compose};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::links::affected;
use crate::network::namespaces::{End, Packets, Path, Router, Rule};

/// What a fault does to packets.
#[derive(Clone)]
pub(super) struct Change {
    paths: Vec<Path>,
    change: LinkChange,
    /// The counters of the paths when it began.
    before: Vec<Packets>,
}

impl Change {
    /// `None` if the fault does not concern the network.
    pub(super) fn of(injection: &Injection) -> Option<Self> {
        let (paths, change) = match injection {
            Injection::Links { links, change } => {
                (links.iter().map(|link| Path(End::Node(link.from), End::Node(link.to))).collect(), *change)
            }
            Injection::CutClients(nodes) => {
                let both_ways = |node| [Path(End::Clients, node), Path(node, End::Clients)];
                (
                    nodes.iter().copied().map(End::Node).flat_map(both_ways).collect(),
                    LinkChange::Cut(CutMode::Drop),
                )
            }
            _ => return None,
        };
        Some(Self { paths, change, before: Vec::new() })
    }

    /// A cut was effective if nothing passed, and a loss if something was dropped.
    fn evaluate(&self, after: &[Packets]) -> Outcome {
        let (mut all_passed, mut all_dropped, mut links) = (0, 0, Vec::<Value>::new());
        for ((path, before), after) in self.paths.iter().zip(&self.before).zip(after) {
            let (passed, dropped) =
                (after.passed.saturating_sub(before.passed), after.dropped.saturating_sub(before.dropped));
            (all_passed, all_dropped) = (all_passed + passed, all_dropped + dropped);
            links.push(json!({"link": path.to_string(), "passed": passed, "dropped": dropped}));
        }
        let is_cut = matches!(self.change, LinkChange::Cut(_));
        let effective = if is_cut { Some(all_passed == 0) } else { affected(all_dropped, all_passed) };
        let evidence = json!({"packets_passed": all_passed, "packets_dropped": all_dropped, "links": links});
        Outcome { effective, evidence, error: None }
    }
}

/// Injects faults into a router.
pub(super) struct Filter<'a> {
    router: &'a Router,
    /// The current faults. The lock also keeps the calls of nft in order.
    faults: Mutex<BTreeMap<u64, Change>>,
}

impl<'a> Filter<'a> {
    pub(super) fn new(router: &'a Router) -> Self {
        Self { router, faults: Mutex::default() }
    }

    pub(super) async fn begin(&self, fault: u64, mut change: Change) -> io::Result<Outcome> {
        let mut faults = self.faults.lock().await;
        faults.insert(fault, change.clone());
        self.router.set(&rules(&change.paths, &faults)).await?;
        change.before = self.router.packets(&change.paths).await?;
        let evidence = json!({"links": change.paths.len(), "rule": change.change});
        faults.insert(fault, change);
        Ok(Outcome { evidence, ..Outcome::default() })
    }

    pub(super) async fn end(&self, fault: u64) -> io::Result<Outcome> {
        let mut faults = self.faults.lock().await;
        let Some(change) = faults.remove(&fault) else { return Ok(Outcome::default()) };
        let after = self.router.packets(&change.paths).await;
        self.router.set(&rules(&change.paths, &faults)).await?;
        Ok(change.evaluate(&after?))
    }
}

/// The rules of some paths under all current faults.
fn rules(paths: &[Path], faults: &BTreeMap<u64, Change>) -> Vec<(Path, Rule)> {
    let rule = |path: &Path| {
        let changes: Vec<_> =
            faults.values().filter(|fault| fault.paths.contains(path)).map(|fault| fault.change).collect();
        let state = compose(&changes);
        match state.cut {
            Some(CutMode::Drop) => Rule::Drop,
            Some(CutMode::Reject) => Rule::Reject,
            None if state.loss > 0.0 => Rule::Lose(state.loss),
            None => Rule::Pass,
        }
    };
    paths.iter().map(|path| (*path, rule(path))).collect()
}
