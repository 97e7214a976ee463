//! Selects the faults that all sides tolerate, and explains which ones are left out.

use std::collections::BTreeSet;

use ordalia_nemesis::{AllowedFaults, FaultKind, FaultSelection, FaultSelectionError, UnsupportedFaultError};

use crate::Error;
use crate::run::wrong_faults;

/// The faults that a side would get if it were tested alone.
pub(super) struct SideFaults<'a> {
    /// The side's name, for messages.
    pub name: &'a str,
    pub scope: &'a AllowedFaults,
    /// The faults, in the syntax of `--faults`.
    pub list: String,
    /// True if nobody has chosen the list. The side then also accepts the other faults that it claims to tolerate.
    pub is_default: bool,
}

impl SideFaults<'_> {
    /// Explains why the side does not support a fault even on request. Returns `None` if it does.
    fn refusal(&self, fault: &str) -> Option<String> {
        let side = self.name;
        Some(match FaultSelection::parse_for(fault, self.scope).err()? {
            FaultSelectionError::Scope(
                UnsupportedFaultError::Beyond { .. } | UnsupportedFaultError::TooMany { .. },
            ) => {
                format!("{fault} (violates the assumptions of {side}; see --beyond-assumptions)")
            }
            _ => format!("{fault} (not supported by {side})"),
        })
    }

    /// Explains why the side must not get a fault from another side's list. Returns `None` if it may.
    fn objection(&self, fault: &str) -> Option<String> {
        let mut tolerated = expand(&self.list, self.scope);
        if self.is_default {
            tolerated.extend(expand("all", self.scope));
        }
        // A kind includes its variants, except that tolerating one disk fault says nothing about the others.
        let kind = fault.split(':').next().filter(|kind| *kind != FaultKind::Disk.name());
        let is_tolerated = tolerated.contains(fault) || kind.is_some_and(|kind| tolerated.contains(kind));
        self.refusal(fault)
            .or_else(|| (!is_tolerated).then(|| format!("{fault} (not declared by {})", self.name)))
    }
}

/// Returns the faults that all sides get, in the syntax of `--faults`, and adds notes about the others. `is_requested` is true
/// if the lists come from `--faults`.
///
/// # Errors
/// Fails if a fault is unknown, or if a side does not support a requested fault.
pub(super) fn select(
    sides: &[SideFaults<'_>],
    common: &AllowedFaults,
    is_requested: bool,
    notes: &mut Vec<String>,
) -> Result<String, Error> {
    if is_requested {
        check_supported(sides, common)?;
    }
    let mut candidates = BTreeSet::new();
    for side in sides {
        FaultSelection::parse_for(&side.list, side.scope).map_err(|error| wrong_faults(&error))?;
        candidates.extend(expand(&side.list, side.scope));
    }

    let mut kept = BTreeSet::new();
    let mut omitted = Vec::new();
    for fault in candidates {
        if let Some(why) = sides.iter().find_map(|side| side.objection(&fault)) {
            omitted.push(why);
        } else if FaultSelection::parse_for(&fault, common).is_err() {
            omitted.push(format!("{fault} (defined differently by the sides)"));
        } else {
            kept.insert(fault);
        }
    }
    if is_requested && kept.is_empty() && !omitted.is_empty() {
        return Err(unsupported(&omitted, common));
    }
    // A side that tolerates only some crashes at a time limits the kills of all sides.
    if kept.contains("kill") && sides.iter().any(|side| side.refusal("kill:all").is_none()) {
        omitted.extend(sides.iter().find_map(|side| side.refusal("kill:all")));
    }
    if !omitted.is_empty() {
        notes.push(format!("These faults are omitted for all sides: {}.", omitted.join(", ")));
    }

    // A list that still applies keeps its wording, because each variant that a list names becomes a requirement.
    if kept.is_empty() {
        return Ok("none".to_owned());
    }
    let unchanged = sides.iter().find(|side| expand(&side.list, common) == kept);
    Ok(unchanged.map_or_else(|| Vec::from_iter(kept).join(","), |side| side.list.clone()))
}

/// Limits `common` to the kinds that seeds may sample for all sides, and adds a note about the others.
pub(super) fn limit_sampling(sides: &[SideFaults<'_>], common: &mut AllowedFaults, notes: &mut Vec<String>) {
    let mut omitted = Vec::new();
    for &kind in FaultKind::ALL {
        let variants = |side: &SideFaults<'_>| {
            let mut faults = expand("all", side.scope);
            faults.retain(|fault| fault.split(':').next() == Some(kind.name()));
            faults
        };
        if sides.iter().all(|side| variants(side) == variants(&sides[0])) {
            continue;
        }
        common.claimed.retain(|claimed| *claimed != kind);
        omitted.push(match sides.iter().find(|side| variants(side).is_empty()) {
            Some(side) => format!("{kind} (not tolerated by {})", side.name),
            None => format!("{kind} (defined differently by the sides)"),
        });
    }
    if !omitted.is_empty() {
        notes.push(format!("These faults are omitted for all sides: {}.", omitted.join(", ")));
    }
}

/// Returns the kinds, variants and presets that a list stands for. An invalid list stands for none.
fn expand(list: &str, allowed: &AllowedFaults) -> BTreeSet<String> {
    match FaultSelection::parse_for(list, allowed) {
        Ok(selection) if !selection.is_none() => {
            selection.to_string().split(',').map(str::to_owned).collect()
        }
        _ => BTreeSet::new(),
    }
}

/// Checks that every side supports each fault of the list that they share.
fn check_supported(sides: &[SideFaults<'_>], common: &AllowedFaults) -> Result<(), Error> {
    let mut refused = Vec::new();
    for fault in sides[0].list.split(',').map(str::trim).filter(|fault| !fault.is_empty()) {
        // A name that no side knows gets a better message when the list is parsed.
        let is_unknown = |side: &SideFaults<'_>| {
            matches!(FaultSelection::parse_for(fault, side.scope), Err(FaultSelectionError::Unknown { .. }))
        };
        if !sides.iter().all(is_unknown) {
            refused.extend(sides.iter().find_map(|side| side.refusal(fault)));
        }
    }
    if refused.is_empty() { Ok(()) } else { Err(unsupported(&refused, common)) }
}

fn unsupported(refused: &[String], common: &AllowedFaults) -> Error {
    let names = Vec::from_iter(common.claimed.iter().map(|kind| kind.name()));
    Error::usage(format!(
        "--faults: expected faults that all sides support, found {}; supported by all: {}",
        refused.join(", "),
        if names.is_empty() { "none".to_owned() } else { names.join(", ") }
    ))
}
