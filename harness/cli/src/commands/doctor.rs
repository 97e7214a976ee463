//! `ordalia doctor`: which faults this machine can inject, and which systems it has.

use std::io::Write;

use ordalia::Catalog;
use ordalia::run::runtime;
use ordalia_nemesis::{FaultKind, Injector};
use ordalia_runner::doctor;

use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::stdout;

/// Tries each mechanism, and prints what happened.
pub fn doctor(catalog: &Catalog) -> Outcome {
    // Before any thread starts. Its error is reported below.
    let _ = doctor::acquire();
    let names = |is_wanted: &dyn Fn(FaultKind) -> bool| {
        FaultKind::ALL
            .iter()
            .filter(|kind| is_wanted(**kind))
            .map(|kind| kind.name())
            .collect::<Vec<_>>()
            .join(", ")
    };
    let of = |injector: Injector| names(&|kind| injector.supports(kind));
    let directory = tempfile::tempdir()?;
    let tried = [
        ("processes", of(Injector::Processes), runtime()?.block_on(doctor::processes())),
        ("files", names(&FaultKind::is_of_disks), doctor::files(directory.path())),
        ("clocks", of(Injector::WallClock), doctor::clock(directory.path())),
        (
            "commands",
            names(&|kind| Injector::Administrator.supports(kind) || Injector::Commands.supports(kind)),
            runtime()?.block_on(doctor::commands()),
        ),
        (
            "--network proxy",
            format!("{} (for target files: {})", of(Injector::MessageProxy), of(Injector::StreamProxy)),
            runtime()?.block_on(doctor::proxies()),
        ),
        ("--network userns", of(Injector::PacketFilter), runtime()?.block_on(doctor::namespaces())),
        ("userns packet queue", of(Injector::PacketQueue), runtime()?.block_on(doctor::packet_queue())),
        (
            "--compress-time",
            "all faults for local nodes".to_owned(),
            ordalia::compression::probe().map_err(|failure| failure.to_string().into()),
        ),
        (
            "--engine deterministic",
            "all faults for local nodes".to_owned(),
            ordalia::deterministic::probe().map_err(|failure| failure.to_string().into()),
        ),
    ];
    let row =
        |is_there, name: &str, text| [if is_there { "yes" } else { "NO" }.to_owned(), name.to_owned(), text];
    let mechanisms = tried.into_iter().map(|(name, faults, found)| {
        row(found.is_ok(), name, format!("{faults}: {}", found.unwrap_or_else(|why| why.to_string())))
    });
    let systems = catalog.systems().iter().map(|system| {
        let missing = system.missing();
        row(missing.is_none(), &system.info().name, missing.unwrap_or_else(|| "ready to run".to_owned()))
    });
    write!(stdout(), "{}", table(mechanisms.chain(systems), &[]))?;
    Ok(None)
}
