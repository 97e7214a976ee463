//! Which fault kinds a target supports, and which of them it claims to tolerate.

use ordalia_node::{CrashLimit, NodeGroup, SystemAssumptions};
use thiserror::Error;

use crate::fault::definition::Trait;
use crate::schedule::check::check_damage;
use crate::{
    Fault, FaultCapabilities, FaultKind, Pause, Role, Schedule, TimedFault, Upgrade, UpgradeSupport, Version,
};

/// The fault kinds that a target supports. Each list is in [`FaultKind::ALL`] order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedFaults {
    /// All supported kinds.
    pub possible: Vec<FaultKind>,
    /// The kinds that may be used: those that the target claims to tolerate, or all supported kinds when testing
    /// [beyond its assumptions](Self::beyond).
    pub claimed: Vec<FaultKind>,
    assumes: SystemAssumptions,
    /// The limit on concurrent crashes, if any.
    pub(crate) crash_limit: Option<CrashLimit>,
    /// Whether faults may violate the assumptions.
    is_beyond: bool,
    /// Whether the target's nodes exchange messages.
    has_links: bool,
    pub(crate) groups: Vec<NodeGroup>,
    pub(crate) capabilities: FaultCapabilities,
}

/// Why a fault cannot be used with a target.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum UnsupportedFaultError {
    /// The target does not support this fault kind.
    #[error("{kind} faults are not supported by this target{hint}")]
    Impossible {
        /// The requested fault kind.
        kind: FaultKind,
        /// The reason or a suggested alternative, appended to the message. May be empty.
        hint: &'static str,
    },
    /// The fault targets or awaits a leader, but the target has none.
    #[error("this fault requires a leader, but the target does not elect one")]
    NoLeader,
    /// The fault cannot target this group.
    #[error("{fault}: {why}")]
    Group {
        /// The fault in `--faults` syntax, or the group's name.
        fault: String,
        /// Why the group cannot be targeted.
        why: &'static str,
    },
    /// The crash uses settings that apply only to external programs.
    #[error(
        "`point` and `loses` require a target file; built-in nodes crash after a given number of effects"
    )]
    NoCrashPoints,
    /// The fault modifies files, which simulated disks do not have.
    #[error("this fault modifies files, which simulated disks do not have; use ordalia run")]
    NoFiles,
    /// The fault stalls threads, but the target has no processes whose system calls Ordalia can intercept.
    #[error(
        "pause:thread intercepts system calls, so it requires processes that Ordalia starts itself; it does not \
         work in the simulator or with containers"
    )]
    NoSupervisor,
    /// The fault tests durability, which the target does not claim.
    #[error(
        "transient disk errors test durability, which this target does not claim; set `durable = true` in its \
         target file, or pass --beyond-assumptions"
    )]
    NotDurable,
    /// The target supports the fault kind, but not this variant. The string describes the missing capability.
    #[error("this target's simulator cannot {0}")]
    UnsupportedVariant(&'static str),
    /// The fault changes a node's version, but the target has only one version.
    #[error(
        "upgrades require a second version: add [upgrade] to the target file, or pass --executable \
         when running a built-in target as real processes; upgrade:restart works with a single version"
    )]
    OneVersion,
    /// The fault downgrades nodes, which the target does not claim to allow.
    #[error("a downgrade requires `downgrade = true` in [upgrade]")]
    NoDowngrade,
    /// The target does not define a custom fault of this name.
    #[error("this target has no [faults.{0}] table")]
    NoSuchCustom(String),
    /// The fault would corrupt data on too many nodes. The string includes the counts.
    #[error("{0}")]
    Damage(String),
    /// The fault affects more nodes than the target tolerates.
    #[error(
        "this fault may affect more nodes than the target tolerates ({assumes}); --beyond-assumptions \
         injects it anyway"
    )]
    TooMany {
        /// A description of the target's assumptions.
        assumes: String,
    },
    /// The fault kind violates the target's assumptions.
    #[error(
        "{kind} faults violate the assumptions of this target ({assumes}); --beyond-assumptions injects them anyway, but findings are to be expected"
    )]
    Beyond {
        /// The requested fault kind.
        kind: FaultKind,
        /// A description of the target's assumptions.
        assumes: String,
    },
}

