//! The faults that a test must have, whatever its seed.
//!
//! Random faults test a system only on average. A single run may have no failover, or never touch one of the roles, and then its
//! pass says little. So a schedule for real processes begins with an agenda, in order of importance, and random faults fill the
//! remaining time.

use ordalia_node::{Group, NodeId};

use crate::definition::Weighted;
use crate::pace::{Length, Pace, TABLE_FAILOVER_MS};
use crate::rng::Rng;
use crate::table::{FaultTable, aimed_rows};
use crate::{Aim, FaultKind, Profile, Role, Schedule, Selection, Subject, Targets};

/// The kinds that take a node away from its peers, so that another one must take over. A cut comes first, because only there the
/// old leader still gets requests.
const REMOVING: [FaultKind; 4] =
    [FaultKind::Partition, FaultKind::Kill, FaultKind::Pause, FaultKind::PowerLoss];

/// Without a known leader, so many nodes are taken away in turn, because any of them may lead.
pub const MAX_SUSPECTS: usize = 7;

/// Which faults a schedule must have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Agenda {
    /// All faults are random. That suits a simulator, which runs thousands of seeds.
    #[default]
    Empty,
    /// A failover of each group that elects, and a fault of each role alone.
    Brief,
    /// Also each kind of fault, and lengths below, near and above each timeout.
    Full,
}

/// A fault of the agenda.
#[derive(Clone, Copy, Debug)]
pub(super) struct Item {
    pub kind: FaultKind,
    /// The variant and its length. With `None`, both are drawn from the table.
    pub form: Option<(Weighted, Length)>,
    pub purpose: Purpose,
    /// The node that it hits, in place of a drawn one.
    pub node: Option<NodeId>,
}

impl Item {
    fn new(kind: FaultKind, row: Weighted, length: Length, purpose: Purpose) -> Self {
        Self { kind, form: Some((row, length)), purpose, node: None }
    }
}

/// Why an item is on the agenda.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The first failover. It is not shortened for the sake of other items.
    Failover,
    /// A kind or a role. In a short test, earlier items are shortened to leave time for it.
    Coverage,
    /// A further length or node. A test without the time for it leaves it out.
    Depth,
}

/// Lists the faults that a schedule with this profile must have.
pub(super) fn items(
    subject: &Subject,
    profile: &Profile,
    table: &FaultTable,
    pace: &Pace,
    rng: &mut Rng,
) -> Vec<Item> {
    // The sequences of presets have their own timing, and need the whole load.
    if profile.agenda == Agenda::Empty || !profile.presets.is_empty() {
        return Vec::new();
    }
    let is_full = profile.agenda == Agenda::Full;
    let unit_ms = pace.unit_ms();
    let removals = removals(subject, table);
    let mut items = Vec::new();

    // A failover, and in a full agenda one with each kind that can cause it.
    if pace.failover_ms.is_some() {
        for &(kind, row) in removals.iter().take(if is_full { usize::MAX } else { 1 }) {
            let purpose = if items.is_empty() { Purpose::Failover } else { Purpose::Coverage };
            let item = Item::new(kind, row, Length::Above(unit_ms), purpose);
            // A cut and a kill are the two ways in which a node goes away: silently, or with its connections.
            let has_suspects = is_full && !subject.has_leader() && REMOVING[..2].contains(&kind);
            if has_suspects {
                items.extend(for_each_suspect(item, subject, rng));
            } else {
                items.push(item);
            }
        }
        items.extend(other_leaders(subject, profile, unit_ms, rng));
    }
    if is_full {
        // Only if all copies of a write are hit at once does it matter whether they were durable.
        let whole = |kind: FaultKind| {
            Some((kind, *table.rows_of(kind).iter().find(|row| row.variant == "all" && row.aim.is_none())?))
        };
        if let Some((kind, row)) = whole(FaultKind::PowerLoss).or(whole(FaultKind::Kill)) {
            items.push(Item::new(kind, row, Length::Below(TABLE_FAILOVER_MS), Purpose::Coverage));
        }
        for kind in table.listed_kinds() {
            if items.iter().all(|item| item.kind != kind) {
                items.push(Item { kind, form: None, purpose: Purpose::Coverage, node: None });
            }
        }
    }
    items.extend(roles(subject, profile, unit_ms, rng));
    if !is_full {
        return items;
    }

    // The kinds take turns with the remaining lengths.
    let mut lengths = Vec::new();
    if let Some(failover_ms) = pace.failover_ms {
        lengths.extend([Length::Near(failover_ms), Length::Below(failover_ms)]);
    }
    for &timeout_ms in &pace.timeouts_ms {
        lengths.extend([Length::Above(timeout_ms), Length::Near(timeout_ms), Length::Below(timeout_ms)]);
    }
    for (length, (kind, row)) in lengths.into_iter().zip(rng.shuffled(&removals).into_iter().cycle()) {
        items.push(Item::new(kind, row, length, Purpose::Depth));
    }
    items
}

