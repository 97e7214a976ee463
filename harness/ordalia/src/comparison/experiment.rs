//! All runs that a comparison makes with one seed: each side at each combination of the varied values.
//!
//! A seed has one fault schedule for all of them, unless a varied setting is itself about the faults. That schedule is generated
//! for the smallest cluster and the slowest options.

use std::collections::BTreeSet;

use ordalia_nemesis::Schedule;
use ordalia_report::TableCell;
use ordalia_store::metrics::curves::{Axis, AxisValue};
use ordalia_store::plan::{SETTINGS, Setting, TestPlan, unknown};

use super::conditions::Conditions;
use super::side::{self, Side};
use super::{ComparisonRequest, VariedSetting};
use crate::{Catalog, Error};

/// The settings that determine a schedule, apart from the cluster. Each of their values needs a schedule of its own.
const FAULT_SETTINGS: [&str; 12] = [
    "faults",
    "fault-interval",
    "fault-duration",
    "schedule",
    "time-limit",
    "byzantine-nodes",
    "beyond-assumptions",
    "direct",
    "randomize",
    "first-write-time",
    "failover-time",
    "recovery-time",
];

/// In a smaller cluster, one node, a majority and all nodes are not distinct, so its schedule does not suit a larger one.
const MIN_SHARING_NODES: u16 = 3;

/// The maximum number of combinations of values.
const MAX_POINTS: usize = 400;

pub(super) struct Experiment {
    /// The names of the sides, without the varied options.
    pub names: Vec<String>,
    pub axes: Vec<Axis>,
    /// Each combination of values. The last axis varies fastest. Without an axis, there is one point.
    pub points: Vec<Point>,
    pub groups: Vec<Group>,
    /// Notes for the reader.
    pub notes: Vec<String>,
}

/// One value of each axis.
pub(super) struct Point {
    pub values: Vec<AxisValue>,
    /// The sides with this point's options.
    pub sides: Vec<Side>,
    /// The position of the point's group.
    pub group: usize,
}

/// The points that differ only in the options of their targets. They have the same settings, so a side that lacks an option runs
/// exactly the same tests at all of them.
pub(super) struct Group {
    pub conditions: Conditions,
    /// The sides of all those points.
    pub variants: Vec<Side>,
    /// The position of the group whose schedules this one gets. That may be itself.
    pub leader: usize,
}

impl Experiment {
    /// Plans the runs of a request, which needs at least `min_sides` available sides.
    pub fn new(request: &ComparisonRequest<'_>, min_sides: usize) -> Result<Self, Error> {
        let (sides, mut notes) = side::sides(request, min_sides)?;
        let axes = axes(request, &sides)?;
        let mut combinations = vec![Vec::new()];
        for axis in &axes {
            let extended = |values: &Vec<AxisValue>| {
                Vec::from_iter(
                    axis.values.iter().map(|value| [&values[..], std::slice::from_ref(value)].concat()),
                )
            };
            combinations = combinations.iter().flat_map(extended).collect();
        }
        if combinations.len() > MAX_POINTS {
            let found = combinations.len();
            return Err(Error::usage(format!(
                "--by: expected at most {MAX_POINTS} combinations of values, found {found}"
            )));
        }

        let mut points = Vec::new();
        let mut plans: Vec<(TestPlan, Vec<Side>)> = Vec::new();
        for values in combinations {
            let (plan, sides) = with_values(request, &sides, &values)?;
            let group = plans.iter().position(|(other, _)| *other == plan).unwrap_or_else(|| {
                plans.push((plan, Vec::new()));
                plans.len() - 1
            });
            plans[group].1.extend(sides.iter().cloned());
            points.push(Point { values, sides, group });
        }

        let fault_settings = |plan: &TestPlan| {
            Vec::from_iter(plan.given().filter_map(|(setting, value)| {
                FAULT_SETTINGS.contains(&setting.spec.name).then_some((setting.spec.name, value))
            }))
        };
        let mut groups: Vec<Group> = Vec::new();
        for (plan, variants) in &plans {
            let mut conditions = Conditions::new(request.catalog, plan, variants, Vec::new())?;
            // A schedule from a file applies as it is written.
            let leads = |(other, group): (&(TestPlan, _), &Group)| {
                plan.schedule.is_none()
                    && fault_settings(&other.0) == fault_settings(plan)
                    && (group.conditions.plan.nodes == conditions.plan.nodes
                        || (Some(MIN_SHARING_NODES)..conditions.plan.nodes)
                            .contains(&group.conditions.plan.nodes))
            };
            let leader = plans.iter().zip(&groups).position(leads).unwrap_or(groups.len());
            if let Some(leader) = groups.get(leader) {
                conditions.plan.time_limit = leader.conditions.plan.time_limit;
            }
            for note in &conditions.notes {
                if !notes.contains(note) {
                    notes.push(note.clone());
                }
            }
            groups.push(Group { conditions, variants: variants.clone(), leader });
        }
        let sizes = BTreeSet::from_iter(groups.iter().filter_map(|group| group.conditions.plan.nodes));
        let has_faults = groups.iter().any(|group| group.conditions.plan.faults.as_deref() != Some("none"));
        if has_faults && sizes.len() > 1 && sizes.first() < Some(&MIN_SHARING_NODES) {
            notes.push(format!(
                "Clusters of fewer than {MIN_SHARING_NODES} nodes have fault schedules of their own."
            ));
        }
        Ok(Self { names: sides.into_iter().map(|side| side.name).collect(), axes, points, groups, notes })
    }

