//! The *agenda*: the faults that a test must contain, regardless of its seed.
//!
//! Random faults cover a system only on average. A single run may cause no failover, or never touch one of the node
//! groups, in which case a pass means little. A schedule therefore starts with an agenda, ordered by importance, and
//! random faults fill the remaining time.

use ordalia_node::{NodeGroup, NodeId};

use crate::fault::definition::TableRow;
use crate::generate::rng::Rng;
use crate::generate::table::{FaultTable, group_rows};
use crate::system::timing::{Length, SystemTiming, TABLE_FAILOVER_MS};
use crate::{
    ClusterUnderTest, Fault, FaultKind, FaultRequest, FaultSelection, GroupFault, NodeSelection,
    PartitionShape, PossibleLeader, Preset, RequestedFault, Role, Schedule, Targets, TimedFault,
};

/// The kinds that can force a failover by removing a node from its peers. Partitions come first, because only they
/// leave the old leader receiving requests.
pub(super) const REMOVING_KINDS: [FaultKind; 4] =
    [FaultKind::Partition, FaultKind::Kill, FaultKind::Pause, FaultKind::PowerLoss];

/// The faults that a schedule is guaranteed to contain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GuaranteedFaults {
    /// All faults are random. This suits the simulator, which runs thousands of seeds.
    #[default]
    Empty,
    /// The faults that the verdict requires: a failover in each group that elects a leader, and each
    /// requested fault.
    Required,
    /// The required faults, plus, for each node group, one fault that affects only that group.
    Brief,
    /// Everything in `Brief`, plus a failover from each fault kind that can cause one, and durations below,
    /// near and above each timeout.
    Full,
}

/// One fault on the agenda.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub kind: FaultKind,
    /// The table row and the duration. If `None`, both are sampled from the table.
    pub row_and_length: Option<(TableRow, Length)>,
    pub purpose: Purpose,
    /// The nodes to target, overriding the sampled ones.
    pub targets: Option<Targets>,
}

impl Item {
    fn new(kind: FaultKind, row: TableRow, length: Length, purpose: Purpose) -> Self {
        Self { kind, row_and_length: Some((row, length)), purpose, targets: None }
    }

    /// Returns the name of the group that the item targets, if any.
    fn group<'s>(&self, cluster: &'s ClusterUnderTest) -> Option<&'s str> {
        let (position, _) = self.row_and_length?.0.group?;
        Some(&cluster.groups[position].name)
    }

    fn is_transient_error(&self) -> bool {
        self.kind == FaultKind::Disk
            && self.row_and_length.is_some_and(|(row, _)| is_transient_error(row.variant))
    }

    /// Whether the verdict requires this item.
    pub fn is_required(&self) -> bool {
        matches!(self.purpose, Purpose::Failover | Purpose::Requested)
    }
}

/// Why an item is on the agenda.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A required failover. It is cut shorter than the failover time only if the requested faults would not otherwise
    /// fit.
    Failover,
    /// A requested fault. In a short test, earlier items are shortened to leave time for it.
    Requested,
    /// Covers another group or type of failure. Time is reserved for it, unless the required items need all of it.
    Breadth,
    /// Covers another duration or node. It is dropped if the test is too short.
    Depth,
}

/// Builds the agenda for a fault selection, most important item first.
pub(super) fn items(
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
    table: &FaultTable,
    timing: &SystemTiming,
    rng: &mut Rng,
) -> Vec<Item> {
    let mut items = Vec::new();
    let unit_ms = timing.unit_ms();
    let removals = removals(cluster, table);
    // Add no failovers if there are presets. Presets cause their own, and need the whole load phase.
    let has_presets = !selection.presets.is_empty();
    let is_full = selection.agenda == GuaranteedFaults::Full && !has_presets;

    let has_failovers = selection.needs_failover || selection.agenda != GuaranteedFaults::Required;
    if timing.failover_ms.is_some() && has_failovers && !has_presets {
        let count = if is_full { removals.len() } else { 1 };
        for (position, removal) in removals.iter().take(count).enumerate() {
            items.extend(failover(removal, position == 0, cluster, selection, unit_ms, rng));
        }
        items.extend(other_leaders(cluster, selection, unit_ms, rng));
    }
    // In a search, add an outage of all nodes to each test that has no partitions. A slow system gets too few random
    // faults for such an outage to occur by chance.
    let is_about_restarts = selection.is_randomized && !selection.kinds.contains_key(&FaultKind::Partition);
    let blackout = blackout(table);
    if is_full || (is_about_restarts && !has_presets) {
        items.extend(blackout.clone());
    }
    if !selection.is_sampled {
        require_kinds(&mut items, selection, table, unit_ms);
    }
    if let Some(blackout) = blackout {
        restart_after_disk_errors(&mut items, &blackout, selection);
        if selection.is_hurried() && timing.failover_ms.is_none() && cluster.groups.len() < 2 {
            // Each node has its own data, and those with few keys may not write at all during the fault.
            for item in items.iter_mut().filter(|item| item.is_transient_error()) {
                item.targets = Some(Targets::Nodes(NodeId::all(cluster.size())));
            }
        }
    }
    if !has_presets || !selection.is_sampled {
        items.extend(group_items(cluster, selection, unit_ms, rng));
    }
    if is_full {
        items.extend(further_lengths(&removals, timing, rng));
    }
    items
}

