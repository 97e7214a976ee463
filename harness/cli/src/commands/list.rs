//! `ordalia list`: lists targets, workloads, requests, faults, bugs, models, checkers or claims.

use std::collections::BTreeMap;
use std::io::Write;

use ordalia::Catalog;
use ordalia::Error;
use ordalia::catalog::ENSEMBLE;
use ordalia::requests::request_types;
use ordalia_checker::linearizable::MODELS;
use ordalia_nemesis::{FaultKind, Preset};
use ordalia_node::{BugInfo, InvariantInfo, ReconfigureRequest, TargetDeclaration};

use crate::args::{ClaimsArgs, ListArgs, ListCategory};
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Prints a list.
pub fn list(catalog: &Catalog, args: &ListArgs) -> Outcome {
    for name in &args.targets {
        catalog.startable(name).map(drop)?;
    }
    let rows = match args.what {
        ListCategory::Claims => return super::claims::list(catalog, args),
        _ if args.claims != ClaimsArgs::default() => {
            return Err(Error::usage("only `list claims` takes options"));
        }
        ListCategory::Bugs => bugs(catalog, args),
        _ if !args.targets.is_empty() => {
            return Err(Error::usage(
                "only bugs and claims can be listed by target; use `explain TARGET` to describe a target",
            ));
        }
        ListCategory::Targets => targets(catalog),
        ListCategory::Workloads => [grouped_workloads(catalog), workload_claims(catalog)].concat(),
        ListCategory::Requests => requests(catalog)?,
        ListCategory::Faults => faults(),
        ListCategory::Models => models(),
        ListCategory::Checkers => checkers(catalog),
    };
    write!(stdout(), "{}", table(rows.into_iter().map(|(name, about)| [name, about]), &[]))?;
    if args.what == ListCategory::Targets {
        note!("Run `{} explain TARGET` to see a target's options.", catalog.program());
    }
    Ok(None)
}

/// All that has a name: its kind, the name, and its description.
pub fn described(catalog: &Catalog) -> Vec<(&'static str, String, String)> {
    let bugs = catalog.infos().flat_map(|info| {
        info.bugs.iter().map(move |bug| (bug.name.to_owned(), format!("in {}, {}", info.name, bug.about)))
    });
    let lists = [
        ("Checker", checkers(catalog)),
        ("Model", models()),
        ("Workload", workloads(catalog)),
        ("Fault", faults()),
        ("Planted bug", bugs.collect()),
    ];
    lists
        .into_iter()
        .flat_map(|(kind, rows)| {
            rows.into_iter()
                .filter(|(_, about)| !about.is_empty())
                .map(move |(name, about)| (kind, name.trim().to_owned(), about))
        })
        .collect()
}

fn workloads(catalog: &Catalog) -> Vec<(String, String)> {
    rows(catalog.workloads().iter().map(|workload| (workload.name.as_str(), workload.about.as_str())))
}

/// The rows of `list workloads`. The workloads are grouped by the requests that a system must have, the simplest first.
fn grouped_workloads(catalog: &Catalog) -> Vec<(String, String)> {
    let mut listing = Vec::new();
    for (position, (heading, _)) in WORKLOAD_GROUPS.iter().enumerate() {
        let members =
            catalog.workloads().iter().filter(|workload| workload_group(&workload.requires) == position);
        let members: Vec<_> =
            members.map(|workload| (format!("  {}", workload.name), workload.about.clone())).collect();
        if !members.is_empty() {
            listing.push((format!("{heading}:"), String::new()));
            listing.extend(members);
        }
    }
    listing
}

/// The rows of `list workloads` with the values of `--claim`. Workloads with the same claims share their rows.
fn workload_claims(catalog: &Catalog) -> Vec<(String, String)> {
    let mut groups: Vec<(Vec<&str>, Vec<_>)> = Vec::new();
    for workload in catalog.workloads() {
        let mut claims = Vec::new();
        for claim in workload.example().claims() {
            let default = if claim.is_default { " [default]" } else { "" };
            claims.push((format!("  {}", claim.name), format!("{}{default}", claim.about)));
        }
        match groups.iter_mut().find(|(_, others)| *others == claims) {
            Some((names, _)) => names.push(workload.name.as_str()),
            None => groups.push((vec![workload.name.as_str()], claims)),
        }
    }

    let mut listing = Vec::new();
    for (names, claims) in groups.into_iter().filter(|(_, claims)| !claims.is_empty()) {
        listing.push(("Values of --claim, by workload:".to_owned(), names.join(", ")));
        listing.extend(claims);
    }
    listing
}

/// The headings of the groups of workloads, each with the requests that its workloads may need. The last group has all others.
const WORKLOAD_GROUPS: [(&str, &[&str]); 4] = [
    ("For any system that supports reads and writes", &["read", "write"]),
    ("For systems with compare-and-set or delete", &["read", "write", "cas", "delete"]),
    ("For systems with transactions", &["read", "write", "txn"]),
    ("For systems with other requests (see `list requests`)", &[]),
];

/// The position of the first group that has all of these requests.
fn workload_group(requires: &[String]) -> usize {
    let has_all =
        |(_, requests): &(&str, &[&str])| requires.iter().all(|request| requests.contains(&request.as_str()));
    WORKLOAD_GROUPS.iter().position(has_all).unwrap_or(WORKLOAD_GROUPS.len() - 1)
}

fn models() -> Vec<(String, String)> {
    rows(MODELS.iter().map(|model| (model.name, model.about)).chain(ordalia::check::TRANSACTION_MODELS))
}

