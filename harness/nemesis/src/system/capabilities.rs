//! The details of a target's fault support.

use std::collections::BTreeMap;

use crate::{CustomKind, FaultKind, SupportedFaultVariants};

/// Target-specific details that determine what the names in `--faults` mean. The default describes a built-in target
/// running as real processes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultCapabilities {
    /// The kinds that must be requested by name, because `--faults all` excludes them.
    pub on_request: Vec<FaultKind>,
    /// The kinds that the target explicitly claims to tolerate. They are used by default, and by `--faults all`.
    pub declared: Vec<FaultKind>,
    /// The kinds that a target file names, whether or not they are possible. A search is not valid without them.
    pub listed: Vec<FaultKind>,
    /// The version changes that the target supports.
    pub versions: UpgradeSupport,
    /// The target's custom faults.
    pub custom: Vec<CustomKind>,
    /// Per kind, the variants to sample when `--faults` names only the kind. Kinds without an entry use their usual
    /// variants.
    pub default_variants: BTreeMap<FaultKind, Vec<&'static str>>,
    /// The maximum number of distinct nodes whose data may be corrupted. Each of them may be corrupted repeatedly. If
    /// `None`, the number of corruption faults is limited instead, so that they never affect a majority.
    pub damaged_nodes: Option<u16>,
    /// Whether the target runs in the simulator, whose disks store records rather than files.
    pub is_simulated: bool,
    /// Whether the nodes are unmodified programs, which crash at [points](crate::CrashPoint) between their system
    /// calls.
    pub is_external: bool,
    /// True if the nodes' processes are not started by Ordalia, which therefore cannot intercept their system calls.
    pub is_unsupervised: bool,
    /// The partition and power-loss variants that can be injected.
    pub variants: SupportedFaultVariants,
    /// Additional kinds that sweeps (simulations of many seeds) use by default for this target.
    pub swept: Vec<FaultKind>,
    /// The hint to append to every "not supported by this target" error. If `None`, the hint depends on the fault kind.
    pub missing_kind_hint: Option<&'static str>,
}

/// The version changes that a target supports. Each variant includes the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum UpgradeSupport {
    /// There is only one version.
    #[default]
    One,
    /// Nodes can be upgraded.
    Up,
    /// Nodes can be upgraded and downgraded.
    UpAndDown,
}

impl UpgradeSupport {
    /// Returns the support that an `upgrade` variant requires.
    pub(crate) fn from_variant(variant: &str) -> Self {
        match variant {
            "up" => Self::Up,
            "down" => Self::UpAndDown,
            _ => Self::One,
        }
    }
}

impl FaultCapabilities {
    /// Returns the simulator's capabilities. Simulated kills already discard unsynced data, so `all` omits
    /// power loss.
    pub fn for_simulator() -> Self {
        Self { on_request: vec![FaultKind::PowerLoss], is_simulated: true, ..Self::default() }
    }

    /// Returns the capabilities that two targets have in common.
    pub(crate) fn common(mut self, other: &Self) -> Self {
        self.on_request.extend(&other.on_request);
        self.declared.retain(|kind| other.declared.contains(kind));
        self.custom.retain(|kind| other.custom.contains(kind));
        self.versions = self.versions.min(other.versions);
        self.default_variants.retain(|kind, variants| other.default_variants.get(kind) == Some(variants));
        self.damaged_nodes = self.damaged_nodes.min(other.damaged_nodes);
        self.is_external &= other.is_external;
        self.is_simulated |= other.is_simulated;
        self.is_unsupervised |= other.is_unsupervised;
        self.variants.intersect(&other.variants);
        self.swept.retain(|kind| other.swept.contains(kind));
        self.missing_kind_hint = self.missing_kind_hint.or(other.missing_kind_hint);
        self
    }
}