/// Returns a brief power loss or kill of all nodes. It tests durability, because a node that lost a write cannot
/// recover it from a peer that stayed up.
fn blackout(table: &FaultTable) -> Option<Item> {
    [FaultKind::PowerLoss, FaultKind::Kill].into_iter().find_map(|kind| {
        let row = table.rows_of(kind).iter().find(|row| row.variant == "all" && row.group.is_none())?;
        Some(Item::new(kind, *row, Length::Below(TABLE_FAILOVER_MS), Purpose::Breadth))
    })
}

/// Inserts `blackout` after the last transient disk error, because the damage only shows during recovery. A
/// [hurried](FaultSelection::is_hurried) test gets one after every error, before a compaction can repair the damage.
fn restart_after_disk_errors(items: &mut Vec<Item>, blackout: &Item, selection: &FaultSelection) {
    for position in (0..items.len()).rev() {
        if items[position].is_transient_error() {
            items.insert(position + 1, blackout.clone());
            if !selection.is_hurried() {
                return;
            }
        }
    }
}

fn is_transient_error(variant: &str) -> bool {
    FaultKind::Disk.info().variants.iter().any(|known| known.name == variant && known.needs_durability)
}

/// Returns the coverage that the verdict requires of a schedule with these items.
pub(super) fn request(
    items: &[Item],
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
    table: &FaultTable,
) -> FaultRequest {
    let mut request = FaultRequest { is_sampled: selection.is_sampled, ..FaultRequest::default() };
    let main = NodeGroup::electing(&cluster.groups);
    for item in items.iter().filter(|item| item.purpose == Purpose::Failover) {
        let other =
            item.group(cluster).filter(|name| NodeGroup::electing_for(&cluster.groups, Some(name)) != main);
        let group = other.map(str::to_owned);
        if !request.failovers.contains(&group) {
            request.failovers.push(group);
        }
    }
    if selection.is_sampled {
        return request;
    }

    for &kind in selection.kinds.keys() {
        let any = RequestedFault::new(kind);
        let variants = distinct_variants(kind, selection, table);
        if kind == FaultKind::Custom {
            for custom in &selection.custom {
                request.faults.push(RequestedFault { custom: Some(custom.name.clone()), ..any.clone() });
            }
        } else if !variants.is_empty() {
            for row in variants {
                request.faults.push(RequestedFault { variant: Some(row.variant.to_owned()), ..any.clone() });
            }
        } else if !selection.has_all || !table.rows_of(kind).is_empty() {
            request.faults.push(any);
        }
    }
    for preset in &selection.presets {
        let unlisted = preset.kinds().iter().filter(|kind| !selection.kinds.contains_key(kind));
        request.faults.extend(unlisted.map(|kind| RequestedFault::new(*kind)));
    }
    if selection.presets.contains(&Preset::Triggers) {
        request.triggers.clone_from(&cluster.triggers);
    }
    for group_fault in &selection.group_faults {
        request.faults.push(RequestedFault {
            role: Some(group_fault.group.clone()),
            ..RequestedFault::new(group_fault.kind)
        });
    }
    request.faults.dedup();
    request
}

/// Whether a test with presets must show a failover, although its agenda has none. That holds if a preset is about
/// leader changes, or if the other faults would require a failover on their own.
pub(super) fn presets_need_failover(
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
    table: &FaultTable,
) -> bool {
    selection.needs_failover
        && !selection.is_sampled
        && !selection.presets.is_empty()
        && (selection.presets.iter().any(|preset| preset.changes_leaders())
            || !removals(cluster, table).is_empty())
}

