//! Determines which faults a target file supports.

use ordalia_history::FaultEffect;
use ordalia_nemesis::{CustomKind, FaultCapabilities, FaultKind, Injector, UpgradeSupport};
use ordalia_runner::target::Transport;

use crate::file::{RunningSpec, TargetFile};
use crate::template::{Values, render};

/// Returns the fault kinds that the file allows and that can be injected. `transport` is `None` if link faults are
/// unavailable.
pub(super) fn kinds(file: &TargetFile, transport: Option<Transport>) -> Vec<FaultKind> {
    let mut injectors = vec![Injector::Processes];
    if !file.client.stdio {
        injectors.push(Injector::Clients);
    }
    if file.listed_nodes().is_none() {
        injectors.extend([Injector::Supervisor, Injector::WallClock]);
    }
    injectors.extend(match transport {
        None => &[][..],
        Some(Transport::Lines | Transport::Datagrams) => &[Injector::MessageProxy],
        Some(Transport::Streams) => &[Injector::StreamProxy],
        Some(Transport::Packets) => &[Injector::PacketFilter, Injector::PacketQueue],
    });
    injectors.extend(file.membership.as_ref().map(|_| Injector::Administrator));
    if !file.faults.custom.is_empty() {
        injectors.push(Injector::Commands);
    }
    let is_allowed = |kind: &FaultKind| {
        let has_table = matches!(kind, FaultKind::Custom | FaultKind::Membership)
            || *kind == FaultKind::Upgrade && file.upgrade.is_some();
        // Upgrade faults include plain clean restarts, which any system that survives a kill must also survive.
        let is_implied = *kind == FaultKind::Upgrade && file.faults.allows(FaultKind::Kill);
        has_table || is_implied || file.faults.allows(*kind)
    };
    let has_commands =
        |kind: &FaultKind| file.running.as_ref().is_none_or(|running| has_commands(running, *kind));
    Injector::kinds(&injectors).into_iter().filter(is_allowed).filter(has_commands).collect()
}

/// Returns whether `[running]` defines the commands needed for all of a fault kind's effects.
fn has_commands(running: &RunningSpec, kind: FaultKind) -> bool {
    kind.effects().iter().all(|effect| match effect {
        FaultEffect::CutsClients | FaultEffect::Custom => true,
        FaultEffect::CutsLinks => running.cut.is_some(),
        FaultEffect::Pauses => false,
        _ => running.stop.is_some() && Injector::Processes.supports(kind),
    })
}

