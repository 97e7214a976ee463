//! Derives the kinds of test from the faults that a target tolerates.
//!
//! A [`Scenario`] is either a preset, or a set of faults that suit one load, from which the nemesis draws episodes. Each tolerated
//! fault belongs to one, so a fault kind that is added to Ordalia or declared in a target file is tested without a change here.

use std::time::Duration;

use ordalia_nemesis::{FaultKind, Preset};
use ordalia_store::plan::FailoverExpectation;

use super::allowed::ToleratedFaults;
use crate::run::fitting::expects_failover;

/// The faults that end a process, in order of preference.
const RESTARTS: [&str; 3] = ["kill", "power-loss", "restart-all"];
/// Stalls of single threads, which widen the races of a steady load.
pub(super) const STALLS: &str = "pause:thread";
/// The disk errors after which a process may keep running.
const TRANSIENT_DISK_ERRORS: [&str; 4] =
    ["disk:failed-write", "disk:failed-sync", "disk:brief-full", "disk:short-write"];
/// The damage of a disk error shows only after a restart.
const POWER_LOSSES: [&str; 2] = ["power-loss:all", "power-loss:growth"];
/// The clean restarts at the moments that a restart under load does not cover.
const CLEAN_RESTARTS: [&str; 2] = ["upgrade:idle-restart", "upgrade:early-restart"];
/// The faults on the sockets of the clients.
const CLIENT_FAULTS: [&str; 5] = [
    "client-cut:lost-response",
    "client-cut:partial-response",
    "client-cut:reset",
    "client-cut:slow",
    "client-cut:one",
];

/// The damage to stored data that a target file declares with its `[disk]` table.
pub(super) const CORRUPTION: &str = "disk:flip";

/// The longest failover or recovery of a system that can follow the dense faults of a preset.
const MAX_DENSE_TIME: Duration = Duration::from_secs(4);
/// The same for a system that can also follow background faults, and that rounds fail over more often than episodes do.
const MAX_QUICK_TIME: Duration = Duration::from_secs(1);

/// One kind of test. Faults are named as in `--faults`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Scenario {
    /// The name in the output of a search.
    pub name: String,
    pub focus: Focus,
    /// The faults that each of its tests has.
    pub needs: Vec<String>,
    /// The faults that its tests take turns to add.
    pub adds: Vec<String>,
    /// The faults that may run in the background of its tests, because they take no node away.
    pub companions: Vec<String>,
    /// Whether a search must run it to be valid.
    pub is_required: bool,
    /// Whether it is among the cheapest ways to find bugs in this cluster. Such scenarios get half of a search's time.
    pub is_main: bool,
}

/// What the tests of a scenario exercise, which determines the magnitudes that grow from one test to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Focus {
    /// Replication and failover.
    Protocol,
    /// Administrative operations, which take longer, and so race more, the more keys there are.
    Maintenance,
    /// As many elections as possible. Nothing grows, because large values and volumes would leave time for few rounds.
    Elections,
    /// Recovery. The first test has small values, which allow a high rate.
    Storage,
    /// Recovery from faults that need many writes, each of several pages.
    MultiPage,
    /// Recovery from a compaction, in a system that compacts its files only when it holds a lot of data.
    Compaction,
    /// Processes that grow old under a steady load.
    Age,
    /// Nodes that stay away for a long time.
    Outage,
}

impl Scenario {
    /// Creates a required scenario without further faults.
    pub fn new(name: &str, focus: Focus, needs: &[impl AsRef<str>]) -> Self {
        Self {
            name: name.to_owned(),
            focus,
            needs: needs.iter().map(|name| name.as_ref().to_owned()).collect(),
            adds: Vec::new(),
            companions: Vec::new(),
            is_required: true,
            is_main: false,
        }
    }

    /// The only scenario of a test whose `faults` the user has chosen.
    pub fn given(faults: Option<&str>, events: &[String]) -> Self {
        let has = |wanted: &str| faults.is_some_and(|list| list.split(',').any(|name| name == wanted));
        let focus = if has(Preset::Rounds.name()) {
            Focus::Elections
        } else if faults
            .is_some_and(|list| list.split(',').all(|name| events.iter().any(|event| event == name)))
        {
            Focus::Maintenance
        } else {
            Focus::Storage
        };
        Self::new("given", focus, &[""; 0]).optional()
    }

