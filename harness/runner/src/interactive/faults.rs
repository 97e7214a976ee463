//! Faults that begin and end on request.

use ordalia_nemesis::{Fault, FaultKind, Injection, Roles, Schedule, TimedFault};
use ordalia_node::NodeId;

use crate::faults::Nemesis;

pub(crate) struct Faults<'a> {
    pub nemesis: &'a Nemesis<'a>,
    /// Stores the schedule after each change, so that a killed controller leaves one that fits its records.
    pub changed: &'a dyn Fn(&Schedule) -> Result<(), String>,
    pub active: Vec<(TimedFault, Injection)>,
}

impl Faults<'_> {
    /// Returns its label.
    pub async fn inject(&mut self, fault: Fault) -> Result<String, String> {
        let (world, kind) = (self.nemesis.world, fault.kind());
        let has_links = world.network.is_some() || world.router.is_some();
        let is_possible = |kind: &&FaultKind| has_links || !kind.is_of_links();
        let possible: Vec<&str> =
            world.target.supported_faults().iter().filter(is_possible).map(|kind| kind.name()).collect();
        if !possible.contains(&kind.name()) {
            return Err(format!(
                "{} does not support the fault {kind} here; it supports: {}",
                world.target.settings().name,
                possible.join(", ")
            ));
        }
        let alone = Schedule::new(world.nodes.len() as u16, None, vec![TimedFault::new(0, 1, fault.clone())]);
        alone.check().map_err(|error| error.to_string().replace("fault 0", kind.name()))?;
        let injection =
            fault.resolve(&Roles::default(), &world.nodes).ok_or("expected nodes, found a role")?;
        let label = fault.label(Some(&injection));
        if self.active.iter().any(|(active, _)| active.fault == fault) {
            return Err(format!("{label} is in force already"));
        }
        let mut current = self.nemesis.journal.injections().into_iter();
        if current.any(|other| matches!(other, Injection::Kill(_)) && other.nodes() == injection.nodes()) {
            return Err(format!("{label} is not possible: the node is killed"));
        }
        let timed = self.nemesis.agenda.add(self.nemesis.now_ms(), fault);
        (self.changed)(&self.nemesis.agenda.schedule())?;
        let problem = self.nemesis.inject(&timed, &injection).await.map_err(|error| error.to_string())?;
        self.active.push((timed, injection));
        problem.map_or(Ok(label), Err)
    }

    /// Says what was healed.
    pub async fn heal(&mut self, which: Option<(FaultKind, NodeId)>) -> Result<String, String> {
        let is_meant = |(timed, injection): &mut (TimedFault, Injection)| {
            which.is_none_or(|(kind, node)| {
                timed.fault.kind() == kind && injection.nodes().is_some_and(|nodes| nodes.contains(&node))
            })
        };
        let mut healed = Vec::new();
        for (timed, injection) in self.active.extract_if(.., is_meant) {
            let label = timed.label(Some(&injection));
            self.nemesis.agenda.end(timed.id, self.nemesis.now_ms());
            (self.changed)(&self.nemesis.agenda.schedule())?;
            let problem = self
                .nemesis
                .lift(&timed, &label, &injection, Vec::new())
                .await
                .map_err(|error| error.to_string())?;
            healed.push(format!(
                "healed: {label}{}",
                problem.map_or(String::new(), |why| format!(", but {why}"))
            ));
        }
        match which {
            _ if !healed.is_empty() => Ok(healed.join("\n")),
            Some((kind, node)) => Err(format!("there is no {kind} of {node} to heal")),
            None => Ok("there is nothing to heal".to_owned()),
        }
    }
}
