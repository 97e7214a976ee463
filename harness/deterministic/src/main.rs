//! Runs one command in the engine, for tests and for work on the engine: `ordalia-deterministic SEED PROGRAM [ARGUMENT]…`.
//!
//! The output of the command appears at the end, followed by a summary on the standard error.

use std::error::Error;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;
use std::{env, process};

use ordalia_deterministic::{Engine, Event, GUEST_OUTPUT, Settings, TerminationReason};

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let arguments = Vec::from_iter(env::args().skip(1));
    let (seed, command) = match arguments.as_slice() {
        [only] if only == "--serve" => return Ok(ordalia_deterministic::serve().map(|()| ExitCode::SUCCESS)?),
        [seed, command @ ..] if !command.is_empty() => (seed.parse()?, command.to_vec()),
        _ => return Err("expected: ordalia-deterministic SEED PROGRAM [ARGUMENT]…".into()),
    };

    let records = env::temp_dir().join(format!("ordalia-deterministic-{}", process::id()));
    fs::create_dir(&records)?;
    let mut settings = Settings {
        seed,
        start_date_s: ordalia_deterministic::next_start_date_s(),
        visible: command.iter().map(PathBuf::from).collect(),
        command,
        environment: env::vars().filter(|(name, _)| name.ends_with("PATH") || name == "HOME").collect(),
        working_directory: env::current_dir()?,
        records: records.clone(),
        ..Settings::default()
    };
    let outcome = run(&mut settings);
    fs::remove_dir_all(&records)?;
    outcome
}

#[expect(clippy::disallowed_methods, reason = "forwards the guest's output, and handles errors")]
fn run(settings: &mut Settings) -> Result<ExitCode, Box<dyn Error>> {
    let mut command = Command::new(env::current_exe()?);
    command.arg("--serve");
    let mut engine = Engine::start(command, settings)?;
    let summary = loop {
        if let Event::Ended(summary) = engine.next_event(Duration::from_secs(1)) {
            break summary;
        }
    };
    if settings.learn(&summary.ending) {
        drop(engine);
        return run(settings);
    }

    io::copy(&mut File::open(engine.directory().join(GUEST_OUTPUT))?, &mut io::stdout())?;
    let seconds = summary.elapsed_ns as f64 / 1e9;
    writeln!(
        io::stderr(),
        "{} calls in {seconds:.3} virtual seconds, digest {:016x}",
        summary.calls,
        summary.digest
    )?;
    match summary.ending {
        TerminationReason::Exited(status) => Ok(ExitCode::from(status as u8)),
        TerminationReason::Stopped => Ok(ExitCode::SUCCESS),
        TerminationReason::Failed(failure) => Err(failure.to_string().into()),
    }
}