/// Returns a row for each variant of `kind` that the user named and that is possible in the cluster. Empty unless
/// several variants were named, in which case each one is required.
fn distinct_variants(kind: FaultKind, selection: &FaultSelection, table: &FaultTable) -> Vec<TableRow> {
    let Some(named) = selection.kinds.get(&kind).filter(|_| selection.names_variants_of(kind)) else {
        return Vec::new();
    };
    let row_of = |name| table.rows_of(kind).iter().find(|row| row.variant == name && row.group.is_none());
    named.iter().filter_map(|name| row_of(*name).copied()).collect()
}

/// Ensures that `items` contains a required fault of this variant.
fn require_variant(items: &mut Vec<Item>, kind: FaultKind, row: TableRow, unit_ms: u64) {
    let is_same = |item: &Item| {
        item.kind == kind && item.row_and_length.is_some_and(|(own, _)| own.variant == row.variant)
    };
    match items.iter_mut().find(|item| is_same(item)) {
        Some(item) if item.is_required() => {}
        Some(item) => item.purpose = Purpose::Requested,
        None => {
            // Make a transient disk error last at least the row's minimum, so that the node has time to show recovery.
            let is_transient = kind == FaultKind::Disk && is_transient_error(row.variant);
            let length_ms = if is_transient { unit_ms.max(row.min_ms) } else { unit_ms };
            items.push(Item::new(kind, row, Length::Near(length_ms), Purpose::Requested));
        }
    }
}

/// Ensures that `items` contains a required fault of each selected kind.
fn require_kinds(items: &mut Vec<Item>, selection: &FaultSelection, table: &FaultTable, unit_ms: u64) {
    for kind in table.listed_kinds().filter(|kind| selection.kinds.contains_key(kind)) {
        for row in distinct_variants(kind, selection, table) {
            require_variant(items, kind, row, unit_ms);
        }
        if let [row] = table.rows_of(kind)
            && kind == FaultKind::Disk
            && is_transient_error(row.variant)
        {
            require_variant(items, kind, *row, unit_ms);
        }
        if items.iter().any(|item| item.kind == kind && item.is_required()) {
            continue;
        }
        if let Some(item) = items.iter_mut().find(|item| item.kind == kind) {
            item.purpose = Purpose::Requested;
            continue;
        }
        // Custom faults are generated round-robin, so this covers each of them once.
        let count = if kind == FaultKind::Custom { selection.custom.len() } else { 1 };
        for _ in 0..count {
            items.push(Item { kind, row_and_length: None, purpose: Purpose::Requested, targets: None });
        }
    }
}

/// Returns items with durations near and below the failover time, and around every other timeout. The items cycle
/// through `removals`.
fn further_lengths(removals: &[Removal], timing: &SystemTiming, rng: &mut Rng) -> Vec<Item> {
    let mut lengths = Vec::new();
    if let Some(failover_ms) = timing.failover_ms {
        lengths.extend([Length::Near(failover_ms), Length::Below(failover_ms)]);
    }
    for &timeout_ms in &timing.timeouts_ms {
        lengths.extend([Length::Above(timeout_ms), Length::Near(timeout_ms), Length::Below(timeout_ms)]);
    }

    let mut items = Vec::new();
    for (length, removal) in lengths.into_iter().zip(rng.shuffled(removals).into_iter().cycle()) {
        items.push(removal.item(length, Purpose::Depth));
    }
    items
}

/// A table row that can remove the leader from the cluster.
#[derive(Clone, Copy)]
pub(super) struct Removal {
    pub kind: FaultKind,
    pub row: TableRow,
    /// True if the row picks arbitrary nodes, so the fault must be retargeted at the leader.
    pub needs_retarget: bool,
}

impl Removal {
    fn item(&self, length: Length, purpose: Purpose) -> Item {
        let targets = self.needs_retarget.then_some(Targets::Role(Role::Leader));
        Item { targets, ..Item::new(self.kind, self.row, length, purpose) }
    }
}

