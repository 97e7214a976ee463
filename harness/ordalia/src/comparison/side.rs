//! The sides of a comparison.

use ordalia_node::TheoreticalCost;
use ordalia_store::plan::{Engine, TestPlan};

use super::ComparisonRequest;
use crate::Catalog;
use crate::Error;
use crate::catalog::{RunnableTarget, is_required};
use crate::run::{Cluster, resolve};

/// One side: a target with its options.
#[derive(Clone)]
pub struct Side {
    /// The target with its options, as on the command line.
    pub name: String,
    /// The target, and the settings of all sides.
    own: TestPlan,
    /// The target in the catalog.
    pub entry: RunnableTarget,
    /// The target's note for the reader.
    note: Option<String>,
}

impl Side {
    /// Parses and checks a side. The inner `Err` says why an external system is not available.
    fn new(catalog: &Catalog, common: &TestPlan, text: &str) -> Result<Result<Self, String>, Error> {
        let about = |failure| match failure {
            Error::Usage(why) => Error::usage(format!("side {text:?}: {why}")),
            other => other,
        };
        let plan = common.with_target(text).map_err(|why| about(Error::usage_from(why)))?;
        // The workload, the number of nodes and the faults are chosen later, for all sides together.
        let alone = TestPlan {
            workload: None,
            claim: None,
            nodes: None,
            byzantine_nodes: None,
            schedule: None,
            ..plan.clone()
        };
        let entry = resolve(catalog, &alone).map_err(about)?.0;
        let name = plan.target_words();
        if plan.is_simulated() {
            return Ok(Ok(Self { name, note: None, own: plan, entry }));
        }
        match entry.make(&entry.with_defaults(plan.clone())) {
            Ok(target) => {
                let note = entry.note().map(str::to_owned).or(target.info().note);
                Ok(Ok(Self { name, note, own: plan, entry }))
            }
            Err(Error::Harness(why)) if !matches!(entry, RunnableTarget::Own(_)) => Ok(Err(why.to_string())),
            Err(failure) => Err(about(failure)),
        }
    }

    /// The common plan with the target of this side.
    pub fn plan(&self, common: &TestPlan) -> TestPlan {
        let TestPlan { target, options, bugs, executable, .. } = self.own.clone();
        TestPlan { target, options, bugs, executable, ..common.clone() }
    }

    /// Describes the side's cluster under the common plan.
    pub(super) fn cluster(&self, common: &TestPlan, nodes: u16) -> Result<Cluster, Error> {
        let plan = self.plan(common);
        Ok(match (plan.engine(), &self.entry) {
            (Engine::Sim, RunnableTarget::Own(own)) => Cluster::simulated(own, nodes, &plan),
            (_, entry) => Cluster::real(entry.make(&plan)?.as_ref(), nodes, entry.nodes(), &plan),
        })
    }

    /// Whether the side's target has this option.
    pub fn has_option(&self, name: &str) -> bool {
        self.entry.info().options.iter().any(|option| option.name == name)
    }

    /// Returns the smallest cluster in which a group of the side's target, such as `sensors`, has this many nodes.
    pub fn size_with_group(&self, name: &str, members: &str) -> Option<u16> {
        let RunnableTarget::Own(entry) = &self.entry else { return None };
        let members = members.parse::<u16>().ok()?;
        let has_group = |nodes: &u16| {
            let groups = || (entry.topology.groups)(*nodes, &self.own.options);
            entry.check_size(*nodes, &self.own.options).is_ok()
                && groups()
                    .iter()
                    .any(|group| group.name == name && group.nodes.len() == usize::from(members))
        };
        (members..members.saturating_add(TestPlan::MAX_PROCESSES)).find(has_group)
    }

    /// What theory predicts for a cluster of this size.
    pub fn theory(&self, nodes: u16) -> Vec<TheoreticalCost> {
        match &self.entry {
            RunnableTarget::Own(entry) => (entry.topology.theory)(nodes.into(), &self.own.options),
            _ => Vec::new(),
        }
    }
}

/// The available sides, at least `min_sides`, and a note for each that is not available.
pub fn sides(requested: &ComparisonRequest<'_>, min_sides: usize) -> Result<(Vec<Side>, Vec<String>), Error> {
    if requested.sides.len() < min_sides {
        let found = requested.sides.first().map_or("", String::as_str);
        return Err(Error::usage(format!("expected at least two sides, found only {found:?}")));
    }
    let mut sides: Vec<Side> = Vec::new();
    let mut notes: Vec<String> = Vec::new();
    for text in requested.sides {
        match Side::new(requested.catalog, &requested.plan, text)? {
            Ok(mut side) => {
                // Comparing a target with itself shows the noise of the machine.
                if sides.iter().any(|other| other.name == side.name) {
                    side.name = format!("{} #{}", side.name, sides.len() + 1);
                }
                notes.extend(side.note.iter().map(|note| format!("{}: {note}", side.name)));
                sides.push(side);
            }
            Err(why) if is_required() => return Err(anyhow::Error::msg(why).into()),
            Err(why) => notes.push(format!("{text} was skipped: {why}")),
        }
    }
    if requested.plan.is_simulated() {
        notes.push(requested.environment.note());
    }
    match sides.len() < min_sides {
        true => Err(Error::harness(anyhow::anyhow!(
            "nothing to compare, because fewer than two sides are available: {}",
            notes.join("; ")
        ))),
        false => Ok((sides, notes)),
    }
}
