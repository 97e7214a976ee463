//! `ordalia target new`: writes the description of a system, for the user to edit.

use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::Path;

use anyhow::Context;
use ordalia::Catalog;
use ordalia::Failure;
use ordalia_store::plan::TestPlan;

use crate::exit::Outcome;
use crate::streams::stdout;

/// Adds a description to a Compose file, and shows it.
pub fn section(catalog: &Catalog, file: &Path) -> Outcome {
    let program = catalog.program();
    let path = file.display().to_string();
    if !TestPlan::is_compose_file(&path) {
        return Err(Failure::usage(format!("--from: expected a file such as compose.yaml, found {path}")));
    }
    let starter = (catalog.files()?.add_section)(file).map_err(Failure::usage)?;
    let next = format!("{program} target check {path}\n  {program} run {path}");
    let advice = if starter.has_protocol {
        "It is a guess from the images and ports, so read it"
    } else {
        "The protocol of these services is not known, so replace `unknown` first"
    };
    writeln!(stdout(), "{}\nadded this to {path}. {advice}. Then:\n  {next}", starter.text)?;
    Ok(None)
}

/// Writes `NAME.toml`, unless it exists.
pub fn target(catalog: &Catalog, name: &str) -> Outcome {
    let template = catalog.files()?.template;
    let program = catalog.program();
    let name = name.strip_suffix(".toml").unwrap_or(name);
    if name.is_empty() || name.ends_with('/') {
        return Err(Failure::usage(format!("expected a name such as my-kv, found {name:?}")));
    }
    let path = format!("{name}.toml");
    match File::create_new(&path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            return Err(Failure::usage(format!("{path} exists already; choose another name")));
        }
        file => file.and_then(|mut file| file.write_all(template.as_bytes())).context(path.clone())?,
    }
    writeln!(
        stdout(),
        "wrote {path}. Edit its command and its requests. Then:\n  {program} target check {path}\n  {program} run {path}"
    )?;
    Ok(None)
}
