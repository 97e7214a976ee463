//! Faults that are injected and healed interactively.

use ordalia_nemesis::{Fault, FaultHandle, FaultKind, Injection, Input, Roles, Schedule, TimedFault};
use ordalia_node::NodeId;

use super::InteractiveError::{self, Failed, Impossible};
use crate::faults::FaultInjector;

pub(crate) struct InteractiveFaults<'a> {
    pub injector: &'a FaultInjector<'a>,
    /// When the load phase ends, in milliseconds. A fault lasts until then unless it is healed.
    pub limit_ms: u64,
    /// Saves the schedule after each change, so that it matches the records even if the controller is killed.
    pub changed: &'a dyn Fn(&Schedule) -> std::io::Result<()>,
    pub active: Vec<(FaultHandle, Fault, Injection)>,
}

impl InteractiveFaults<'_> {
    /// Injects a fault and returns its label.
    pub async fn inject(&mut self, fault: Fault) -> Result<String, InteractiveError> {
        let world = self.injector.world;
        let kind = fault.kind();
        if !world.info.faults.contains(&kind) {
            let possible: Vec<&str> = world.info.faults.iter().map(|kind| kind.name()).collect();
            let name = &world.info.settings.name;
            let possible = possible.join(", ");
            return Err(Impossible(format!(
                "{name} does not support the {kind} fault here; it supports: {possible}"
            )));
        }
        let alone = Schedule::new(world.nodes.len() as u16, None, vec![TimedFault::new(0, 1, fault.clone())]);
        alone.check().map_err(|error| Impossible(error.to_string().replace("fault 0", kind.name())))?;
        let injection = fault.resolve(&Roles::default(), &world.nodes);
        let injection = injection.ok_or_else(|| Impossible("expected nodes, found a role".to_owned()))?;
        let label = fault.label(Some(&injection));
        if self.active.iter().any(|(_, active, _)| *active == fault) {
            return Err(Impossible(format!("{label} is already active")));
        }
        let mut current = self.injector.in_force().1.into_iter();
        if current.any(|other| matches!(other, Injection::Kill(_)) && other.nodes() == injection.nodes()) {
            return Err(Impossible(format!("cannot inject {label}: the node has been killed")));
        }
        let handle =
            self.injector.nemesis.borrow_mut().add(self.injector.now_ms(), self.limit_ms, fault.clone());
        let problem = self.advance(handle, Input::Start).await?;
        self.active.push((handle, fault, injection));
        problem.map_or(Ok(label), |why| Err(Failed(why)))
    }

    /// Saves the updated schedule, then starts or ends a fault. Returns the fault's error, if any.
    async fn advance(&self, handle: FaultHandle, input: Input) -> Result<Option<String>, InteractiveError> {
        (self.changed)(&self.injector.nemesis.borrow().schedule())?;
        Ok(self.injector.advance(handle, input).await?.problem)
    }

    /// Heals all interactively injected faults, or only one kind on one node. Returns what was healed.
    pub async fn heal(&mut self, which: Option<(FaultKind, NodeId)>) -> Result<String, InteractiveError> {
        let is_selected = |(_, fault, injection): &mut (FaultHandle, Fault, Injection)| {
            which.is_none_or(|(kind, node)| {
                fault.kind() == kind && injection.nodes().is_some_and(|nodes| nodes.contains(&node))
            })
        };
        let mut healed = Vec::new();
        for (handle, fault, injection) in self.active.extract_if(.., is_selected).collect::<Vec<_>>() {
            let label = fault.label(Some(&injection));
            self.injector.nemesis.borrow_mut().set_end(handle, self.injector.now_ms());
            let problem = self.advance(handle, Input::Stop).await?;
            healed.push(format!(
                "healed: {label}{}",
                problem.map_or(String::new(), |why| format!(", but {why}"))
            ));
        }
        match which {
            _ if !healed.is_empty() => Ok(healed.join("\n")),
            Some((kind, node)) => Err(Impossible(format!("there is no {kind} fault on {node} to heal"))),
            None => Ok("there is nothing to heal".to_owned()),
        }
    }
}