/// Returns the target's fault capabilities. `options` contains every option's value.
///
/// Some faults have no effect on some programs, such as disk faults on one that stores no data, and an ineffective
/// fault makes the verdict unknown. Such faults are therefore included in `all` and in the defaults only if the file
/// declares them.
pub(super) fn support(file: &TargetFile, options: &Values) -> FaultCapabilities {
    let has_program = |program: &String| !render(program, options).is_empty();
    let versions =
        match file.upgrade.as_ref().filter(|upgrade| upgrade.program.as_ref().is_none_or(has_program)) {
            Some(upgrade) if upgrade.downgrade => UpgradeSupport::UpAndDown,
            Some(_) => UpgradeSupport::Up,
            None => UpgradeSupport::One,
        };
    let is_listed = |kind| file.faults.lists(kind);
    let claims = [
        (FaultKind::PowerLoss, file.durable || is_listed(FaultKind::PowerLoss)),
        (FaultKind::Disk, file.disk.is_some() || is_listed(FaultKind::Disk)),
        (FaultKind::Clock, is_listed(FaultKind::Clock)),
        (FaultKind::Membership, file.membership.is_some()),
        (FaultKind::Upgrade, versions != UpgradeSupport::One),
        (FaultKind::Custom, !file.faults.custom.is_empty()),
    ];
    let with =
        |is_claimed| claims.iter().filter(|claim| claim.1 == is_claimed).map(|claim| claim.0).collect();
    let disk = ["slow", "restart", "full", "error"].into_iter().chain(file.disk.as_ref().map(|_| "flip"));
    let custom = file.faults.custom.iter();
    let mut declared: Vec<FaultKind> = with(true);
    declared.extend(file.faults.add.iter().filter(|kind| claims.iter().all(|claim| claim.0 != **kind)));
    FaultCapabilities {
        on_request: with(false),
        declared,
        listed: FaultKind::ALL.iter().copied().filter(|kind| is_listed(*kind)).collect(),
        versions,
        custom: custom
            .map(|(name, fault)| CustomKind {
                name: name.clone(),
                selection: fault.nodes,
                is_event: fault.stop.is_none() && !fault.exits,
            })
            .collect(),
        default_variants: [
            (FaultKind::Disk, disk.collect()),
            (FaultKind::Clock, vec!["drift", "back", "strobe"]),
        ]
        .into(),
        damaged_nodes: file.disk.as_ref().and_then(|disk| disk.damaged_nodes),
        is_external: true,
        is_unsupervised: file.listed_nodes().is_some(),
        ..FaultCapabilities::default()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{AllowedFaults, FaultSelection};
    use ordalia_node::SystemAssumptions;

    use super::*;
    use crate::file::Source;

    fn read(keys: &str) -> Result<TargetFile, String> {
        let text = format!("{keys}\n[node]\ncommand = 'serve {{listen}}'\n[client]\nprotocol = 'maelstrom'");
        Source::new("t.toml".to_owned(), text).read(&Values::new()).map_err(|error| error.to_string())
    }

    fn scope(keys: &str) -> AllowedFaults {
        let file = read(keys).unwrap();
        let kinds = kinds(&file, Some(Transport::Streams));
        AllowedFaults::new(&kinds, SystemAssumptions::ASYNCHRONOUS, true)
            .supporting(support(&file, &Values::new()))
    }

    const CUSTOM: &str = "faults.compact = { start = 'compact', proof.log = 'compacted' }";

    #[test]
    fn declared_faults_are_included_in_defaults_and_all() {
        let all = |keys| FaultSelection::parse_for("all", &scope(keys)).unwrap().to_string();
        assert_eq!(all(""), "kill,pause,partition,delay,bandwidth,crash,restart-all");
        assert_eq!(all("durable = true"), all("") + ",power-loss");
        for (keys, usual) in [
            ("", "kill,partition"),
            ("durable = true\ndisk = {}", "kill,partition,crash,disk,power-loss"),
            ("faults = ['clock', 'pause']", "clock"),
            ("faults.add = ['clock']", "kill,partition,clock"),
            ("faults.add = ['pause']", "kill,pause,partition"),
            ("faults = { kinds = ['kill'], add = ['disk'] }", "kill,disk"),
            ("upgrade.program = 'serve2'", "kill,partition,upgrade"),
            ("upgrade.program = ''", "kill,partition"),
            (
                "membership = { list = 'l', listed_as = '{id}', remove = 'r {peer_client}' }",
                "kill,partition,membership",
            ),
            (CUSTOM, "kill,partition,custom"),
            (&format!("faults.kinds = ['kill']\n{CUSTOM}"), "kill,custom"),
        ] {
            assert_eq!(FaultSelection::usual(&scope(keys)), usual, "{keys}");
        }
    }

    #[test]
    fn adding_fault_kind_does_not_exclude_others() {
        assert_eq!(scope("faults.add = ['clock']").possible, scope("").possible);
    }

    #[test]
    fn invalid_fault_tables_are_rejected() {
        for (keys, error) in [
            ("\nfaults.kill = { start = 'x', proof.log = 'y' }", "t.toml:2: \"kill\" is already in use"),
            ("[faults.x]\nstart = 'x'", "expected either a `proof`"),
            ("[faults.x]\nstart = 'x'\nprove = 'y'", "t.toml:3: unknown key \"prove\""),
            ("faults.x = { start = 'x', proof.log = 'y', nodes = 'leader' }", "requires a [leader] probe"),
            ("faults = ['kill']\n[faults.x]", "list to `kinds` in [faults]"),
            ("faults = ['kil']", "t.toml:1: unknown value \"kil\""),
            ("[faults]\nadd = ['clok']", "t.toml:2: unknown value \"clok\""),
            ("upgrade.downgrade = true", "either `program` or a complete `command`"),
        ] {
            let found = read(keys).unwrap_err();
            assert!(found.contains(error), "{found}");
        }
    }
}
