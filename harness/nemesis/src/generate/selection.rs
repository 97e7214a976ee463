//! Fault selections: the parsed form of `--faults`, from which schedules are generated.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use thiserror::Error;

use crate::generate::table::FaultTable;
use crate::{
    AllowedFaults, ClusterUnderTest, CustomKind, FaultKind, GroupFault, Preset, SystemTiming, UpgradeSupport,
};

/// Which faults happen, how often, and how long they last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultSelection {
    /// The fault kinds, excluding any used by presets. Each maps to its requested variants, or to an empty
    /// set for all variants.
    pub kinds: BTreeMap<FaultKind, BTreeSet<&'static str>>,
    /// The faults that target a specific node group.
    pub group_faults: Vec<GroupFault>,
    /// The custom faults that [`FaultKind::Custom`] expands to.
    pub custom: Vec<CustomKind>,
    /// Whether the selection was sampled for a sweep over many seeds, which enables additional variants. Explicitly
    /// listed kinds do not get those variants, so that a seed still produces the same schedule in later versions.
    pub is_swept: bool,
    /// The presets, which run in addition to the other faults.
    pub presets: BTreeSet<Preset>,
    /// The faults that presets may use. If `None`, presets generate nothing.
    pub allowed_in_presets: Option<AllowedFaults>,
    /// The mean time between the starts of two faults, in milliseconds.
    pub interval_ms: u64,
    /// A fixed duration for every fault outside presets, in milliseconds. If `None`, durations are sampled.
    pub fixed_ms: Option<u64>,
    /// The system's timing. If set, fault durations scale with its failover time, and most faults wait for it
    /// to recover.
    pub timing: Option<SystemTiming>,
    /// The faults that the schedule is guaranteed to contain.
    pub agenda: crate::GuaranteedFaults,
    /// Whether the kinds were sampled from the seed rather than requested by the user. If so, a schedule need not
    /// contain each of them.
    pub is_sampled: bool,
    /// Whether this is one of many short tests, as in a search. Clock faults and one-off custom faults, such as
    /// administrative operations, then run continuously alongside the other faults.
    pub is_randomized: bool,
    /// Whether the list contains `all`, which requests only the kinds that are possible in the cluster.
    pub has_all: bool,
    /// Whether the schedule must include a failover, if these faults can cause one.
    pub needs_failover: bool,
    /// See [`FaultCapabilities::damaged_nodes`](crate::FaultCapabilities::damaged_nodes).
    pub damaged_nodes: Option<u16>,
}

/// Why a fault selection is invalid.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum FaultSelectionError {
    /// The list contains an unknown name.
    #[error("unknown fault {name:?}; expected none, or one or more of: {}", known.join(", "))]
    Unknown {
        /// The unknown name.
        name: String,
        /// All valid names.
        known: Vec<String>,
    },
    /// The list combines `none` with other faults.
    #[error("expected either `none` or a list of faults, found {0:?}")]
    NoneAndOthers(String),
    /// The target does not support one of the faults.
    #[error(transparent)]
    Scope(#[from] crate::UnsupportedFaultError),
    /// The list is empty.
    #[error("expected none, or a list of faults such as kill,partition; found nothing")]
    Empty,
}

impl Default for FaultSelection {
    /// Selects kills and partitions, one every 1.5 s on average.
    fn default() -> Self {
        Self { is_swept: false, ..Self::new([FaultKind::Kill, FaultKind::Partition]) }
    }
}

impl FaultSelection {
    /// Returns a selection for the same target that contains only `preset`, to check whether that preset is possible.
    pub fn only(&self, preset: Preset) -> Self {
        Self {
            presets: [preset].into(),
            allowed_in_presets: self.allowed_in_presets.clone(),
            ..Self::new([])
        }
    }

    /// Returns true if the user named several variants of a kind, and the test must show that each one took effect.
    pub(crate) fn names_variants_of(&self, kind: FaultKind) -> bool {
        let is_required = !self.is_sampled && self.agenda != crate::GuaranteedFaults::Empty;
        is_required && self.kinds.get(&kind).is_some_and(|variants| variants.len() > 1)
    }

    /// Returns true if this is one of many short tests of a system that fails over quickly or not at all. Outages are
    /// then shortened, because the number of recoveries matters more than the length of each outage.
    pub fn is_hurried(&self) -> bool {
        self.is_randomized && self.timing.as_ref().is_some_and(SystemTiming::is_quick)
    }