/// For each kind of the table that can do so, the row that takes the leader away. Without a known leader, it takes any single node.
fn removals(subject: &Subject, table: &FaultTable) -> Vec<(FaultKind, Weighted)> {
    let selection = if subject.has_leader() { Selection::Leader } else { Selection::One };
    let selects = |row: &&Weighted| match row.aim {
        Some((_, aimed)) => aimed == selection,
        None => row.variant == selection.name(),
    };
    let mut removals = Vec::new();
    for kind in REMOVING {
        let Some(&row) = table.rows_of(kind).iter().find(selects) else { continue };
        // The nodes that serve clients come first, and theirs is the failover that was measured.
        let is_of_any_group = selection == Selection::One && row.aim.is_none() && subject.groups.len() > 1;
        let aim = if is_of_any_group { Some((0, selection)) } else { row.aim };
        removals.push((kind, Weighted { aim, ..row }));
    }
    removals
}

/// Repeats an item for each node that serves clients. If one of them leads, one of these faults causes a failover.
fn for_each_suspect(item: Item, subject: &Subject, rng: &mut Rng) -> Vec<Item> {
    let mut items = Vec::new();
    for node in rng.shuffled(&Group::for_clients(&subject.groups)).into_iter().take(MAX_SUSPECTS) {
        let purpose = if items.is_empty() { item.purpose } else { Purpose::Depth };
        items.push(Item { node: Some(node), purpose, ..item });
    }
    items
}

/// A failover of each group that has another leader than the main one. A full agenda has one by a cut and one by a kill.
fn other_leaders(subject: &Subject, profile: &Profile, unit_ms: u64, rng: &mut Rng) -> Vec<Item> {
    let nodes = subject.groups.iter().map(|group| group.nodes.len()).sum::<usize>() as u16;
    let mut kinds = unrestricted_kinds(profile);
    kinds.truncate(2);

    let mut items = Vec::new();
    for group in Group::with_other_leaders(&subject.groups) {
        let count = if profile.agenda == Agenda::Full { kinds.len() } else { 1 };
        let mut purpose = Purpose::Coverage;
        for kind in rng.shuffled(&kinds).into_iter().take(count) {
            let aim = Aim { kind, group: group.name.clone(), selection: Some(Selection::Leader) };
            if let Some(&row) = aimed_rows(&aim, &subject.groups, nodes).first() {
                items.push(Item::new(kind, row, Length::Above(unit_ms), purpose));
                purpose = Purpose::Depth;
            }
        }
    }
    items
}

/// The kinds that take nodes away, and that the profile allows for any node.
fn unrestricted_kinds(profile: &Profile) -> Vec<FaultKind> {
    let is_unrestricted =
        |kind: &FaultKind| profile.kinds.get(kind).is_some_and(|variants| variants.is_empty());
    REMOVING.into_iter().filter(is_unrestricted).collect()
}

/// A fault for each group that the profile aims at. If it has a kind for any node, each other group gets one too.
fn roles(subject: &Subject, profile: &Profile, unit_ms: u64, rng: &mut Rng) -> Vec<Item> {
    let nodes = subject.groups.iter().map(|group| group.nodes.len()).sum::<usize>() as u16;
    let kinds = unrestricted_kinds(profile);

    let mut aims = profile.aims.clone();
    if subject.groups.len() > 1 && !kinds.is_empty() {
        for group in rng.shuffled(&subject.groups) {
            // Clients need some node to talk to, but a helper is missed only if all of its nodes are away.
            let selection = if group.takes_clients { Selection::One } else { Selection::All };
            aims.push(Aim {
                kind: kinds[rng.index(kinds.len())],
                group: group.name,
                selection: Some(selection),
            });
        }
    }

    let mut items = Vec::new();
    for aim in aims {
        let rows = aimed_rows(&aim, &subject.groups, nodes);
        if !rows.is_empty() {
            let row = rows[rng.index(rows.len())];
            // The failovers have taken nodes that serve clients away for a long time already.
            let serves = row.aim.is_some_and(|(position, _)| subject.groups[position].takes_clients);
            let length = if serves && !profile.aims.contains(&aim) {
                Length::Below(unit_ms)
            } else {
                Length::Near(unit_ms)
            };
            items.push(Item::new(aim.kind, row, length, Purpose::Coverage));
        }
    }
    items
}

/// True if random faults happen to do what these items are for.
pub(super) fn is_covered(items: &[Item], schedule: &Schedule, subject: &Subject, pace: &Pace) -> bool {
    let has_failover = schedule.faults.iter().any(|timed| {
        let is_at_leader = timed.fault.role() == Some(Role::Leader) && timed.trigger.is_none();
        is_at_leader && REMOVING.contains(&timed.fault.kind()) && timed.for_ms >= pace.shortest_failover_ms()
    });
    let is_hit_alone = |position: usize| {
        let group = &subject.groups[position];
        schedule.faults.iter().any(|timed| match timed.fault.targets() {
            _ if timed.group.as_ref() == Some(&group.name) => true,
            Some(Targets::Nodes(nodes)) => nodes.iter().all(|node| group.nodes.contains(node)),
            _ => false,
        })
    };
    items.iter().all(|item| match item.form.and_then(|(row, _)| row.aim) {
        _ if item.purpose == Purpose::Failover => has_failover || !subject.has_leader(),
        Some((position, _)) => is_hit_alone(position),
        None => true,
    })
}
