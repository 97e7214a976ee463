//! Compiles a script into a schedule.

use ordalia_node::{NodeGroup, NodeId};

use super::{ScriptStep, StepError, StepStart, plain_mode};
use crate::generate::group_fault::{retarget, set_targets};
use crate::generate::rng::Rng;
use crate::generate::sampler::FaultSampler;
use crate::{
    ClusterUnderTest, CustomKind, Fault, FaultKind, NodeSelection, RoundPart, Schedule, SystemTiming,
    Targets, TimedFault, UnsyncedDataLoss, WaitCondition, all_links,
};

/// A parsed fault name, such as `pause:metadata:leader`.
struct FaultName<'a> {
    kind: FaultKind,
    custom: Option<&'a CustomKind>,
    variant: Option<&'static str>,
    group: Option<&'a NodeGroup>,
    selection: Option<NodeSelection>,
}

impl Schedule {
    /// Compiles a script into a schedule for a cluster. The seed determines anything that the steps leave
    /// unspecified, such as the node for `kill:one`. `custom` lists the target-defined faults.
    ///
    /// # Errors
    /// Fails on the first step with an unknown name or an invalid setting.
    pub fn from_steps(
        steps: &[ScriptStep],
        cluster: &ClusterUnderTest,
        custom: &[CustomKind],
        timing: &SystemTiming,
        seed: u64,
    ) -> Result<Self, StepError> {
        let mut sampler = FaultSampler::new(cluster, Rng::new(seed, 1));
        let nodes = cluster.size();
        let recovery = WaitCondition::Recovery { limit_ms: timing.wait_limit_ms() };
        let mut faults: Vec<TimedFault> = Vec::new();
        let mut end_ms = 0;
        for step in steps {
            let reject = |why: String| StepError { origin: step.origin.clone(), why };
            let name = FaultName::parse(&step.fault, &cluster.groups, custom).map_err(reject)?;
            let fault = make_fault(step, &name, &mut sampler).map_err(reject)?;

            check_round_keys(step, &fault, sampler.has_leader).map_err(|why| reject(why.to_owned()))?;
            let continued_ms = continue_series(step, &faults).map_err(|why| reject(why.to_owned()))?;
            let (from_ms, wait) = match (continued_ms, faults.last(), step.begin) {
                (Some(at_ms), ..) => (at_ms, None),
                (_, None, _) | (.., StepStart::AfterRecovery) => (end_ms, Some(recovery)),
                (.., StepStart::AfterEarlier) => (end_ms, Some(WaitCondition::EarlierFaults)),
                (_, Some(previous), StepStart::WithPrevious) => (previous.at_ms, None),
            };
            let for_ms = step.for_ms.unwrap_or_else(|| default_length_ms(step, &fault, timing));
            let mut timed = TimedFault::new(from_ms.saturating_add(step.after_ms), for_ms, fault);
            timed.round = step.round;
            timed.leader = step.leader;
            timed.requests = step.requests;
            timed.id = faults.len() as u64;
            timed.wait = wait;
            timed.until.clone_from(&step.until);
            timed.group = name.group.map(|group| group.name.clone());
            timed.origin.clone_from(&step.origin);
            if let Some((trigger, delay_ms)) = &step.on {
                timed = timed.on(trigger, *delay_ms);
                timed.trigger_node = step.on_node;
            }

            timed.check(timed.id, 0, nodes).map_err(|error| reject(error.to_string()))?;
            end_ms = end_ms.max(timed.end_ms());
            faults.push(timed);
        }
        let schedule = Schedule::new(nodes, None, faults);
        require_rounds(&schedule, steps)?;
        Ok(schedule)
    }
}

/// Rejects round-related keys that would have no effect.
fn check_round_keys(step: &ScriptStep, fault: &Fault, has_leader: bool) -> Result<(), &'static str> {
    if step.leader.is_some() && !has_leader {
        return Err("`leader` requires a target that elects one");
    }
    if step.round == Some(RoundPart::Same) && step.for_ms.is_some() && !fault.kind().crashes() {
        return Err("this fault ends with its round, so it cannot have `for`");
    }
    Ok(())
}

/// Rejects a `round = "all"` step that is not followed by any round.
fn require_rounds(schedule: &Schedule, steps: &[ScriptStep]) -> Result<(), StepError> {
    let series = schedule.series();
    for (position, step) in steps.iter().enumerate() {
        let has_rounds = series.iter().any(|series| series.background.contains(&position));
        if step.round == Some(RoundPart::All) && !has_rounds {
            let why = "expected a step with round = \"next\" after round = \"all\", without `after`, `wait` or `overlap`";
            return Err(StepError { origin: step.origin.clone(), why: why.to_owned() });
        }
    }
    Ok(())
}

