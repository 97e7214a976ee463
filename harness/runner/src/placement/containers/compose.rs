//! Locates the container engine and its Compose implementation, and uses Compose to resolve a project.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::stderr::error_excerpt;
use crate::placement::installed_program;
use crate::target::TargetError;

/// The timeout for read-only commands, in seconds.
const QUERY_TIMEOUT: &str = "120";

/// The marker that `podman-compose` 1.0.3 prints before the merged document.
const MERGED: &str = "** merged:";

/// Which engine runs the containers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EngineChoice {
    /// Uses Docker if it is available, and Podman otherwise.
    #[default]
    Auto,
    /// Uses `docker`.
    Docker,
    /// Uses `podman`.
    Podman,
}

/// A working container engine and its Compose implementation.
#[derive(Clone, Debug)]
pub struct Compose {
    /// `docker` or `podman`.
    pub(super) engine: &'static str,
    /// The command that invokes Compose, such as `docker compose`.
    pub(super) command: Vec<String>,
}

/// A project as resolved by Compose: a single document with all variables substituted.
#[derive(Debug)]
pub struct ResolvedProject {
    /// The document, as YAML.
    pub text: String,
    /// True if a literal `$` is written as `$$`, so that Compose can read the document again.
    pub is_escaped: bool,
}

impl Compose {
    /// Finds a working container engine and its Compose implementation. This call blocks.
    ///
    /// # Errors
    /// Fails if none is found. The error explains what to install.
    pub fn find(choice: EngineChoice) -> Result<Self, TargetError> {
        let engine = find_engine(choice)?;
        let separate = format!("{engine}-compose");
        let command = if query(Path::new("/"), &[engine, "compose", "version"]).is_ok() {
            vec![engine.to_owned(), "compose".to_owned()]
        } else if installed_program(&separate).is_some() {
            vec![separate]
        } else {
            return Err(TargetError::NotInstalled(format!(
                "`{engine} compose` is not available; install it or {separate}"
            )));
        };
        Ok(Self { engine, command })
    }

    /// Runs Compose to merge the given files and resolve their variables, `include` and `extends`. This call
    /// blocks, and does not start any containers.
    ///
    /// # Errors
    /// Fails if Compose rejects the files. The error includes the last lines of its output.
    pub fn resolve(&self, files: &[PathBuf], profiles: &[String]) -> Result<ResolvedProject, TargetError> {
        let directory = files.first().and_then(|file| file.parent()).unwrap_or(Path::new("/"));
        let mut with_files = self.command.clone();
        for file in files {
            with_files.extend(["-f".to_owned(), file.display().to_string()]);
        }
        let mut config = with_files.clone();
        for profile in profiles {
            config.extend(["--profile".to_owned(), profile.clone()]);
        }
        config.push("config".to_owned());

        let version = query(directory, &[&self.command[..], &["version".to_owned()]].concat())?;
        let is_podman_compose = version.contains("podman-compose");
        match query(directory, &config) {
            Ok(text) => Ok(ResolvedProject { text, is_escaped: !is_podman_compose }),
            Err(_) if is_podman_compose => merged_by_podman_compose(directory, with_files),
            Err(why) => Err(why),
        }
    }
}

fn find_engine(choice: EngineChoice) -> Result<&'static str, TargetError> {
    let candidates: &[&str] = match choice {
        EngineChoice::Auto => &["docker", "podman"],
        EngineChoice::Docker => &["docker"],
        EngineChoice::Podman => &["podman"],
    };
    let mut problems = String::new();
    for &engine in candidates {
        if installed_program(engine).is_none() {
            problems += &format!("\n  {engine} is not installed");
            continue;
        }
        match query(Path::new("/"), &[engine, "ps", "--quiet"]) {
            Ok(_) => return Ok(engine),
            Err(why) => problems += &format!("\n  {why}"),
        }
    }
    Err(TargetError::NotInstalled(format!(
        "no container engine is responding; start Docker or install Podman{problems}"
    )))
}

/// Resolves the project with Debian 12's `podman-compose`, which lacks the `config` command. When given multiple files,
/// it prints the merged document with variables substituted, so we pass it an extra, empty file.
fn merged_by_podman_compose(
    directory: &Path,
    mut words: Vec<String>,
) -> Result<ResolvedProject, TargetError> {
    let mut empty = tempfile::NamedTempFile::new()?;
    empty.write_all(b"{}")?;
    words.extend([
        "-f".to_owned(),
        empty.path().display().to_string(),
        "--dry-run".to_owned(),
        "ps".to_owned(),
    ]);
    let output = query(directory, &words)?;

    let missing = || {
        TargetError::NotInstalled(
            "this version of podman-compose cannot print the resolved project; install a newer version"
                .to_owned(),
        )
    };
    let (_, rest) = output.split_once(MERGED).ok_or_else(missing)?;
    let mut documents = serde_json::Deserializer::from_str(rest).into_iter::<serde_json::Value>();
    let document = documents.next().and_then(Result::ok).ok_or_else(missing)?;
    Ok(ResolvedProject { text: document.to_string(), is_escaped: false })
}

/// Runs a read-only command and returns its stdout.
fn query(directory: &Path, words: &[impl AsRef<str>]) -> Result<String, TargetError> {
    let words = Vec::from_iter(words.iter().map(AsRef::as_ref));
    let mut command = Command::new("timeout");
    command.args(["-s", "KILL", QUERY_TIMEOUT]).args(&words).current_dir(directory).stdin(Stdio::null());
    let output = command
        .output()
        .map_err(|error| TargetError::caused(format!("cannot run `{}`: {error}", words.join(" ")), error))?;
    if !output.status.success() {
        let errors = error_excerpt(&String::from_utf8_lossy(&output.stderr));
        return Err(TargetError::Command(format!("`{}` failed{errors}", words.join(" "))));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
