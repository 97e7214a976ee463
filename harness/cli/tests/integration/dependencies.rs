//! The dependency rules in `ARCHITECTURE.md`, and the consistency of the Clippy configurations that enforce other rules.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::support::{ROOT, stderr_of};

/// The crates in `harness/`. Each may depend only on those before it.
const LAYERS: [&str; 18] = [
    "history",
    "checker",
    "node",
    "generator",
    "nemesis",
    "store",
    "judge",
    "driver",
    "campaign",
    "sim",
    "host",
    "supervisor",
    "deterministic",
    "runner",
    "external",
    "report",
    "ordalia",
    "cli",
];

/// A dependency on another crate in this repository.
struct Dependency {
    /// The crate's directory, relative to the repository.
    directory: String,
    is_optional: bool,
}

/// Returns the dependencies of each crate in `harness/`, excluding dev-dependencies and the developer tools.
fn harness_dependencies() -> BTreeMap<String, Vec<Dependency>> {
    let args = ["metadata", "--no-deps", "--offline", "--format-version", "1"];
    let output = Command::new(env!("CARGO")).args(args).current_dir(ROOT).output().unwrap();
    assert!(output.status.success(), "{}", stderr_of(&output));
    let metadata: Value = serde_json::from_slice(&output.stdout).unwrap();
    let root = format!("{}/", metadata["workspace_root"].as_str().unwrap());
    let relative = |path: &Value| Some(path.as_str()?.strip_prefix(&root)?.to_owned());

    let mut crates = BTreeMap::new();
    for package in metadata["packages"].as_array().unwrap() {
        let manifest = relative(&package["manifest_path"]).unwrap();
        let ["harness", name, "Cargo.toml"] = Vec::from_iter(manifest.split('/'))[..] else { continue };
        let mut dependencies = Vec::new();
        for dependency in package["dependencies"].as_array().unwrap() {
            if dependency["kind"] != "dev"
                && let Some(directory) = relative(&dependency["path"])
            {
                dependencies.push(Dependency { directory, is_optional: dependency["optional"] == true });
            }
        }
        crates.insert(name.to_owned(), dependencies);
    }
    crates
}

fn is_allowed(name: &str, dependency: &Dependency) -> bool {
    let layer =
        |name| LAYERS.iter().position(|layer| *layer == name).expect("every harness crate is in LAYERS");
    match (name, dependency.directory.as_str()) {
        ("history" | "node" | "supervisor", _) => false,
        ("checker", directory) => directory == "harness/history",
        ("external" | "ordalia" | "cli", "workloads/vocabulary") | ("ordalia" | "cli", "workloads") => true,
        // The library must build without the targets, which only the binary's catalog uses.
        ("cli", directory) if directory.starts_with("targets/") => dependency.is_optional,
        (_, directory) => directory.strip_prefix("harness/").is_some_and(|other| layer(other) < layer(name)),
    }
}

#[test]
fn harness_crates_depend_only_on_lower_layers() {
    let crates = harness_dependencies();
    assert_eq!(crates.len(), LAYERS.len(), "{:?}", crates.keys());
    assert!(crates["cli"].iter().any(|dependency| dependency.directory == "harness/ordalia"));
    for (name, dependencies) in &crates {
        for dependency in dependencies {
            assert!(is_allowed(name, dependency), "{name} must not depend on {}", dependency.directory);
        }
    }
}

#[test]
fn the_stricter_clippy_configuration_includes_the_default_one() {
    let read = |path| fs::read_to_string(Path::new(ROOT).join(path)).unwrap();
    let stricter = read("harness/store/.clippy.toml");
    for line in read(".clippy.toml").lines().filter(|line| !line.starts_with('#')) {
        assert!(stricter.lines().any(|other| other == line), "harness/store/.clippy.toml lacks {line}");
    }
}
