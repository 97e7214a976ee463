//! The recovery times of each side: a dot for each fault and each heal, on a logarithmic axis.

use std::collections::BTreeSet;

use maud::Markup;
use ordalia_store::metrics::comparison::{Comparison, MetricUnit};
use ordalia_store::metrics::statistics::median;
use ordalia_store::metrics::{FaultImpact, FaultTransition};

use crate::format;
use crate::plots::comparison::colour;
use crate::plots::strips::{self, Group, Strip};

/// The plot; `None` if there are no recovery times.
pub(super) fn picture(comparison: &Comparison) -> Option<Markup> {
    strips::render(&groups(comparison), MetricUnit::Milliseconds)
}

fn groups(comparison: &Comparison) -> Vec<Group> {
    let recoveries =
        || comparison.runs.iter().flat_map(|run| run.metrics.after.iter().map(move |after| (run, after)));
    let kinds: BTreeSet<(&str, FaultTransition)> =
        recoveries().map(|(_, after)| (after.kind.as_str(), after.phase)).collect();
    let group = |(kind, mark): (&str, FaultTransition)| {
        let strip = |side: usize| {
            let own = recoveries()
                .filter(|(run, after)| run.side == side && after.kind == kind && after.phase == mark);
            let own: Vec<(u64, &FaultImpact)> = own.map(|(run, after)| (run.seed, after)).collect();
            let dot = |(seed, after): &(u64, &FaultImpact)| Some((after.recovery_ms?, hint(*seed, after)));
            let dots: Vec<(f64, String)> = own.iter().filter_map(dot).collect();
            Strip {
                label: comparison.sides[side].name.clone(),
                colour: colour(side),
                median: median(&Vec::from_iter(dots.iter().map(|dot| dot.0))),
                // The next fault may have started before any response.
                missing: own.len() - dots.len(),
                dots,
            }
        };
        let title = match mark {
            FaultTransition::Start => format!("after {kind} started"),
            FaultTransition::Heal => format!("after {kind} was healed"),
        };
        Group { title, strips: (0..comparison.sides.len()).map(strip).collect() }
    };
    kinds.into_iter().map(group).collect()
}

fn hint(seed: u64, after: &FaultImpact) -> String {
    let taken = MetricUnit::Milliseconds.text(after.recovery_ms.unwrap_or(0.0));
    format!("seed {seed}, {} at {:.1} s: {taken}", format::shorten(&after.label, 80), after.at_ms / 1e3)
}
