//! The rows with recorded histories.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use flate2::read::GzDecoder;

use super::table::Table;
use crate::programs::{Property, Verdict};

/// The beginning of the name of a file in `hard`, and its model.
const MODELS: [(&str, &str); 4] =
    [("cas-", "cas-register"), ("kv-", "kv-append"), ("queue-", "fifo-queue"), ("set-", "set")];

/// Measures the test data of Porcupine, which `verdicts.tsv` lists, and the files in `hard`.
pub(super) fn rows(mut table: Table, corpus: &Path, directory: &Path) -> anyhow::Result<Table> {
    let path = corpus.join("verdicts.tsv");
    let listed = fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
    let mut logs = Vec::new();
    for line in listed.lines() {
        let [file, "porcupine", model, _, verdict] = line.split('\t').collect::<Vec<_>>()[..] else {
            continue;
        };
        let expected = if verdict == "valid" { Verdict::Valid } else { Verdict::Invalid };
        let check = table.measure(Property::Model(model), &corpus.join(file), expected)?;
        if file.starts_with("etcd/") { logs.push(check) } else { table.add(file, vec![check]) }
    }
    table.add(&format!("etcd/, the sum of {} logs", logs.len()), logs);
    for path in files(&corpus.join("hard"))? {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let Some((_, model)) = MODELS.iter().find(|(start, _)| name.starts_with(start)) else { continue };
        let is_legal = ["-legal.", "-ok."].iter().any(|end| name.contains(end));
        let expected = if is_legal { Verdict::Valid } else { Verdict::Invalid };
        let check = table.measure(Property::Model(model), &plain(&path, directory)?, expected)?;
        table.add(&format!("hard/{}", name.trim_end_matches(".gz")), vec![check]);
    }
    Ok(table)
}

/// The files of a directory, sorted by name.
fn files(directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let entries = fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?;
    let mut files = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    files.sort();
    Ok(files)
}

/// The file itself, or an uncompressed copy in the directory, so that peers need not read gzip.
fn plain(path: &Path, directory: &Path) -> anyhow::Result<PathBuf> {
    let name = match (path.file_stem(), path.extension()) {
        (Some(name), Some(extension)) if extension == "gz" => name,
        _ => return Ok(path.to_owned()),
    };
    let copy = directory.join(name);
    io::copy(&mut GzDecoder::new(File::open(path)?), &mut File::create(&copy)?)
        .with_context(|| format!("cannot decompress {}", path.display()))?;
    Ok(copy)
}