/// Returns one row per kind that can remove the leader. If the target identifies no leader, the row removes a single
/// serving node instead.
pub(super) fn removals(cluster: &ClusterUnderTest, table: &FaultTable) -> Vec<Removal> {
    let serving = NodeGroup::for_clients(&cluster.groups);
    let has_leader = cluster.has_leader();
    let selects = |row: &TableRow, selection: NodeSelection| match row.group {
        Some((_, group_selection)) if has_leader => {
            group_selection == selection && selection == NodeSelection::Leader
        }
        Some((position, group_selection)) => {
            group_selection == selection && cluster.groups[position].nodes == serving
        }
        None => row.variant == selection.name(),
    };

    let mut removals = Vec::new();
    for kind in REMOVING_KINDS {
        let rows = table.rows_of(kind);
        if let Some(&row) = rows.iter().find(|row| has_leader && selects(row, NodeSelection::Leader)) {
            removals.push(Removal { kind, row, needs_retarget: false });
        } else if let Some(&row) = rows.iter().find(|row| selects(row, NodeSelection::One)) {
            // Target the first group: it serves the clients, and its failover is the one that was measured.
            let is_for_any_group = !has_leader && row.group.is_none() && cluster.groups.len() > 1;
            let group = if is_for_any_group { Some((0, NodeSelection::One)) } else { row.group };
            removals.push(Removal { kind, row: TableRow { group, ..row }, needs_retarget: has_leader });
        } else if let Some(&row) = rows.iter().find(|row| removes_minority(kind, row, cluster)) {
            removals.push(Removal { kind, row, needs_retarget: has_leader });
        }
    }
    removals
}

/// Returns true if a row removes a minority that can be chosen to contain the leader or a given node.
fn removes_minority(kind: FaultKind, row: &TableRow, cluster: &ClusterUnderTest) -> bool {
    let size = usize::from(cluster.size());
    if row.group.is_some() || cluster.groups.len() > 1 {
        return false;
    }
    if kind == FaultKind::Partition
        && let Some(shape) = PartitionShape::named(row.variant)
        && shape.can_follow_leader()
    {
        let side = shape.smaller_side(size);
        return 2 * side < size && (side == 1 || cluster.has_leader());
    }
    row.variant == NodeSelection::Minority.name()
}

/// Returns the items that force a failover with one fault kind. They can be required only if `is_first` is true. If the
/// leader is unknown, each serving node is removed in turn, because any of them may be the leader.
fn failover(
    removal: &Removal,
    is_first: bool,
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
    unit_ms: u64,
    rng: &mut Rng,
) -> Vec<Item> {
    let is_required = is_first && selection.needs_failover;
    let item =
        removal.item(Length::Above(unit_ms), if is_required { Purpose::Failover } else { Purpose::Breadth });
    // A full agenda tries every node with both a partition and a kill. These cover the two ways to lose a node:
    // silently, or with its connections closed.
    let is_thorough =
        selection.agenda == GuaranteedFaults::Full && REMOVING_KINDS[..2].contains(&removal.kind);
    if cluster.has_leader() || !(is_required || is_thorough) {
        return vec![item];
    }

    let mut items = Vec::new();
    for suspect in rng.shuffled(&PossibleLeader::all(&cluster.groups, None)) {
        let PossibleLeader::Node(node) = suspect else { unreachable!("the cluster has no leader") };
        let purpose = if is_required || items.is_empty() { item.purpose } else { Purpose::Depth };
        items.push(Item { targets: Some(Targets::Nodes(vec![node])), purpose, ..item.clone() });
    }
    items
}

/// Returns a failover for each group with a separate leader. A full agenda has two per group, usually a partition and a
/// kill.
fn other_leaders(
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
    unit_ms: u64,
    rng: &mut Rng,
) -> Vec<Item> {
    let mut kinds = unrestricted_kinds(selection);
    kinds.truncate(2);

    let mut items = Vec::new();
    for group in NodeGroup::with_other_leaders(&cluster.groups) {
        let count = if selection.agenda == GuaranteedFaults::Full { kinds.len() } else { 1 };
        let mut purpose = if selection.needs_failover { Purpose::Failover } else { Purpose::Breadth };
        for kind in rng.shuffled(&kinds).into_iter().take(count) {
            let group_fault =
                GroupFault { kind, group: group.name.clone(), selection: Some(NodeSelection::Leader) };
            if let Some(&row) = group_rows(&group_fault, &cluster.groups, cluster.size()).first() {
                items.push(Item::new(kind, row, Length::Above(unit_ms), purpose));
                purpose = Purpose::Depth;
            }
        }
    }
    items
}

/// Returns the node-removing kinds that were selected without naming a variant.
fn unrestricted_kinds(selection: &FaultSelection) -> Vec<FaultKind> {
    let is_unrestricted =
        |kind: &FaultKind| selection.kinds.get(kind).is_some_and(|variants| variants.is_empty());
    REMOVING_KINDS.into_iter().filter(is_unrestricted).collect()
}