fn rows<'a>(entries: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<(String, String)> {
    entries.map(|(name, about)| (name.to_owned(), about.to_owned())).collect()
}

/// First the checkers that `check` accepts, then those that judge only runs.
fn checkers(catalog: &Catalog) -> Vec<(String, String)> {
    let [linearizable, of_runs @ ..] = ordalia_checker::CHECKERS;
    let properties = catalog.checkers().map(|checker| (checker.name, checker.about));
    let of_runs = of_runs.into_iter().chain(ordalia_judge::JUDGEMENTS);
    let of_runs = of_runs.map(|(name, about)| (name.to_owned(), format!("live runs only: {about}")));
    rows(std::iter::once(linearizable).chain(properties))
        .into_iter()
        .chain(of_runs)
        .chain(invariants(catalog))
        .collect()
}

/// The invariants of all targets. Targets that share an algorithm share its invariants.
fn invariants(catalog: &Catalog) -> BTreeMap<String, String> {
    let invariants = catalog.targets().iter().flat_map(|target| (target.topology.invariants)());
    let row = |info: InvariantInfo| {
        (info.name.to_owned(), format!("node invariant, live runs only: {} ({})", info.about, info.source))
    };
    invariants.map(row).collect()
}

fn targets(catalog: &Catalog) -> Vec<(String, String)> {
    let mut rows = Vec::new();
    for info in catalog.infos() {
        let remark = if missing_programs(catalog, info).is_some() { " (not installed)" } else { "" };
        rows.push((info.name.clone(), format!("{}{remark}", info.about)));
    }
    rows
}

/// Why an installed system cannot be run on this machine.
fn missing_programs(catalog: &Catalog, target: &TargetDeclaration) -> Option<String> {
    Some(catalog.systems().iter().find(|system| system.info().name == target.name)?.missing()?.to_string())
}

/// Describes a target with its options, for `explain`.
pub fn describe_target(catalog: &Catalog, target: &TargetDeclaration) -> String {
    let mut text = format!("Target {}: {}", target.name, target.about);
    if let Some(why) = missing_programs(catalog, target) {
        text += &format!("\nIt is not installed: {why}");
    }
    for option in &target.options {
        let mut values = match option.values.as_slice() {
            [] if option.takes_number() => "NUMBER".to_owned(),
            [] => "TEXT".to_owned(),
            values => values.join("|"),
        };
        let mut about = format!("{} [default: {}]", option.about, option.default);
        for mixed in catalog.mixed_entries() {
            if mixed.target == target.name && option.name == ENSEMBLE {
                values += &format!("|{}", mixed.system);
                about += &format!("; with {} and `run`, {}", mixed.system, mixed.note);
            }
        }
        text += &format!("\n  --{} {values}\n      {about}", option.name);
    }
    text
}

fn requests(catalog: &Catalog) -> Result<Vec<(String, String)>, Error> {
    let types = request_types(catalog)?;
    let mut rows = Vec::new();
    for info in catalog.infos() {
        rows.push((info.name.clone(), info.about.clone()));
        for request in types.iter().filter(|request| request.target == info.name) {
            let made_by = match request.made_by.as_slice() {
                [] if request.name == ReconfigureRequest::TYPE => "the membership fault".to_owned(),
                [] => "not used by any workload".to_owned(),
                workloads => workloads.join(", "),
            };
            rows.push((format!("  {}", request.name), made_by));
        }
    }
    Ok(rows)
}

fn bugs(catalog: &Catalog, args: &ListArgs) -> Vec<(String, String)> {
    let infos = catalog.infos().filter(|info| args.includes(&info.name));
    let row = |target: &str, bug: &BugInfo| {
        let with: String = bug.with.iter().map(|(name, value)| format!("; needs --{name} {value}")).collect();
        (bug.name.to_owned(), format!("{target}: {}{with}", bug.about))
    };
    infos.flat_map(|info| info.bugs.iter().map(|bug| row(&info.name, bug))).collect()
}

/// The rows of `list faults`, in groups. A heading has no description, and each variant follows its kind.
fn faults() -> Vec<(String, String)> {
    let head = |text: &str| [(format!("{text}:"), String::new())];
    let group = |kind: FaultKind| match kind {
        _ if kind.is_of_links() || kind == FaultKind::ClientCut => "Network faults",
        _ => "Node faults",
    };
    let mut listing = Vec::new();
    for name in ["Node faults", "Network faults"] {
        listing.extend(head(name));
        for kind in FaultKind::ALL.iter().filter(|kind| group(**kind) == name) {
            listing.push((format!("  {kind}"), kind.about().to_owned()));
            listing.extend(
                kind.described_variants()
                    .map(|(name, about)| (format!("    {kind}:{name}"), about.to_owned())),
            );
        }
    }
    let sets = [
        (
            "all",
            "every fault kind that the target claims to tolerate; opt-in variants must be named explicitly",
        ),
        ("none", "no faults"),
        (
            "KIND:GROUP",
            "restricts a fault kind to a group of nodes, such as a role in a target file; optionally \
             followed by :one, :minority, :majority, :all or :leader",
        ),
    ];
    let sets = sets.into_iter().chain(Preset::ALL.map(|preset| (preset.name(), preset.about())));
    listing
        .into_iter()
        .chain(head("Sets and presets"))
        .chain(sets.map(|(name, about)| (format!("  {name}"), about.to_owned())))
        .collect()
}