    pub fn optional(self) -> Self {
        Self { is_required: false, ..self }
    }
}

/// Whether a variant is too weak to be evidence for its kind: a stalled thread for a paused node, a restart for an upgrade, or
/// one error for a broken disk.
pub(crate) fn is_weak_variant(name: &str) -> bool {
    name == STALLS || CLEAN_RESTARTS.contains(&name) || TRANSIENT_DISK_ERRORS.contains(&name)
}

/// Returns the scenarios of a cluster, in the order in which a search first runs them: the cheap ones first.
pub(super) fn scenarios(allowed: &ToleratedFaults<'_>) -> Vec<Scenario> {
    let plan = allowed.plan;
    let slowest = plan.failover_time.and_then(FailoverExpectation::time).max(plan.recovery_time);
    let is_slow = slowest > Some(MAX_DENSE_TIME);
    let fails_over = plan.failover_time != Some(FailoverExpectation::Never)
        && expects_failover(&allowed.cluster.under_test.groups, allowed.cluster.is_external);
    let mut presets = presets(allowed, is_slow, fails_over);
    let mut episodes = episodes(allowed, fails_over);
    if let Some(outages) = episodes.iter_mut().find(|scenario| scenario.name == "outages") {
        outages.is_main = presets.iter().all(|preset| !preset.is_main);
    }

    let events = allowed.custom_events();
    let clock = allowed.names().into_iter().filter(|name| name == FaultKind::Clock.name());
    let companions = Vec::from_iter(events.iter().cloned().chain(clock));
    let quick_presets = presets.iter_mut().filter(|_| slowest <= Some(MAX_QUICK_TIME));
    for scenario in episodes.iter_mut().chain(quick_presets) {
        scenario.companions.clone_from(&companions);
    }

    // During an outage, a system rejects most administrative operations, so they also get a healthy cluster.
    let maintenance =
        Scenario { is_main: allowed.nodes == 1, ..Scenario::new("events", Focus::Maintenance, &events) };
    let mut scenarios = Vec::from_iter((!events.is_empty()).then_some(maintenance));
    // Without other nodes, races between threads are the only concurrency that there is.
    let steady = Scenario::new("steady", Focus::Age, &only_allowed(allowed, &[STALLS]));
    scenarios.push(Scenario { is_main: allowed.nodes == 1, ..steady });
    scenarios.extend(if is_slow { [episodes, presets] } else { [presets, episodes] }.concat());
    // Roles depend on each other in ways that only a long outage shows, and the wait for a stuck one can take minutes.
    let position = if allowed.cluster.under_test.groups.len() > 1 { 1 } else { scenarios.len() };
    scenarios.splice(position..position, long_outage(allowed));
    if let Some(main) = [Preset::Blackouts.name(), "power-loss"].into_iter().find(|name| allowed.has(name)) {
        scenarios.push(Scenario::new("compaction", Focus::Compaction, &[main]).optional());
    }
    scenarios
}

/// One scenario for each preset that suits the cluster. A slow system would take minutes to follow the dense ones.
fn presets(allowed: &ToleratedFaults<'_>, is_slow: bool, fails_over: bool) -> Vec<Scenario> {
    // Without rounds, only these presets interrupt many requests that span several nodes.
    let is_sharded = !fails_over && allowed.nodes > 1;
    let elects_quickly =
        allowed.plan.failover_time.and_then(FailoverExpectation::time) <= Some(MAX_QUICK_TIME);
    let presets = [
        (Preset::Rounds, Focus::Elections, fails_over && !is_slow, elects_quickly),
        (Preset::Blackouts, Focus::Storage, !is_slow, is_sharded),
        (Preset::CrashPoints, Focus::Storage, true, false),
        (Preset::Churn, Focus::Protocol, !is_slow, is_sharded),
        (Preset::SplitChange, Focus::Protocol, true, false),
        (Preset::Triggers, Focus::Protocol, true, false),
    ];
    let suitable =
        presets.into_iter().filter(|(preset, _, is_suitable, _)| *is_suitable && allowed.has(preset.name()));
    let scenario = |(preset, focus, _, is_main): (Preset, _, _, _)| Scenario {
        is_main,
        ..Scenario::new(preset.name(), focus, &[preset.name()])
    };
    suitable.map(scenario).collect()
}

