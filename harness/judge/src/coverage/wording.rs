//! Renders the "tested" and "not tested" lines from a list of requirements.

use ordalia_history::verdict::text::{count, duration, many};

use super::{Coverage, CoverageEntry, Requirement, RequirementScope};

/// The maximum number of crash points to list.
const MAX_CRASH_POINTS: usize = 3;

impl Coverage {
    /// Returns short descriptions of what the run tested.
    pub fn tested(&self) -> Vec<String> {
        let misses = self.failover_attempts.iter().filter(|attempt| attempt.is_miss()).count();
        let mut phrases = tested(&self.requirements, Some((self.faults, self.longest_fault_ns)), misses);
        if !self.writes_at_risk.is_empty() {
            let counts = Vec::from_iter(self.writes_at_risk.iter().map(|writes| count(*writes)));
            phrases.push(format!("acknowledged writes at risk at each power loss: {}", counts.join("; ")));
        }
        // List the unusual crash points first. Those next to a send or a write are common, and so less interesting.
        let mut points = Vec::from_iter(&self.crash_points);
        points.sort_by_key(|point| point.matches("a send").count() + point.matches("write(").count());
        for point in points.iter().take(MAX_CRASH_POINTS) {
            phrases.push(format!("a crash {}", point.escape_debug()));
        }
        if let Some(others @ 1..) = points.len().checked_sub(MAX_CRASH_POINTS) {
            phrases.push(format!("{} (see verdict.json)", many(others, "other crash point")));
        }
        if let Some(bytes) = self.large_value_bytes {
            phrases.push(format!("values of up to {} bytes", count(bytes)));
        }
        if let Some(bytes) = self.preload_bytes
            && self.faults > 0
        {
            phrases.push(format!("with {} bytes of other data in the system (--preload)", count(bytes)));
        }
        phrases
    }

    /// Returns the number of failovers under load, across all groups.
    pub fn failovers(&self) -> u64 {
        let is_failover =
            |entry: &&CoverageEntry| matches!(entry.requirement, Requirement::Failover { cause: None, .. });
        self.requirements.iter().filter(is_failover).map(|entry| entry.observed).fold(0, u64::saturating_add)
    }

    /// Returns short descriptions of what the run did not test.
    pub fn not_tested(&self) -> Vec<String> {
        not_tested(&self.requirements)
    }
}

/// Describes the requirements that are met. `totals` holds the number of faults and the longest fault's duration in
/// nanoseconds. If it is `None`, all counts except `misses` are omitted.
pub(super) fn tested(entries: &[CoverageEntry], totals: Option<(u64, u64)>, misses: usize) -> Vec<String> {
    let mut phrases = Vec::new();
    let mut faults = Vec::new();
    let mut roles = Vec::new();
    let mut operations = Vec::new();
    for CoverageEntry { requirement, observed, .. } in entries.iter().filter(|entry| entry.is_met()) {
        match requirement {
            Requirement::Failover { group, cause: None } => {
                let failovers =
                    if totals.is_some() { many(*observed, "failover") } else { "failover".to_owned() };
                let group = group.as_ref().map(|name| format!(" of {name}")).unwrap_or_default();
                phrases.push(format!("{failovers}{group} under load"));
            }
            Requirement::Fault(fault) if totals.is_some() => faults.push(format!("{fault} {observed}")),
            Requirement::Fault(fault) => faults.push(fault.to_string()),
            Requirement::TriggeredFault(Some(_)) | Requirement::OldKeys => {
                phrases.push(requirement.to_string())
            }
            Requirement::Role(name) => roles.push(name.as_str()),
            Requirement::Responses(name) if !operations.contains(&name.as_str()) => operations.push(name),
            _ => {}
        }
    }

    if misses > 0 {
        phrases.push(many(misses, "missed failover"));
    }

    let faults = faults.join(", ");
    match totals {
        _ if faults.is_empty() => {}
        Some((1, length_ns)) => phrases.push(format!("1 fault ({faults}), lasting {}", duration(length_ns))),
        Some((total, longest_ns)) => {
            phrases.push(format!(
                "{} ({faults}), the longest lasting {}",
                many(total, "fault"),
                duration(longest_ns)
            ));
        }
        None => phrases.push(format!("faults: {faults}")),
    }
    if !roles.is_empty() {
        phrases.push(format!("roles targeted individually: {}", roles.join(", ")));
    }
    if !operations.is_empty() {
        phrases.push(format!("operations: {}", operations.join(", ")));
    }
    phrases
}

/// Lists the requirements that are not met.
pub(super) fn not_tested(entries: &[CoverageEntry]) -> Vec<String> {
    let mut phrases: Vec<String> = Vec::new();
    for entry in entries.iter().filter(|entry| !entry.is_met()) {
        let phrase = match &entry.requirement {
            // Omit these: they concern the test rather than the system, and the verdict already reports them.
            Requirement::Step { .. }
            | Requirement::TriggeredFault(None)
            | Requirement::DueFailovers
            | Requirement::Planned(_)
            | Requirement::Seeds
            | Requirement::Completion => continue,
            // Omit an effect if the fault kind of the same name is already listed.
            Requirement::Effect(name) if phrases.iter().any(|phrase| is_kind_of(phrase, name)) => continue,
            Requirement::Fault(fault) => fault.to_string(),
            Requirement::Failover { .. }
                if entry.scope == RequirementScope::Optional && !entry.advice.is_empty() =>
            {
                format!("{}, because {}", entry.requirement, entry.advice)
            }
            other => other.to_string(),
        };
        if !phrases.contains(&phrase) {
            phrases.push(phrase);
        }
    }
    phrases
}

/// Whether an effect, such as `power losses`, is just the plural of a fault kind, such as `power-loss`.
fn is_kind_of(kind: &str, effect: &str) -> bool {
    effect.strip_prefix(&kind.replace('-', " ")).is_some_and(|ending| ["s", "es"].contains(&ending))
}