/// Returns an item for each requested group fault. If the selection can remove arbitrary nodes, the result also has one
/// item per group.
fn group_items(
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
    unit_ms: u64,
    rng: &mut Rng,
) -> Vec<Item> {
    let kinds = unrestricted_kinds(selection);
    let covers_each_group = selection.agenda != GuaranteedFaults::Required && selection.presets.is_empty();

    let mut group_faults = selection.group_faults.clone();
    if covers_each_group && cluster.groups.len() > 1 && !kinds.is_empty() {
        for group in rng.shuffled(&cluster.groups) {
            // Leave the clients a node to talk to. In an auxiliary group, target all nodes, because the system might
            // not notice the loss of only one.
            let nodes = if group.takes_clients { NodeSelection::One } else { NodeSelection::All };
            group_faults.push(GroupFault {
                kind: kinds[rng.index(kinds.len())],
                group: group.name,
                selection: Some(nodes),
            });
        }
    }

    let mut items = Vec::new();
    for group_fault in group_faults {
        let rows = group_rows(&group_fault, &cluster.groups, cluster.size());
        if !rows.is_empty() {
            let row = rows[rng.index(rows.len())];
            // Keep faults on serving nodes brief unless they were requested, because the failovers already remove those
            // nodes for a long time.
            let serves = row.group.is_some_and(|(position, _)| cluster.groups[position].takes_clients);
            let is_named = selection.group_faults.contains(&group_fault);
            let length = if serves && !is_named { Length::Below(unit_ms) } else { Length::Near(unit_ms) };
            let purpose =
                if is_named && !selection.is_sampled { Purpose::Requested } else { Purpose::Breadth };
            items.push(Item::new(group_fault.kind, row, length, purpose));
        }
    }
    items
}

/// Returns the row to use instead of a one-way partition when a partition is required. A one-way partition has no
/// effect if it only cuts idle directions. Returns `None` if the selection excludes `partition:one`.
pub(super) fn two_way_partition(table: &FaultTable) -> Option<TableRow> {
    table.rows_of(FaultKind::Partition).iter().find(|row| row.variant == PartitionShape::One.name()).copied()
}

fn is_one_way(timed: &TimedFault) -> bool {
    matches!(&timed.fault, Fault::Partition(partition) if partition.shape == PartitionShape::OneWay)
}

/// Returns true if a schedule can satisfy its request: every requested fault is certain to start, and every failover
/// has a long enough fault that no other outage interferes with.
pub(super) fn is_met(
    schedule: &Schedule,
    cluster: &ClusterUnderTest,
    timing: &SystemTiming,
    table: &FaultTable,
) -> bool {
    let request = schedule.request.as_ref().expect("a schedule with an agenda has a request");
    for fault in &request.faults {
        let rows = table.rows_of(fault.kind);
        // A fault that waits for a trigger may never start, so accept one only if its kind's rows use triggers. A kind
        // without rows cannot be scheduled at all, so it is skipped below.
        let may_wait = rows.iter().any(|row| row.trigger.is_some());
        let may_be_one_way =
            fault.role.is_some() || fault.variant.is_some() || two_way_partition(table).is_none();
        let is_certain = |timed: &TimedFault| {
            fault.matches(timed)
                && (may_wait || timed.trigger.is_none())
                && (may_be_one_way || !is_one_way(timed))
        };
        if !rows.is_empty() && !schedule.faults.iter().any(is_certain) {
            return false;
        }
    }

    let needed_ms = timing.shortest_failover_ms();
    let is_undisturbed = |timed: &TimedFault| {
        let overlaps =
            |other: &TimedFault| other.at_ms < timed.at_ms + needed_ms && timed.at_ms < other.end_ms();
        !schedule
            .faults
            .iter()
            .any(|other| other.id != timed.id && other.outage().is_some() && overlaps(other))
    };
    for group in &request.failovers {
        for suspect in PossibleLeader::all(&cluster.groups, group.as_deref()) {
            let mut removing =
                schedule.faults.iter().filter(|timed| timed.removes(&suspect, &cluster.groups));
            if !removing.any(|timed| timed.for_ms >= needed_ms && is_undisturbed(timed)) {
                return false;
            }
        }
    }
    true
}

/// Returns true if the schedule covers every group that these items target.
pub(super) fn covers_groups(items: &[Item], schedule: &Schedule, cluster: &ClusterUnderTest) -> bool {
    let is_hit_alone = |group: &NodeGroup| {
        schedule.faults.iter().any(|timed| match timed.fault.targets() {
            _ if timed.group.as_ref() == Some(&group.name) => true,
            Some(Targets::Nodes(nodes)) => nodes.iter().all(|node| group.nodes.contains(node)),
            _ => false,
        })
    };
    let mut groups = items.iter().filter_map(|item| item.row_and_length?.0.group);
    groups.all(|(position, _)| is_hit_alone(&cluster.groups[position]))
}