    /// Returns the fault schedule of a group for a seed.
    pub fn schedule(&self, catalog: &Catalog, group: usize, seed: u64) -> Result<Schedule, Error> {
        let group = &self.groups[group];
        let leader = &self.groups[group.leader];
        let schedule = leader.conditions.schedule(catalog, &leader.variants[0], seed)?;
        Ok(group.conditions.adopt(schedule, &leader.conditions))
    }

    /// Returns the plan of each side at each point.
    pub fn plans(&self) -> Vec<TestPlan> {
        let of_point = |point: &Point| {
            Vec::from_iter(
                point.sides.iter().map(|side| side.plan(&self.groups[point.group].conditions.plan)),
            )
        };
        self.points.iter().flat_map(of_point).collect()
    }

    /// Describes each side at each point, in the order of [`Self::plans`].
    pub fn cells(&self) -> Vec<TableCell> {
        let mut plans = self.plans().into_iter();
        let mut cells = Vec::new();
        for point in &self.points {
            let named = self.axes.iter().zip(&point.values);
            let varied = Vec::from_iter(named.map(|(axis, value)| (axis.setting.clone(), value.to_string())));
            for (side, plan) in self.names.iter().zip(&mut plans) {
                let name = varied
                    .iter()
                    .fold(side.clone(), |name, (setting, value)| format!("{name} · {setting} {value}"));
                let settings =
                    [vec![("side".to_owned(), side.clone())], varied.clone(), plan.named_settings()].concat();
                cells.push(TableCell { name, settings, schedule: self.groups[point.group].leader });
            }
        }
        cells
    }
}

/// Checks the varied settings.
fn axes(request: &ComparisonRequest<'_>, sides: &[Side]) -> Result<Vec<Axis>, Error> {
    match request.by {
        [_, _, _, ..] => return Err(Error::usage("--by: expected at most two settings")),
        [one, other] if one.setting == other.setting => {
            return Err(Error::usage(format!(
                "--by: expected two different settings, found {} twice",
                one.setting
            )));
        }
        _ => {}
    }
    let sets_size = |setting: &str, values: &[AxisValue]| {
        setting == "nodes" || values.iter().any(|value| cluster_size(sides, setting, value).is_some())
    };
    if request.by.iter().filter(|by| sets_size(&by.setting, &by.values)).count() > 1 {
        return Err(Error::usage("--by: expected only one setting that changes the number of nodes"));
    }
    let axis = |VariedSetting { setting, values }: &VariedSetting| {
        let mut lacking_sides = Vec::new();
        if let Some(side) = sides.iter().find(|side| side.plan(&request.plan).options.contains_key(setting)) {
            return Err(Error::usage(format!(
                "expected --by {setting} or the option in {:?}, not both",
                side.name
            )));
        }
        if setting == "engine" {
            return Err(Error::usage(
                "--by: virtual and real time cannot be compared, so the engine cannot vary",
            ));
        } else if sets_size(setting, values) && request.plan.nodes.is_some() {
            return Err(Error::usage(format!("expected -n or --by {setting}, not both")));
        } else if Setting::find(setting).is_none() && !sets_size(setting, values) {
            lacking_sides.extend((0..sides.len()).filter(|side| !sides[*side].has_option(setting)));
        }
        if lacking_sides.len() == sides.len() {
            let options = BTreeSet::from_iter(
                sides.iter().flat_map(|side| side.entry.info().options).map(|option| option.name),
            );
            let known =
                options.iter().map(String::as_str).chain(SETTINGS.iter().map(|setting| setting.spec.name));
            return Err(Error::usage(unknown("--by setting", setting, known)));
        }
        Ok(Axis { setting: setting.clone(), values: values.clone(), lacking_sides })
    };
    request.by.iter().map(axis).collect()
}

/// Returns the number of nodes with which every side has a group of this name and size. An option of that name takes precedence.
fn cluster_size(sides: &[Side], group: &str, members: &AxisValue) -> Option<u16> {
    let size =
        |side: &Side| side.size_with_group(group, &members.to_string()).filter(|_| !side.has_option(group));
    size(&sides[0]).filter(|first| sides.iter().all(|side| size(side) == Some(*first)))
}

/// Returns the shared plan and the sides with one value of each varied setting.
fn with_values(
    request: &ComparisonRequest<'_>,
    sides: &[Side],
    values: &[AxisValue],
) -> Result<(TestPlan, Vec<Side>), Error> {
    if values.is_empty() {
        return Ok((request.plan.clone(), sides.to_vec()));
    }
    let mut plan = request.plan.clone();
    let mut targets = Vec::from_iter(sides.iter().map(|side| side.plan(&plan)));
    for (VariedSetting { setting, .. }, value) in request.by.iter().zip(values) {
        if Setting::find(setting).is_none() && !sides.iter().any(|side| side.has_option(setting)) {
            let nodes = cluster_size(sides, setting, value);
            plan.nodes =
                Some(nodes.ok_or_else(|| Error::usage(format!("--by: no cluster has {value} {setting}")))?);
            continue;
        }
        if Setting::find(setting).is_some() {
            // Commas separate the values, so a list within a value has plus signs.
            plan.set(setting, &value.to_string().replace('+', ","))
                .map_err(|why| Error::usage(format!("--by: {why}")))?;
            continue;
        }
        for (_, target) in sides.iter().zip(&mut targets).filter(|(side, _)| side.has_option(setting)) {
            target.options.insert(setting.clone(), value.to_string());
        }
    }
    let texts = Vec::from_iter(targets.iter().map(TestPlan::target_words));
    let varied = ComparisonRequest { sides: &texts, plan, ..*request };
    let (sides, _) = side::sides(&varied, texts.len())?;
    Ok((varied.plan, sides))
}
