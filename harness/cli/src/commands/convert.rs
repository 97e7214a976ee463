//! `ordalia history convert`: converts a recorded history to another format.

use std::io;
use std::path::Path;

use anyhow::Context;
use ordalia::Error;
use ordalia_history::edn::KeyEncoding;
use ordalia_history::verdict::text::many;
use ordalia_history::{Event, EventType, Format, HistoryFileWriter, LoadedHistory, edn, jsonl};

use crate::args::{ConvertArgs, HistoryOutputFormat};
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Converts a history.
pub fn convert(args: &ConvertArgs) -> Outcome {
    let written = args.to.map_or_else(|| by_name(&args.output), Ok)?;
    let mut check = super::check::new_check(&args.input, &args.import, false);
    check.import.fold_case = false;
    let keys = check.import.keys;
    // `--plain-keys` also says how EDN is written.
    let recorded = check.read(written == HistoryOutputFormat::Edn)?;
    if !recorded.reading.ignored.is_empty() {
        note!(
            "ordalia: fields ignored: {}",
            Vec::from_iter(recorded.reading.ignored.iter().cloned()).join(", ")
        );
    }
    if written == HistoryOutputFormat::Jsonl {
        warn_about_nil_reads(&recorded);
    }
    write(&args.output, written, keys, &recorded.events)
        .with_context(|| format!("cannot write {}", args.output.display()))?;
    Ok(None)
}

/// Warns that reads of nil change their meaning. If the initial value is not nil, their result counts as unknown in
/// EDN, as in Knossos. In JSON Lines it is always null.
fn warn_about_nil_reads(recorded: &LoadedHistory) {
    let is_nil = |event: &&Event| event.kind == EventType::Ok && event.f == "read" && event.value.is_null();
    let nils = recorded.events.iter().filter(is_nil).count();
    if recorded.format == Format::Edn && nils > 0 {
        note!(
            "ordalia: {} of nil written as null. If the initial value is not nil, check the EDN file \
             instead, where the result of a nil read is treated as unknown, as in Knossos",
            many(nils, "read")
        );
    }
}

/// The format by the name of a file, without the ending for compression.
fn by_name(path: &Path) -> Result<HistoryOutputFormat, Error> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    let name = name.trim_end_matches(".gz").trim_end_matches(".zst");
    match name.rsplit('.').next() {
        _ if name == "-" => Ok(HistoryOutputFormat::Jsonl),
        Some("jsonl" | "json" | "ndjson") => Ok(HistoryOutputFormat::Jsonl),
        Some("edn") => Ok(HistoryOutputFormat::Edn),
        _ => Err(Error::usage(format!(
            "{}: expected a file name ending in .jsonl or .edn (optionally followed by .gz or .zst); \
             otherwise specify the format with --to",
            path.display()
        ))),
    }
}

/// Writes all events to a file, or to the standard output.
fn write(path: &Path, written: HistoryOutputFormat, keys: KeyEncoding, events: &[Event]) -> io::Result<()> {
    let mut sink = if path == Path::new("-") {
        HistoryFileWriter::plain(stdout())
    } else {
        HistoryFileWriter::create(path)?
    };
    for event in events {
        match written {
            HistoryOutputFormat::Jsonl => jsonl::write_event(&mut sink, event)?,
            HistoryOutputFormat::Edn => edn::write_event(&mut sink, event, keys)?,
        }
    }
    sink.finish()
}
