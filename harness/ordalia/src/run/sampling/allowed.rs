//! The faults that a randomized test may have.

use std::collections::BTreeMap;

use ordalia_nemesis::{CustomKind, FaultKind, FaultSelection, Injector};
use ordalia_runner::check_rotate_leaders;
use ordalia_runner::target::Target;
use ordalia_store::plan::TestPlan;

use super::leads::CLIENT_FAULTS;
use crate::catalog::RunnableTarget;
use crate::run::cluster::Cluster;
use crate::run::generator::Generator;
use crate::run::scope::lacks_packet_queue;

/// The faults that a target claims to tolerate, and that are possible in its cluster.
pub(super) struct ToleratedFaults<'a> {
    pub target: &'a dyn Target,
    pub plan: &'a TestPlan,
    pub cluster: Cluster,
    pub nodes: u16,
    /// The kinds that `all` stands for.
    pub kinds: Vec<FaultKind>,
    /// The same cluster, but also with the kinds that must be requested by name.
    unrestricted: Cluster,
}

impl<'a> ToleratedFaults<'a> {
    pub fn new(target: &'a dyn Target, entry: &RunnableTarget, plan: &'a TestPlan) -> Self {
        let nodes = plan.nodes.unwrap_or(entry.nodes());
        Self::within(target, Cluster::real(target, nodes, entry.nodes(), plan), nodes, plan)
    }

    pub fn within(target: &'a dyn Target, mut cluster: Cluster, nodes: u16, plan: &'a TestPlan) -> Self {
        let unrestricted = cluster.clone();
        let scope = &mut cluster.scope;
        scope.claimed.retain(|kind| !(plan.direct && kind.is_of_links()));
        let all_kinds =
            FaultSelection::parse_for("all", scope).map(|selection| selection.kinds).unwrap_or_default();
        scope.claimed.retain(|kind| all_kinds.contains_key(kind));
        let kinds = all_kinds.into_keys().collect();
        Self { target, plan, cluster, nodes, kinds, unrestricted }
    }

    /// Whether a schedule can be generated from this fault alone.
    pub fn has(&self, name: &str) -> bool {
        self.generator().generate(&self.with_only(name), 0).is_ok()
    }

    /// Whether a seed has a schedule with the faults of a plan, which may name [optional](Self::has_optional) variants.
    pub fn fits(&self, plan: &TestPlan, seed: u64) -> bool {
        Generator { cluster: &self.unrestricted, is_sampled: true }.generate(plan, seed).is_ok()
    }

    /// Like [`has`](Self::has), for a variant that `all` does not include, but that the target tolerates.
    pub fn has_optional(&self, name: &str) -> bool {
        self.fits(&self.with_only(name), 0)
    }

    fn with_only(&self, name: &str) -> TestPlan {
        TestPlan { faults: Some(name.to_owned()), ..self.plan.clone() }
    }

