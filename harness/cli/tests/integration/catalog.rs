//! The built-in catalog.

use std::collections::BTreeSet;

use ordalia_cli::catalog::{SYSTEMS, catalog};

#[test]
fn each_program_that_a_built_in_file_names_is_built_in_too() {
    for file in SYSTEMS {
        let named = file.text.split_whitespace().filter_map(|word| word.strip_prefix("{directory}/"));
        let included = file.beside.iter().map(|(path, _)| *path);
        assert_eq!(BTreeSet::from_iter(named), BTreeSet::from_iter(included), "{}", file.name);
    }
}

#[test]
fn the_default_workload_of_a_file_follows_from_its_operations() {
    let catalog = catalog();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("own.toml");
    let mut defaults = Vec::new();
    for workload in catalog.workloads().iter().filter(|workload| !workload.requires.is_empty()) {
        let client =
            format!("{{ protocol = 'exec', command = 'true', operations = {:?} }}", workload.requires);
        std::fs::write(&path, format!("node.command = 'true'\nclient = {client}")).unwrap();
        let system = ordalia_external::load(&path).unwrap();
        let Some(default) = system.defaults().workload.clone() else { continue };
        let needed = catalog.find_workload(&default).unwrap().requires.clone();
        assert!(
            needed.iter().all(|request| workload.requires.contains(request)),
            "{default} for {}",
            workload.name
        );
        defaults.push(default);
    }
    for expected in ["queue", "counter", "election", "register", "list-append", "lease", "kafka"] {
        assert!(defaults.iter().any(|default| default == expected), "{expected}");
    }
}