    /// Returns true if the random faults are episodes, which start and end at events in a real cluster.
    pub fn has_episodes(&self) -> bool {
        self.is_randomized
            && self.agenda == crate::GuaranteedFaults::Brief
            && self.fixed_ms.is_none()
            && self.presets.is_empty()
            && !self.is_none()
    }

    /// The default mean time between faults, in milliseconds.
    pub const DEFAULT_INTERVAL_MS: u64 = 1500;

    /// Returns a test's default faults, in [`FaultSelection::parse`] syntax: the faults in [`FaultSelection::default`]
    /// that the target tolerates, or pauses and delays if there are none. Byzantine faults are added if tolerated,
    /// along with any kinds that the target [declares](crate::FaultCapabilities::declared). A target that declares
    /// power losses also gets `crash` faults.
    pub fn usual(allowed: &AllowedFaults) -> String {
        let claimed = |kinds: [FaultKind; 2]| {
            Self::new(kinds.into_iter().filter(|kind| allowed.claimed.contains(kind)))
        };
        let mut selection = claimed([FaultKind::Kill, FaultKind::Partition]);
        if allowed.tolerates_byzantine() {
            selection.kinds.insert(FaultKind::Byzantine, BTreeSet::new());
        }
        let declared = allowed.capabilities.declared.iter().filter(|kind| allowed.claimed.contains(kind));
        selection.kinds.extend(declared.map(|kind| (*kind, BTreeSet::new())));
        // Add crashes, because a plain kill rarely falls between two file operations, where recovery bugs hide.
        if selection.kinds.contains_key(&FaultKind::PowerLoss) && allowed.claimed.contains(&FaultKind::Crash)
        {
            selection.kinds.insert(FaultKind::Crash, BTreeSet::new());
        }
        if selection.is_none() {
            selection = claimed([FaultKind::Pause, FaultKind::Delay]);
        }
        selection.to_string()
    }

    /// Creates a selection with no faults.
    pub fn none() -> Self {
        Self { is_swept: false, ..Self::new([]) }
    }

    /// Creates a sweep selection with every variant of these kinds.
    pub fn new(kinds: impl IntoIterator<Item = FaultKind>) -> Self {
        Self {
            kinds: kinds.into_iter().map(|kind| (kind, BTreeSet::new())).collect(),
            group_faults: Vec::new(),
            custom: Vec::new(),
            is_swept: true,
            presets: BTreeSet::new(),
            allowed_in_presets: None,
            interval_ms: Self::DEFAULT_INTERVAL_MS,
            fixed_ms: None,
            timing: None,
            agenda: crate::GuaranteedFaults::Empty,
            is_sampled: false,
            is_randomized: false,
            has_all: false,
            needs_failover: false,
            damaged_nodes: None,
        }
    }

    /// Returns true if no faults are selected.
    pub fn is_none(&self) -> bool {
        self.kinds.is_empty() && self.group_faults.is_empty() && self.presets.is_empty()
    }

    /// Parses a list such as `kill,partition:leader,loss`, or `none`.
    ///
    /// A bare kind, such as `kill`, selects its default variants. A suffix selects one variant, as in `kill:leader`, or
    /// targets a node group, as in `kill:cache` and `pause:metadata:leader`. A kind may be listed several times with
    /// different suffixes. The list may also contain presets, and `all` for all kinds.
    ///
    /// # Errors
    /// Fails if a name is unknown (the error lists the known names), `none` is combined with other names, or the list
    /// is empty.
    pub fn parse(text: &str) -> Result<Self, FaultSelectionError> {
        Self::parse_for(text, &AllowedFaults::everything())
    }