    fn generator(&self) -> Generator<'_> {
        Generator { cluster: &self.cluster, is_sampled: true }
    }

    /// Returns the common fault kinds excluded from sampling, grouped by reason.
    pub fn left_out(&self) -> Vec<String> {
        let mut by_reason = BTreeMap::<String, Vec<&str>>::new();
        for &kind in FaultKind::ALL {
            // These exist only for some targets, or are added by a search.
            let is_special = [FaultKind::Byzantine, FaultKind::ClientCut, FaultKind::Custom].contains(&kind);
            if is_special || self.kinds.contains(&kind) {
                continue;
            }
            by_reason.entry(self.why_left_out(kind)).or_default().push(kind.name());
        }
        by_reason.into_iter().map(|(why, names)| format!("{}: {why}", names.join(", "))).collect()
    }

    /// Returns the kinds that the target file lists but that no test can have, each with the reason. Link faults are not asked for
    /// if the user has chosen a test without links.
    pub fn impossible(&self) -> Vec<(FaultKind, String)> {
        let is_possible = |kind: FaultKind| match kind {
            FaultKind::Byzantine | FaultKind::Custom => true,
            FaultKind::ClientCut => self.has_client_faults(),
            _ => self.kinds.contains(&kind) || (kind.is_of_links() && !self.has_links()),
        };
        let listed = self.target.info().support.listed.into_iter();
        listed.filter(|kind| !is_possible(*kind)).map(|kind| (kind, self.why_left_out(kind))).collect()
    }

    /// Whether tests can have [`CLIENT_FAULTS`]. A proxy changes the address of a node, so it must be local.
    pub fn has_client_faults(&self) -> bool {
        self.target.info().site.is_here() && CLIENT_FAULTS.iter().all(|name| self.has_optional(name))
    }

    fn has_links(&self) -> bool {
        !self.plan.direct && self.nodes > 1
    }

    fn why_left_out(&self, kind: FaultKind) -> String {
        let info = self.target.info();
        let is_described = self.target.probes().is_some();
        if self.cluster.scope.possible.contains(&kind) && !kind.is_within(&info.fault_model.assumes) {
            return "the target assumes that these faults do not occur; see --beyond-assumptions".to_owned();
        }
        if kind.is_of_links() && !self.has_links() {
            return "there are no links between nodes to inject faults into".to_owned();
        }
        if lacks_packet_queue(&info, self.plan) && Injector::PacketQueue.supports(kind) {
            return "iptables is not installed".to_owned();
        }
        let why = match kind {
            FaultKind::Membership if is_described => "the target file has no [membership] table",
            FaultKind::Crash if !info.site.is_here() => {
                "crash points only work with processes that Ordalia starts locally"
            }
            FaultKind::ClientCut => "a search injects them only into TCP connections to local nodes",
            FaultKind::Upgrade => "there is no second version to change to",
            _ if !self.cluster.scope.possible.contains(&kind) => match info.note {
                Some(note) if kind.is_of_links() => return note,
                _ if info.support.listed.contains(&kind) && kind.is_of_links() => {
                    "the target's `network` cannot inject them"
                }
                _ if info.support.listed.contains(&kind) => {
                    "they cannot be injected into this target's nodes"
                }
                _ => {
                    "not supported by this target and its network, or not listed in `faults` in the \
                     target file"
                }
            },
            FaultKind::PowerLoss if is_described => "the target file does not set durable = true",
            FaultKind::Disk if is_described => {
                "lasting faults, such as slow, full and corrupted disks, are opt-in; enable them with `add` in [faults], or with a [disk] table"
            }
            _ if is_described => "opt-in; enable with `add` in the target file's [faults] table",
            _ => "injected only if listed in --faults",
        };
        why.to_owned()
    }

    pub fn can_lead_in_turn(&self) -> bool {
        self.has("partition:leader") && check_rotate_leaders(self.target, self.nodes).is_ok()
    }

    fn custom_faults(&self) -> impl Iterator<Item = CustomKind> {
        let all = FaultSelection::parse_for("all", &self.cluster.scope)
            .map(|selection| selection.custom)
            .unwrap_or_default();
        all.into_iter().filter(|custom| self.has(&custom.name))
    }

    /// Returns the names of the custom faults that are one-off events, such as administrative operations.
    pub fn custom_events(&self) -> Vec<String> {
        self.custom_faults().filter(|custom| custom.is_event).map(|custom| custom.name).collect()
    }

    /// Returns the names of all fault kinds and custom faults that are possible.
    pub fn names(&self) -> Vec<String> {
        let kinds = self.kinds.iter().filter(|kind| **kind != FaultKind::Custom && self.has(kind.name()));
        kinds
            .map(|kind| kind.name().to_owned())
            .chain(self.custom_faults().map(|custom| custom.name))
            .collect()
    }

    /// Like [`names`](Self::names), but with the faults that the time limit leaves no room for.
    pub fn names_without_time_limit(&self) -> Vec<String> {
        let unlimited = TestPlan { time_limit: None, ..self.plan.clone() };
        ToleratedFaults::within(self.target, self.unrestricted.clone(), self.nodes, &unlimited).names()
    }

    /// For each kind whose name stands for a list of variants, returns the names of those that are possible. Clock faults run in
    /// the background, where all variants fit into one test.
    pub fn variants(&self) -> BTreeMap<String, Vec<String>> {
        let mut by_kind = BTreeMap::new();
        for (kind, variants) in self.target.info().support.default_variants {
            let names = variants.iter().map(|variant| format!("{kind}:{variant}"));
            by_kind.insert(kind.name().to_owned(), names.filter(|name| self.has(name)).collect());
        }
        by_kind.remove(FaultKind::Clock.name());
        by_kind
    }

    /// Whether the schedule of the seed contains every kind of fault in `needs`. In a short test, other kinds can crowd
    /// them out.
    pub fn has_room(&self, needs: &[String], plan: &TestPlan, seed: u64) -> bool {
        let faults =
            self.generator().generate(plan, seed).map(|schedule| schedule.faults).unwrap_or_default();
        let needed =
            needs.iter().filter_map(|name| FaultSelection::parse_for(name, &self.cluster.scope).ok());
        let mut kinds = needed.flat_map(|needed| needed.kinds.into_keys());
        kinds.all(|kind| faults.iter().any(|timed| timed.fault.kind() == kind))
    }
}