/// The scenarios whose faults form episodes.
fn episodes(allowed: &ToleratedFaults<'_>, fails_over: bool) -> Vec<Scenario> {
    let mut tolerated = allowed.names();
    let disk = Vec::from_iter(tolerated.extract_if(.., |name| name == FaultKind::Disk.name()));
    // A plain crash would test the first start again in every test.
    let has_crash_points = allowed.has(Preset::CrashPoints.name());
    tolerated.retain(|name| !(has_crash_points && name == FaultKind::Crash.name()));
    let restart = RESTARTS.into_iter().find(|name| allowed.has(name));
    let mut outages = Vec::from_iter(
        tolerated.extract_if(.., |name| name == "partition" || Some(name.as_str()) == restart),
    );
    if outages.is_empty() && !tolerated.is_empty() {
        outages.push(tolerated.remove(0));
    }

    let mut scenarios = Vec::new();
    if !outages.is_empty() {
        if allowed.has("kill") {
            tolerated.extend(only_allowed(allowed, &CLEAN_RESTARTS));
        }
        let focus = if fails_over { Focus::Protocol } else { Focus::Storage };
        scenarios.push(Scenario { adds: tolerated, ..Scenario::new("outages", focus, &outages) });
    }

    // A proxy changes the address of a node, so it must be local. The built-in clients never retry, so without a client library
    // only the nodes are tested.
    let info = allowed.target.info();
    if info.site.is_here() && CLIENT_FAULTS.iter().all(|name| allowed.has_optional(name)) {
        let scenario = Scenario::new("client-faults", Focus::Protocol, &CLIENT_FAULTS);
        let adds = if fails_over { outages } else { Vec::new() };
        scenarios.push(Scenario { adds, is_required: info.has_client_programs, ..scenario });
    }

    let mut needs = only_allowed(allowed, &POWER_LOSSES);
    if !needs.is_empty() {
        needs.splice(..0, only_allowed(allowed, &TRANSIENT_DISK_ERRORS));
    } else if !disk.is_empty() {
        needs.extend(restart.map(str::to_owned));
    }
    if !needs.is_empty() || !disk.is_empty() {
        scenarios.push(Scenario { adds: disk, ..Scenario::new("disk-errors", Focus::MultiPage, &needs) });
    }
    if declares_corruption(allowed) {
        scenarios.push(Scenario::new("corruption", Focus::Storage, &[CORRUPTION]));
    }
    scenarios
}

/// Returns the variants that the target tolerates, although `all` may not include them.
fn only_allowed(allowed: &ToleratedFaults<'_>, names: &[&str]) -> Vec<String> {
    let is_allowed =
        |name: &&&str| if is_weak_variant(name) { allowed.has_optional(name) } else { allowed.has(name) };
    names.iter().filter(is_allowed).map(|name| (*name).to_owned()).collect()
}

/// Whether the target claims to tolerate damage to its stored data.
pub(super) fn declares_corruption(allowed: &ToleratedFaults<'_>) -> bool {
    allowed.variants().get(FaultKind::Disk.name()).into_iter().flatten().any(|name| name == CORRUPTION)
}

/// The scenario in which nodes stay away for long. `None` if nothing could notice that.
fn long_outage(allowed: &ToleratedFaults<'_>) -> Option<Scenario> {
    if allowed.nodes < 2 && !allowed.target.info().has_client_programs {
        return None;
    }
    // The nodes of one role depend on another role as a whole. Replicas depend on each other, and most of all on their leader.
    let groups = &allowed.cluster.under_test.groups;
    let names: Vec<String> = if groups.len() > 1 {
        groups
            .iter()
            .flat_map(|group| ["kill", "partition"].map(|kind| format!("{kind}:{}:all", group.name)))
            .collect()
    } else {
        ["partition:leader", "kill:one", "partition:one", "pause:one"].map(str::to_owned).into()
    };
    let adds = Vec::from_iter(names.into_iter().filter(|name| allowed.has(name)));
    (!adds.is_empty())
        .then(|| Scenario { adds, ..Scenario::new("long-outage", Focus::Outage, &[""; 0]).optional() })
}