/// If the step continues a series from the `earlier` faults, returns its planned start time.
fn continue_series(step: &ScriptStep, earlier: &[TimedFault]) -> Result<Option<u64>, &'static str> {
    let Some(part) = step.round else { return Ok(None) };
    let has_own_time = step.begin != StepStart::AfterEarlier || step.after_ms > 0;
    let previous = match earlier.last() {
        Some(timed @ TimedFault { round: Some(part), .. }) if !has_own_time => Some((timed, *part)),
        _ => None,
    };
    match (part, previous) {
        (RoundPart::Same, None | Some((_, RoundPart::All))) => Err(
            "round = \"same\" must directly follow a step of its round, without `after`, `wait` or `overlap`",
        ),
        (RoundPart::Same, Some((previous, _))) | (_, Some((previous, RoundPart::All))) => {
            Ok(Some(previous.at_ms))
        }
        (RoundPart::Next, Some(_)) => {
            let partition = earlier.iter().rfind(|timed| timed.round == Some(RoundPart::Next));
            Ok(Some(partition.expect("every round starts with a partition").end_ms()))
        }
        _ => Ok(None),
    }
}

/// Returns the duration of a step without `for`, in milliseconds.
fn default_length_ms(step: &ScriptStep, fault: &Fault, timing: &SystemTiming) -> u64 {
    // Restart crashed nodes immediately, because the round needs them. Other faults end with the round.
    if matches!(step.round, Some(RoundPart::Same | RoundPart::All)) && fault.kind().crashes() {
        return 1;
    }
    // Allow plenty of time for a trigger, because the step ends as soon as it fires.
    let has_trigger = step.on.is_some() || step.until.is_some();
    if has_trigger { timing.long_fault_ms().saturating_mul(3) } else { timing.long_fault_ms() }
}

impl<'a> FaultName<'a> {
    /// Parses a fault kind followed by an optional variant, group and node selection, separated by colons.
    fn parse(text: &str, groups: &'a [NodeGroup], custom: &'a [CustomKind]) -> Result<Self, String> {
        let mut parts = text.split(':');
        let first = parts.next().expect("`split` yields at least one part");
        let built_in = FaultKind::ALL.iter().copied().filter(|kind| *kind != FaultKind::Custom);
        let own = custom.iter().find(|own| own.name == first);
        let Some(kind) =
            built_in.clone().find(|kind| kind.name() == first).or(own.map(|_| FaultKind::Custom))
        else {
            let known = built_in
                .map(|kind| -> &str { kind.name() })
                .chain(custom.iter().map(|own| own.name.as_str()));
            return Err(format!(
                "unknown fault {first:?}; expected one of: {}",
                Vec::from_iter(known).join(", ")
            ));
        };

        let mut name = Self { kind, custom: own, variant: None, group: None, selection: None };
        for part in parts {
            let variant = kind.variants().find(|variant| *variant == part);
            let selection = NodeSelection::ALL.into_iter().find(|selection| selection.name() == part);
            let group = groups.iter().find(|group| group.name == part);
            if name.group.is_none() && name.variant.is_none() && variant.is_some() {
                name.variant = variant;
            } else if name.selection.is_none() && selection.is_some() {
                name.selection = selection;
            } else if name.group.is_none() && group.is_some() {
                name.group = group;
            } else {
                let roles = Vec::from_iter(groups.iter().map(|group| group.name.as_str())).join(", ");
                let variants = Vec::from_iter(kind.variants()).join(", ");
                let variants =
                    if variants.is_empty() { variants } else { format!(", or a variant ({variants})") };
                return Err(format!(
                    "unknown role {part:?} in {text:?}; expected one of the target's roles \
                     ({roles}){variants}"
                ));
            }
        }
        Ok(name)
    }
}