impl AllowedFaults {
    /// Determines the allowed faults from a target's supported kinds and assumptions.
    pub fn new(kinds: &[FaultKind], assumes: SystemAssumptions, has_links: bool) -> Self {
        let possible = FaultKind::ALL.iter().filter(|kind| kinds.contains(kind));
        let possible: Vec<FaultKind> = possible
            .filter(|kind| has_links || !kind.is_of_links() && **kind != FaultKind::Byzantine)
            .copied()
            .collect();
        let claimed = possible.iter().copied().filter(|kind| kind.is_within(&assumes)).collect();
        Self {
            possible,
            claimed,
            assumes,
            crash_limit: assumes.crash_limit(),
            is_beyond: false,
            has_links,
            groups: NodeGroup::all_electing(1),
            capabilities: FaultCapabilities::default(),
        }
    }

    /// Allows every fault kind.
    pub fn everything() -> Self {
        let capabilities =
            FaultCapabilities { versions: UpgradeSupport::UpAndDown, ..FaultCapabilities::default() };
        Self::new(FaultKind::ALL, SystemAssumptions::ASYNCHRONOUS, true).beyond(true).supporting(capabilities)
    }

    /// If `beyond` is true, allows all supported kinds, even those that violate the target's assumptions.
    #[must_use]
    pub fn beyond(mut self, beyond: bool) -> Self {
        if beyond {
            self.claimed.clone_from(&self.possible);
            self.crash_limit = None;
            self.is_beyond = true;
        }
        self
    }

    /// Sets the node groups. The default is a single group with a leader.
    #[must_use]
    pub fn with_groups(self, groups: Vec<NodeGroup>) -> Self {
        Self { groups, ..self }
    }

    /// Sets the details of the target's fault support.
    #[must_use]
    pub fn supporting(self, capabilities: FaultCapabilities) -> Self {
        Self { capabilities, ..self }
    }

    /// Returns the faults that all of these targets allow.
    pub fn common(targets: &[&Self]) -> Self {
        let mut common = Self::everything();
        for allowed in targets {
            common.possible.retain(|kind| allowed.possible.contains(kind));
            common.claimed.retain(|kind| allowed.claimed.contains(kind));
            common.crash_limit = common.crash_limit.into_iter().chain(allowed.crash_limit).min();
        }
        if let Some(first) =
            targets.first().filter(|first| targets.iter().all(|allowed| allowed.groups == first.groups))
        {
            common.groups.clone_from(&first.groups);
        }
        let supports = targets.iter().map(|allowed| allowed.capabilities.clone());
        common.supporting(supports.reduce(|left, right| left.common(&right)).unwrap_or_default())
    }

    /// Returns the default number of Byzantine nodes: as many as the target tolerates, or one more when
    /// testing beyond its assumptions.
    pub fn byzantine_nodes(&self, nodes: u16) -> u16 {
        self.assumes.byzantine_nodes.count(nodes) + u16::from(self.is_beyond)
    }

    /// Returns true if the target tolerates any Byzantine nodes.
    pub fn tolerates_byzantine(&self) -> bool {
        FaultKind::Byzantine.is_within(&self.assumes)
    }

    /// Returns true if `--faults all` includes this kind. It excludes client cuts, which the simulator does not
    /// support, so that a real run's schedule can also be simulated.
    pub(crate) fn is_in_all(&self, kind: FaultKind) -> bool {
        kind != FaultKind::ClientCut
            && !self.capabilities.on_request.contains(&kind)
            && (!kind.has(Trait::Declared) || self.capabilities.declared.contains(&kind))
            && (kind != FaultKind::Byzantine || self.tolerates_byzantine())
    }

    /// Returns true if sweeps (simulations of many seeds) of this target use this kind by default.
    pub fn sweeps(&self, kind: FaultKind) -> bool {
        kind.is_swept() || self.capabilities.swept.contains(&kind)
    }