    /// Like [`FaultSelection::parse`], but for a specific target. `all` means the kinds that the target claims to
    /// tolerate.
    ///
    /// # Errors
    /// Fails like [`FaultSelection::parse`], or if a listed fault is unsupported or violates the target's assumptions.
    pub fn parse_for(text: &str, allowed: &AllowedFaults) -> Result<Self, FaultSelectionError> {
        let names: Vec<&str> = text.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
        match names[..] {
            [] => return Err(FaultSelectionError::Empty),
            ["none"] => return Ok(Self::none()),
            _ if names.contains(&"none") => return Err(FaultSelectionError::NoneAndOthers(text.to_owned())),
            _ => {}
        }
        let mut selection = Self { damaged_nodes: allowed.capabilities.damaged_nodes, ..Self::none() };
        for name in &names {
            if !selection.add(name, allowed) {
                let custom = allowed.capabilities.custom.iter().map(|custom| custom.name.clone());
                let mut known: Vec<String> = Self::known().into_iter().chain(custom).collect();
                let kind = FaultKind::ALL.iter().find(|kind| name.split(':').next() == Some(kind.name()));
                if allowed.groups.len() > 1
                    && let Some(kind) = kind
                {
                    known.extend(GroupFault::known(*kind, &allowed.groups));
                }
                return Err(FaultSelectionError::Unknown { name: (*name).to_owned(), known });
            }
        }
        selection.add_defaults(|kind| names.contains(&kind.name()) || names.contains(&"all"), allowed);
        // The order of the names must not affect the schedule.
        selection.group_faults.sort_by_cached_key(GroupFault::to_string);
        selection.custom.sort_by(|left, right| left.name.cmp(&right.name));
        for kind in selection.all_kinds() {
            allowed.check(kind)?;
        }
        for (kind, variants) in &selection.kinds {
            for variant in variants {
                allowed.check_variant(*kind, variant)?;
            }
        }
        for group_fault in &selection.group_faults {
            group_fault.check(&allowed.groups)?;
        }
        if selection.includes(FaultKind::Upgrade, "up") {
            allowed.check_versions(UpgradeSupport::Up)?;
        }
        Ok(selection)
    }

    /// Expands each kind that was listed without a variant to the target's default variants.
    fn add_defaults(&mut self, is_bare: impl Fn(FaultKind) -> bool, allowed: &AllowedFaults) {
        for (kind, variants) in self.kinds.iter_mut().filter(|(kind, _)| is_bare(**kind)) {
            match allowed.capabilities.default_variants.get(kind) {
                Some(usual) => variants.extend(usual),
                None if *kind == FaultKind::Custom => self.custom.clone_from(&allowed.capabilities.custom),
                None if *kind == FaultKind::Upgrade
                    && allowed.capabilities.versions == UpgradeSupport::Up =>
                {
                    variants.insert("up");
                }
                None if variants.is_empty() => {}
                None => variants.extend(kind.default_variants()),
            }
        }
    }

    /// Returns every name that [`FaultSelection::parse`] accepts, except `none`.
    pub fn known() -> Vec<String> {
        let kinds = FaultKind::ALL.iter().map(|kind| kind.name().to_owned());
        let variants = FaultKind::ALL
            .iter()
            .flat_map(|kind| kind.variants().map(move |variant| format!("{kind}:{variant}")));
        let presets = Preset::ALL.iter().map(|preset| preset.name().to_owned());
        kinds.chain(["all".to_owned()]).chain(variants).chain(presets).collect()
    }

    /// Adds one name to the selection. Returns false if it is unknown.
    fn add(&mut self, name: &str, allowed: &AllowedFaults) -> bool {
        if name == "all" {
            self.has_all = true;
            for kind in allowed.claimed.iter().filter(|kind| allowed.is_in_all(**kind)) {
                self.kinds.entry(*kind).or_default();
            }
            return true;
        }
        if let Some(preset) = Preset::named(name) {
            self.presets.insert(preset);
            self.allowed_in_presets = Some(allowed.clone());
            return true;
        }
        if let Some(custom) = allowed.capabilities.custom.iter().find(|custom| custom.name == name) {
            self.kinds.entry(FaultKind::Custom).or_default();
            if !self.custom.contains(custom) {
                self.custom.push(custom.clone());
            }
            return true;
        }
        let (kind, variant) =
            name.split_once(':').map_or((name, None), |(kind, variant)| (kind, Some(variant)));
        let Some(kind) = FaultKind::ALL.iter().find(|known| known.name() == kind) else { return false };
        let Some(variant) = variant else {
            self.kinds.entry(*kind).or_default();
            return true;
        };
        if let Some(known) = kind.variants().find(|known| *known == variant) {
            self.kinds.entry(*kind).or_default().insert(known);
            return true;
        }
        let Some(group_fault) = GroupFault::parse(name, &allowed.groups) else { return false };
        if !self.group_faults.contains(&group_fault) {
            self.group_faults.push(group_fault);
        }
        true
    }