/// Builds a step's fault. It starts from a random fault, so that every unspecified setting has a value.
fn make_fault(step: &ScriptStep, name: &FaultName<'_>, sampler: &mut FaultSampler) -> Result<Fault, String> {
    require_one_target(step, name)?;
    let info = name.kind.info();
    let single_node = name.kind.variants().find(|variant| *variant == NodeSelection::One.name());
    let variant = name.variant.or(single_node).unwrap_or(info.table[0].variant);
    let min_nodes = match info.variants.iter().find(|known| known.name == variant) {
        Some(known) => known.min_nodes,
        None => 1 + u16::from(name.kind.is_of_links()),
    };
    if sampler.nodes.len() < usize::from(min_nodes) {
        return Err(format!(
            "{} requires at least {min_nodes} nodes, found {}",
            step.fault,
            sampler.nodes.len()
        ));
    }
    let is_at_leader =
        name.variant == Some(NodeSelection::Leader.name()) || name.selection == Some(NodeSelection::Leader);
    if is_at_leader && !sampler.has_leader {
        return Err(format!("{} requires a leader, but the target does not elect one", step.fault));
    }
    sampler.custom = name.custom.cloned().into_iter().collect();
    let mut fault = (info.sample)(variant, sampler);

    // Reset the randomly sampled mode, because a script author expects a plain partition or power loss.
    match &mut fault {
        Fault::Partition(partition) => partition.mode = plain_mode(step.round),
        Fault::PowerLoss(loss) if !["torn", "blocks", "growth"].contains(&variant) => {
            loss.loses = UnsyncedDataLoss::Everything
        }
        _ => {}
    }
    choose_nodes(&mut fault, step, name, sampler)?;
    with_settings(&fault, step)
}

/// Rejects a step that selects its nodes in two ways, because one would be ignored.
fn require_one_target(step: &ScriptStep, name: &FaultName<'_>) -> Result<(), String> {
    // Whether the variant name already determines the affected nodes. Names such as `leader` or `all` always do. A
    // partition shape or `one-way` only describes links, so it conflicts only with the `nodes` key.
    let is_choice = |variant: &str| {
        NodeSelection::ALL.iter().any(|selection| selection.name() == variant)
            || !step.nodes.is_empty() && (name.kind == FaultKind::Partition || variant == "one-way")
    };
    let mut choices = Vec::new();
    if name.group.is_some() || name.selection.is_some() || name.variant.is_some_and(is_choice) {
        choices.push(format!("`{}`", step.fault));
    }
    if !step.nodes.is_empty() {
        choices.push("the `nodes` key".to_owned());
    }
    for key in ["targets", "links"] {
        if step.settings.contains_key(key) {
            choices.push(format!("the `{key}` key"));
        }
    }
    match &choices[..] {
        [first, second, ..] => {
            Err(format!("both {first} and {second} select this fault's nodes; use only one of them"))
        }
        _ => Ok(()),
    }
}

/// Sets the fault's targets to the nodes that the step selects. Naming only a group selects all of its nodes.
fn choose_nodes(
    fault: &mut Fault,
    step: &ScriptStep,
    name: &FaultName<'_>,
    sampler: &mut FaultSampler,
) -> Result<(), String> {
    if !step.nodes.is_empty() {
        if name.kind.is_of_links() && sampler.nodes.iter().all(|node| step.nodes.contains(node)) {
            return Err(
                "nodes: expected the nodes on one side of the affected links, found all nodes".to_owned()
            );
        }
        set_targets(fault, Targets::Nodes(step.nodes.clone()), &sampler.nodes);
        return Ok(());
    }
    if name.group.is_none() && name.selection.is_none() {
        if step.round == Some(RoundPart::All)
            && name.kind != FaultKind::Partition
            && name.variant.is_none()
            && let Some(links) = fault.links_mut()
        {
            *links = all_links(&sampler.nodes);
        }
        return Ok(());
    }
    let selection = name.selection.unwrap_or(NodeSelection::All);
    if selection == NodeSelection::Leader && name.kind.is_of_links() && name.kind != FaultKind::Partition {
        return Err("a partition is the only network fault that can target a leader".to_owned());
    }
    let everyone = NodeGroup::new("", NodeId::all(sampler.nodes.len() as u16));
    retarget(fault, name.group.unwrap_or(&everyone), selection, sampler);
    Ok(())
}

/// Overrides the fault's fields with the step's settings. Operates on JSON, so new kinds need no extra code.
fn with_settings(fault: &Fault, step: &ScriptStep) -> Result<Fault, String> {
    if step.settings.contains_key("kind") {
        return Err("unknown key `kind`; use the `fault` key to specify the fault kind".to_owned());
    }
    let mut fields = fault.to_json_fields();
    fields.extend(step.settings.clone());
    serde_json::from_value(fields.into()).map_err(|error| format!("{}: {error}", step.fault))
}