    /// Trims a generated schedule so that it stays within the limit on concurrent crashes and uses only
    /// supported variants.
    pub fn fit(&self, mut schedule: Schedule) -> Schedule {
        for timed in &mut schedule.faults {
            self.capabilities.variants.fit(&mut timed.fault);
        }
        match self.crash_limit {
            Some(limit) => schedule.limited(limit),
            None => schedule,
        }
    }

    /// Checks whether a recorded schedule may be used.
    ///
    /// # Errors
    /// Returns the first disallowed fault and the reason.
    pub fn check_schedule<'a>(
        &self,
        schedule: &'a Schedule,
    ) -> Result<(), (&'a TimedFault, UnsupportedFaultError)> {
        for timed in &schedule.faults {
            self.check_fault(timed).map_err(|why| (timed, why))?;
        }
        let damaged = check_damage(schedule, self.capabilities.damaged_nodes);
        damaged.map_err(|(timed, why)| (timed, UnsupportedFaultError::Damage(why.to_string())))?;
        if !self.is_beyond
            && let Some(timed) = schedule.exceeds(&self.assumes)
        {
            return Err((timed, self.too_many()));
        }
        Ok(())
    }

    /// Checks whether a variant may be requested by name.
    pub(crate) fn check_variant(&self, kind: FaultKind, variant: &str) -> Result<(), UnsupportedFaultError> {
        let known = kind.info().variants.iter().find(|known| known.name == variant);
        if self.capabilities.is_simulated && known.is_some_and(|known| known.needs_files) {
            return Err(UnsupportedFaultError::NoFiles);
        }
        if known.is_some_and(|known| known.needs_durability) {
            self.check_durability()?;
        }
        if kind == FaultKind::Pause && variant == Pause::THREAD {
            self.check_supervisor()?;
        }
        self.capabilities.variants.check_name(kind, variant)?;
        if kind == FaultKind::Upgrade {
            self.check_versions(UpgradeSupport::from_variant(variant))?;
        }
        let hits_several = kind == FaultKind::PowerLoss && !["one", "leader"].contains(&variant);
        let is_over = self.crash_limit.is_some()
            && kind.crashes()
            && (hits_several || ["all", "majority"].contains(&variant));
        if is_over { Err(self.too_many()) } else { Ok(()) }
    }

    /// Checks that the target claims durability. A target file must claim it explicitly. Built-in targets always pass,
    /// because they support disk faults only if they are durable.
    fn check_durability(&self) -> Result<(), UnsupportedFaultError> {
        let is_claimed = self.capabilities.declared.iter().any(|kind| kind.is_of_disks());
        if is_claimed || self.is_beyond || !self.capabilities.is_external {
            return Ok(());
        }
        Err(UnsupportedFaultError::NotDurable)
    }

    fn check_supervisor(&self) -> Result<(), UnsupportedFaultError> {
        if self.capabilities.is_simulated || self.capabilities.is_unsupervised {
            return Err(UnsupportedFaultError::NoSupervisor);
        }
        Ok(())
    }

    pub(crate) fn check_versions(&self, needed: UpgradeSupport) -> Result<(), UnsupportedFaultError> {
        match self.capabilities.versions {
            versions if versions >= needed => Ok(()),
            UpgradeSupport::One => Err(UnsupportedFaultError::OneVersion),
            _ => Err(UnsupportedFaultError::NoDowngrade),
        }
    }

    fn too_many(&self) -> UnsupportedFaultError {
        UnsupportedFaultError::TooMany { assumes: self.assumes.to_string() }
    }

    /// Checks whether a fault from a recorded schedule may be used.
    ///
    /// # Errors
    /// Fails like [`AllowedFaults::check`], or if the fault needs a leader and there is none.
    pub fn check_fault(&self, timed: &TimedFault) -> Result<(), UnsupportedFaultError> {
        let awaits_leader = timed.triggers().any(|trigger| trigger == TimedFault::NEW_LEADER);
        let needs_leader = awaits_leader || timed.fault.role() == Some(Role::Leader);
        if needs_leader && !self.groups.iter().any(|group| group.elects) {
            return Err(UnsupportedFaultError::NoLeader);
        }
        // For a fault that does not target a leader, the group name is only a label and needs no check.
        if timed.fault.role() == Some(Role::Leader)
            && let Some(name) = &timed.group
            && !self.groups.iter().any(|group| group.name == *name && group.has_own_leader())
        {
            return Err(UnsupportedFaultError::Group {
                fault: name.clone(),
                why: "the target has no group of that name with its own leader",
            });
        }
        self.check(timed.fault.kind())?;
        self.capabilities.variants.check(&timed.fault)?;
        match &timed.fault {
            Fault::Crash(crash)
                if !self.capabilities.is_external && (crash.point.is_some() || crash.loses.is_some()) =>
            {
                Err(UnsupportedFaultError::NoCrashPoints)
            }
            Fault::Crash(crash) if crash.loses.is_some() => self.check(FaultKind::PowerLoss),
            Fault::Disk(disk) if self.capabilities.is_simulated && disk.fault.needs_files() => {
                Err(UnsupportedFaultError::NoFiles)
            }
            Fault::Disk(disk) if disk.fault.is_transient() => self.check_durability(),
            Fault::Pause(pause) if pause.stall_ms.is_some() => self.check_supervisor(),
            Fault::Upgrade(Upgrade { to: Some(Version::New), .. }) => self.check_versions(UpgradeSupport::Up),
            Fault::Upgrade(Upgrade { to: Some(Version::Old), .. }) => {
                self.check_versions(UpgradeSupport::UpAndDown)
            }
            Fault::Custom(custom)
                if self.capabilities.custom.iter().all(|known| known.name != custom.name) =>
            {
                Err(UnsupportedFaultError::NoSuchCustom(custom.name.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Checks whether a kind may be used.
    ///
    /// # Errors
    /// Fails if the target does not support the kind, or assumes that such faults do not happen.
    pub fn check(&self, kind: FaultKind) -> Result<(), UnsupportedFaultError> {
        if self.claimed.contains(&kind) {
            return Ok(());
        }
        if self.possible.contains(&kind) {
            return Err(UnsupportedFaultError::Beyond { kind, assumes: self.assumes.to_string() });
        }
        let is_built_in = !self.capabilities.is_external && self.possible.contains(&FaultKind::Crash);
        let hint = match kind {
            _ if kind.is_of_disks() && is_built_in => ", because its nodes store nothing",
            _ if kind.is_of_links() && !self.has_links => ", because its nodes exchange no messages",
            FaultKind::Loss | FaultKind::Duplicate | FaultKind::Reorder | FaultKind::Replay
                if !is_built_in && self.possible.contains(&FaultKind::Partition) =>
            {
                " over TCP proxies; try --network userns"
            }
            FaultKind::Crash => {
                ", because crash points only work with processes that Ordalia starts locally, and only \
                 if `faults` does not exclude them; use kill instead"
            }
            FaultKind::Membership if is_built_in => ", because its membership is fixed",
            FaultKind::Membership => ", unless its target file has a [membership] table",
            FaultKind::Custom => ", because they can only be defined in a target file, under [faults.NAME]",
            FaultKind::ClientCut if self.capabilities.is_simulated => " in the simulator; use ordalia run",
            _ => "",
        };
        Err(UnsupportedFaultError::Impossible {
            kind,
            hint: self.capabilities.missing_kind_hint.unwrap_or(hint),
        })
    }
}

impl Schedule {
    /// Returns the distinct fault kinds in this schedule that violate these assumptions.
    pub fn beyond(&self, assumptions: &SystemAssumptions) -> Vec<FaultKind> {
        let is_there = |kind: &&FaultKind| self.faults.iter().any(|timed| timed.fault.kind() == **kind);
        let over = self.exceeds(assumptions).map(|timed| timed.fault.kind());
        let is_beyond = |kind: &FaultKind| !kind.is_within(assumptions) || over == Some(*kind);
        FaultKind::ALL.iter().filter(is_there).copied().filter(is_beyond).collect()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_node::{CrashModel, LinkModel, NodeId, TimingModel};

    use super::*;
    use crate::{FaultSelection, FaultSelectionError, Kill, Targets};

    fn real() -> AllowedFaults {
        AllowedFaults::new(FaultKind::ALL, SystemAssumptions::ASYNCHRONOUS, true)
    }

    fn rejection(names: &str, allowed: &AllowedFaults) -> String {
        FaultSelection::parse_for(names, allowed).unwrap_err().to_string()
    }

    #[test]
    fn all_selects_only_supported_kinds() {
        let all = |allowed: &AllowedFaults| FaultSelection::parse_for("all", allowed).unwrap().kinds;
        let left_out =
            |allowed| Vec::from_iter(FaultKind::ALL.iter().filter(|kind| !all(allowed).contains_key(kind)));
        let simulated = real().supporting(FaultCapabilities::for_simulator());
        let real = real();
        use FaultKind::{Byzantine, ClientCut, Custom, Membership, PowerLoss, Upgrade};
        assert_eq!(left_out(&real), [&Byzantine, &ClientCut, &Membership, &Upgrade, &Custom]);
        assert_eq!(
            left_out(&simulated),
            [&Byzantine, &ClientCut, &PowerLoss, &Membership, &Upgrade, &Custom]
        );
        assert_eq!(
            FaultSelection::parse_for("all,disk:wipe", &simulated),
            Err(FaultSelectionError::Scope(UnsupportedFaultError::NoFiles))
        );
        let kills = AllowedFaults::new(&[FaultKind::Kill], SystemAssumptions::ASYNCHRONOUS, true);
        assert_eq!(rejection("loss", &kills), "loss faults are not supported by this target");
        assert!(rejection("churn", &kills).starts_with("partition faults are not supported"));
    }

    const TRANSIENT: [&str; 4] =
        ["disk:failed-write", "disk:failed-sync", "disk:brief-full", "disk:short-write"];

    fn external(declared: &[FaultKind]) -> AllowedFaults {
        let declared = declared.to_vec();
        real().supporting(FaultCapabilities { declared, is_external: true, ..FaultCapabilities::default() })
    }

    #[test]
    fn transient_disk_errors_require_files_and_durability() {
        let durable = external(&[FaultKind::PowerLoss]);
        let simulated = real().supporting(FaultCapabilities::for_simulator());
        for name in TRANSIENT {
            let schedule = crate::generate(1, 1, 10_000, &FaultSelection::parse_for(name, &durable).unwrap());
            assert_eq!(durable.check_schedule(&schedule), Ok(()));
            for (allowed, why) in [
                (&external(&[]), UnsupportedFaultError::NotDurable),
                (&simulated, UnsupportedFaultError::NoFiles),
            ] {
                assert_eq!(allowed.check_schedule(&schedule).unwrap_err().1, why);
                assert_eq!(FaultSelection::parse_for(name, allowed), Err(why.into()));
            }
        }
    }

    #[test]
    fn transient_disk_errors_are_generated_only_on_request() {
        let is_transient =
            |timed: &TimedFault| matches!(&timed.fault, Fault::Disk(disk) if disk.fault.is_transient());
        for selection in [FaultSelection::parse("disk").unwrap(), FaultSelection::new([FaultKind::Disk])] {
            assert!(!crate::generate(1, 3, 300_000, &selection).faults.iter().any(is_transient));
        }
    }

    #[test]
    fn thread_stalls_need_a_supervisor() {
        let schedule =
            crate::generate(1, 1, 10_000, &FaultSelection::parse_for("pause:thread", &real()).unwrap());
        assert_eq!(real().check_schedule(&schedule), Ok(()));
        let containers = FaultCapabilities { is_unsupervised: true, ..FaultCapabilities::default() };
        for allowed in [containers, FaultCapabilities::for_simulator()]
            .map(|capabilities| real().supporting(capabilities))
        {
            assert_eq!(allowed.check_schedule(&schedule).unwrap_err().1, UnsupportedFaultError::NoSupervisor);
            assert_eq!(
                FaultSelection::parse_for("pause:thread", &allowed),
                Err(UnsupportedFaultError::NoSupervisor.into())
            );
        }
    }

    #[test]
    fn pause_is_an_outage_but_thread_stall_is_not() {
        for (selection, outage) in [
            (FaultSelection::parse("pause").unwrap(), Some(crate::Outage::Silence)),
            (FaultSelection::new([FaultKind::Pause]), Some(crate::Outage::Silence)),
            (FaultSelection::parse("pause:thread").unwrap(), None),
        ] {
            assert!(
                crate::generate(1, 3, 100_000, &selection)
                    .faults
                    .iter()
                    .all(|timed| timed.outage() == outage)
            );
        }
    }

    #[test]
    fn damaged_nodes_setting_allows_repeated_damage_to_the_same_nodes() {
        for (nodes, damaged_nodes) in [(1, 1), (5, 3)] {
            let default_variants = [(FaultKind::Disk, vec!["flip", "truncate"])].into();
            let allowed = real().supporting(FaultCapabilities {
                default_variants,
                damaged_nodes: Some(damaged_nodes),
                ..FaultCapabilities::default()
            });
            let schedule =
                crate::generate(1, nodes, 60_000, &FaultSelection::parse_for("disk", &allowed).unwrap());
            assert!(
                schedule.faults.len() > 20 && schedule.faults.iter().all(|timed| timed.fault.is_lasting())
            );
            assert_eq!(allowed.check_schedule(&schedule), Ok(()));
            let (_, why) = real().check_schedule(&schedule).unwrap_err();
            assert!(why.to_string().contains(&format!("up to {damaged_nodes} of {nodes} nodes")), "{why}");
        }
    }

    #[test]
    fn only_a_minority_is_damaged_by_default() {
        let selection = FaultSelection::parse("disk:flip,disk:wipe,disk:truncate").unwrap();
        assert_eq!(crate::generate(1, 5, 60_000, &selection).faults.len(), 2);
    }

    #[test]
    fn unreplicated_database_node_is_never_damaged() {
        let (database, clients) = NodeId::all(3).into_iter().partition(|node| node.number() == 1);
        let groups = vec![NodeGroup::new("db", database), NodeGroup::new("app", clients)];
        let cluster = crate::ClusterUnderTest { groups, ..crate::ClusterUnderTest::new(3) };
        let selection = FaultSelection::parse("kill,disk:wipe").unwrap();
        let schedule = crate::generate_for(1, &cluster, 60_000, &selection);
        assert!(!schedule.faults.iter().any(|timed| timed.fault.is_lasting()));
    }

    #[test]
    fn versions_change_only_as_the_target_allows() {
        let with =
            |versions| real().supporting(FaultCapabilities { versions, ..FaultCapabilities::default() });
        let generated =
            |names, versions| FaultSelection::parse_for(names, &with(versions)).map(|it| it.to_string());
        assert_eq!(generated("upgrade", UpgradeSupport::One), Err(UnsupportedFaultError::OneVersion.into()));
        assert_eq!(generated("upgrade:restart", UpgradeSupport::One).unwrap(), "upgrade:restart");
        assert_eq!(generated("upgrade", UpgradeSupport::Up).unwrap(), "upgrade:up");
        assert_eq!(
            generated("upgrade:down", UpgradeSupport::Up),
            Err(UnsupportedFaultError::NoDowngrade.into())
        );
        let both_ways = crate::generate(1, 3, 30_000, &FaultSelection::parse("upgrade").unwrap());
        assert_eq!(
            with(UpgradeSupport::Up).check_schedule(&both_ways).unwrap_err().1,
            UnsupportedFaultError::NoDowngrade
        );
        assert_eq!(with(UpgradeSupport::UpAndDown).check_schedule(&both_ways), Ok(()));
    }

    #[test]
    fn custom_faults_are_selected_by_name_and_alternate() {
        let kind = |name: &str| crate::CustomKind {
            name: name.to_owned(),
            selection: crate::NodeSelection::One,
            is_event: true,
        };
        let custom = vec![kind("compact"), kind("failover")];
        let declared = vec![FaultKind::Custom];
        let allowed =
            real().supporting(FaultCapabilities { custom, declared, ..FaultCapabilities::default() });
        let selection = |names| FaultSelection::parse_for(names, &allowed).unwrap();
        assert_eq!(selection("failover,kill").to_string(), "kill,failover");
        assert_eq!(FaultSelection::usual(&allowed), "kill,partition,custom");
        let schedule = crate::generate(1, 3, 30_000, &selection("custom"));
        let names = Vec::from_iter(schedule.faults.iter().take(3).map(|timed| timed.fault.name()));
        assert_eq!(names, ["compact", "failover", "compact"]);
        assert_eq!(allowed.check_schedule(&schedule), Ok(()));
        assert_eq!(
            real().check_schedule(&schedule).unwrap_err().1,
            UnsupportedFaultError::NoSuchCustom("compact".into())
        );
        assert!(rejection("compacts", &allowed).ends_with("compact, failover"));
    }

    #[test]
    fn leader_faults_require_a_leader() {
        let one = Kill { targets: Targets::Nodes(NodeId::all(1)) };
        let leader = TimedFault::new(0, 9, Kill { targets: Targets::Role(Role::Leader) });
        let leaderless = real().with_groups(NodeGroup::all_leaderless(3));
        assert_eq!(leaderless.check_fault(&TimedFault::new(0, 9, one.clone())), Ok(()));
        for fault in [leader, TimedFault::new(0, 9, one).on(TimedFault::NEW_LEADER, 0)] {
            assert_eq!(real().check_fault(&fault), Ok(()));
            assert_eq!(leaderless.check_fault(&fault), Err(UnsupportedFaultError::NoLeader));
        }
    }

    #[test]
    fn the_default_faults_do_not_violate_assumptions() {
        let usual =
            |kinds| FaultSelection::usual(&AllowedFaults::new(kinds, SystemAssumptions::ASYNCHRONOUS, true));
        assert_eq!(usual(FaultKind::ALL), "kill,partition");
        assert_eq!(usual(&[FaultKind::Pause, FaultKind::Kill]), "kill");
        assert_eq!(usual(&[FaultKind::Loss]), "none");
        let silent = AllowedFaults::new(FaultKind::ALL, SystemAssumptions::ASYNCHRONOUS, false);
        assert_eq!(FaultSelection::usual(&silent), "kill");
        assert!(rejection("loss", &silent).ends_with("because its nodes exchange no messages"));
    }

    #[test]
    fn faults_beyond_the_assumptions_are_used_only_on_request() {
        let synchronous = SystemAssumptions {
            crashes: CrashModel::Stop,
            links: LinkModel::Reliable,
            delays: TimingModel::Bounded,
            ..SystemAssumptions::ASYNCHRONOUS
        };
        let allowed = AllowedFaults::new(FaultKind::ALL, synchronous, true);
        assert_eq!(allowed.claimed, [FaultKind::Reorder, FaultKind::Clock, FaultKind::Custom]);
        let why = rejection("partition", &allowed);
        assert!(
            why.contains("partition faults violate the assumptions of this target (crashes without restarts")
        );
        assert!(why.contains("--beyond-assumptions"));
        let beyond = allowed.beyond(true);
        assert!(FaultSelection::parse_for("partition,kill", &beyond).is_ok());
        let schedule = crate::generate(1, 5, 60_000, &FaultSelection::parse("kill,reorder").unwrap());
        assert_eq!(schedule.beyond(&synchronous), [FaultKind::Kill]);
        assert!(schedule.beyond(&SystemAssumptions::ASYNCHRONOUS).is_empty());
    }
}
