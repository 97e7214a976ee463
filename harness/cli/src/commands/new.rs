//! `ordalia target new`: writes the description of a system, for the user to edit.

use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::Path;

use anyhow::Context;
use ordalia::Catalog;
use ordalia::Error;
use ordalia_store::plan::TestPlan;

use crate::exit::Outcome;
use crate::streams::stdout;

/// The file that the first line of the template names.
const SCHEMA_FILE: &str = "target.schema.json";

/// Adds a description to a Compose file, and shows it.
pub fn section(catalog: &Catalog, file: &Path) -> Outcome {
    let program = catalog.program();
    let path = file.display().to_string();
    if !TestPlan::is_compose_file(&path) {
        return Err(Error::usage(format!("--from: expected a file such as compose.yaml, found {path}")));
    }
    let starter = (catalog.files()?.add_section)(file).map_err(Error::usage_from)?;
    let next = format!("{program} target check {path}\n  {program} run {path}");
    let advice = if starter.has_protocol {
        "It was inferred from the images and ports, so review it"
    } else {
        "The services' protocol could not be detected, so replace `unknown` first"
    };
    writeln!(stdout(), "{}\nadded this to {path}. {advice}. Then:\n  {next}", starter.text)?;
    Ok(None)
}

/// Writes `NAME.toml`, and the JSON Schema beside it. It replaces neither file.
pub fn target(catalog: &Catalog, name: &str) -> Outcome {
    let files = catalog.files()?;
    let program = catalog.program();
    let name = name.strip_suffix(".toml").unwrap_or(name);
    if name.is_empty() || name.ends_with('/') {
        return Err(Error::usage(format!("expected a name such as my-kv, found {name:?}")));
    }
    let path = format!("{name}.toml");
    if !create(Path::new(&path), files.template)? {
        return Err(Error::usage(format!("{path} already exists; choose another name")));
    }
    create(&Path::new(&path).with_file_name(SCHEMA_FILE), files.schema)?;
    writeln!(
        stdout(),
        "wrote {path}. Edit the command and the requests, then run:\n  {program} target check \
         {path}\n  {program} run {path}"
    )?;
    Ok(None)
}

/// Writes a new file. Returns false if the file exists.
#[expect(clippy::disallowed_methods, reason = "the user chose this path")]
fn create(path: &Path, text: &str) -> anyhow::Result<bool> {
    let written = File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes()));
    match written {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(error).with_context(|| path.display().to_string()),
    }
}