    /// Returns all selected fault kinds, including those used by presets and group faults.
    pub fn all_kinds(&self) -> BTreeSet<FaultKind> {
        let preset_kinds =
            self.presets.iter().flat_map(|preset| preset.kinds_within(self.allowed_in_presets.as_ref()));
        let group_kinds = self.group_faults.iter().map(|group_fault| &group_fault.kind);
        self.kinds.keys().chain(group_kinds).copied().chain(preset_kinds).collect()
    }

    /// Returns true if this fault kind can be generated for a cluster. Some kinds require a leader or a
    /// minimum number of nodes.
    pub fn is_possible(&self, kind: FaultKind, cluster: &ClusterUnderTest) -> bool {
        let table = FaultTable::new(self, cluster.size(), cluster.has_leader(), &cluster.groups);
        !table.rows_of(kind).is_empty()
    }

    /// Whether a variant is included.
    pub(crate) fn includes(&self, kind: FaultKind, variant: &str) -> bool {
        self.kinds.get(&kind).is_some_and(|named| named.is_empty() || named.contains(variant))
    }

    /// Whether a variant was requested by name.
    pub(crate) fn names(&self, kind: FaultKind, variant: &str) -> bool {
        self.kinds.get(&kind).is_some_and(|named| named.contains(variant))
    }
}

/// Writes the selection in the syntax that [`FaultSelection::parse`] accepts.
impl fmt::Display for FaultSelection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut names: Vec<String> = Vec::new();
        for (kind, named) in &self.kinds {
            if *kind == FaultKind::Custom && !self.custom.is_empty() {
                names.extend(self.custom.iter().map(|custom| custom.name.clone()));
            } else if named.is_empty() {
                names.push(kind.name().to_owned());
            }
            let named = kind.variants().filter(|variant| named.contains(variant));
            names.extend(named.map(|variant| format!("{kind}:{variant}")));
        }
        names.extend(self.group_faults.iter().map(GroupFault::to_string));
        names.extend(self.presets.iter().map(|preset| preset.name().to_owned()));
        f.write_str(if names.is_empty() { "none".to_owned() } else { names.join(",") }.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_round_trips() {
        for name in FaultSelection::known().iter().filter(|name| *name != "all") {
            assert_eq!(FaultSelection::parse(name).unwrap().to_string(), *name);
        }
        assert_eq!(FaultSelection::parse("none").unwrap(), FaultSelection::none());

        assert_eq!(FaultSelection::parse("partition, kill").unwrap(), FaultSelection::default());
        assert_eq!(
            FaultSelection::parse("all").unwrap().kinds.len(),
            FaultKind::ALL.len() - 5,
            "no Byzantine faults or cuts of clients"
        );
        assert_eq!(FaultSelection::default().to_string(), "kill,partition");
    }

    #[test]
    fn bare_kind_selects_its_default_variants() {
        let some = FaultSelection::parse("kill:leader,kill:all,partition:one-way").unwrap();
        assert_eq!(some.kinds[&FaultKind::Kill], BTreeSet::from(["all", "leader"]));
        assert_eq!(some.kinds[&FaultKind::Partition], BTreeSet::from(["one-way"]));
        let both = FaultSelection::parse("clock:far,clock").unwrap();
        assert_eq!(both.kinds[&FaultKind::Clock], BTreeSet::from(["drift", "far"]));
    }

    #[test]
    fn unknown_name_error_lists_known_names() {
        for wrong in ["kil", "kill:halves", "partition:all", "loss:one", "kill:"] {
            let error = FaultSelection::parse(&format!("pause,{wrong}")).unwrap_err().to_string();
            assert!(
                error.starts_with(&format!(
                    "unknown fault {wrong:?}; expected none, or one or more of: kill,"
                ))
            );
            assert!(error.contains("partition:majorities-ring") && error.contains("figure-8"), "{error}");
        }
        assert_eq!(FaultSelection::parse(" , "), Err(FaultSelectionError::Empty));
        assert!(matches!(FaultSelection::parse("kill,none"), Err(FaultSelectionError::NoneAndOthers(_))));
    }
}
