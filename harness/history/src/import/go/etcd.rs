//! The reports of etcd's robustness tests: a directory with `client-N/operations.json` and `client-N/watch.json` for each client.
//!
//! Each operation keeps its whole request and its whole response as its values. Its name is the type of the request.
//! A watch becomes an operation named `watch`, whose result has all its responses.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};

use crate::ParseError;

const OPERATIONS: &str = "operations.json";
const WATCHES: &str = "watch.json";

/// The types of requests, each with the member that has its arguments.
const REQUESTS: [(&str, &str); 7] = [
    ("range", "Range"),
    ("txn", "Txn"),
    ("leaseGrant", "LeaseGrant"),
    ("leaseRevoke", "LeaseRevoke"),
    ("compact", "Compact"),
    ("defragment", "Defragment"),
    ("watch", "Watch"),
];

/// Whether the input of a record is a request of these tests.
pub(super) fn is_request(record: &Map<String, Value>) -> bool {
    let Some(input) = record.get("input") else {
        return false;
    };
    REQUESTS.iter().any(|(name, member)| input["Type"] == *name && input[*member].is_object())
}

/// Rewrites a record of `watch.json` as a record of `operations.json`, and leaves all other records unchanged. The operation
/// lasts from its first response to its last.
pub(in crate::import) fn rewrite_watch(record: &mut Map<String, Value>, line: u64) {
    if record.len() > 2 || !record.get("Request").is_some_and(|request| request["Key"].is_string()) {
        return;
    }
    let request = record.remove("Request");
    let responses = record.remove("Responses").unwrap_or_default();
    let times =
        || responses.as_array().into_iter().flatten().filter_map(|response| response["Time"].as_u64());
    record.insert("Call".to_owned(), times().min().unwrap_or(0).into());
    record.insert("Return".to_owned(), times().max().unwrap_or(0).into());
    // A watch runs concurrently with the other requests of its client, so it needs its own process.
    record.insert("ClientId".to_owned(), format!("watch-{line}").into());
    record.insert("Input".to_owned(), json!({"Type": "watch", "Watch": request}));
    record.insert("Output".to_owned(), Map::from_iter([("Responses".to_owned(), responses)]).into());
}

/// Gives a record the name and the outcome of its request.
pub(super) fn flatten(record: &mut Map<String, Value>) {
    let name = record.get("input").map(|input| input["Type"].clone()).unwrap_or_default();
    let response = record.get("output").unwrap_or(&Value::Null);
    let error = |member: &str| response[member].as_str().filter(|text| !text.is_empty()).map(Value::from);
    // After `Error` the client knows nothing, whereas `ClientError` is a response from the server.
    let (outcome, error) = match (error("Error"), error("ClientError")) {
        (Some(error), _) => ("info", error),
        (None, Some(error)) => ("fail", error),
        (None, None) if response.is_null() || response["Persisted"] == true => ("info", Value::Null),
        (None, None) => ("ok", Value::Null),
    };
    record.insert("op".to_owned(), name);
    record.insert("type".to_owned(), outcome.into());
    record.insert("error".to_owned(), error);
}

fn is_client(directory: &Path) -> bool {
    directory.file_name().is_some_and(|name| name.to_string_lossy().starts_with("client-"))
}

/// The operations and then the watches of all clients, as one text. `None` if the path is not a report.
///
/// # Errors
/// Fails if the directory cannot be read, or if the path has the operations of only one client.
pub(in crate::import) fn open_report(path: &Path) -> Result<Option<Box<dyn BufRead>>, ParseError> {
    let own = if path.ends_with(OPERATIONS) || path.ends_with(WATCHES) {
        path.parent().unwrap_or(path)
    } else {
        path
    };
    if is_client(own) && (own.join(OPERATIONS).is_file() || own.join(WATCHES).is_file()) {
        let report = own.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let found = format!("only one client's operations; check the directory {} instead", report.display());
        return Err(ParseError::Foreign(found));
    }
    if !path.is_dir() {
        return Ok(None);
    }
    let mut clients = Vec::new();
    for entry in path.read_dir()? {
        clients.push(entry?.path());
    }
    clients.retain(|directory| is_client(directory));
    clients.sort();
    let mut paths = Vec::new();
    for name in [OPERATIONS, WATCHES] {
        paths.extend(clients.iter().map(|client| client.join(name)).filter(|file| file.is_file()));
    }
    if paths.is_empty() {
        return Ok(None);
    }
    paths.reverse();

    // A report is written after the test, so an incomplete record is damage. The final newline makes it an error, where the
    // reader would otherwise drop it as a torn last line.
    Ok(Some(Box::new(BufReader::new(Concatenation { paths, file: None }.chain(&b"\n"[..])))))
}

/// Reads several files one after the other, and keeps only one of them open.
struct Concatenation {
    /// The files that have not been opened yet, the next one last.
    paths: Vec<PathBuf>,
    file: Option<File>,
}

impl Read for Concatenation {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if let Some(file) = &mut self.file {
                let length = file.read(buffer)?;
                if length > 0 || buffer.is_empty() {
                    return Ok(length);
                }
            }
            let Some(path) = self.paths.pop() else {
                return Ok(0);
            };
            self.file = Some(File::open(path)?);
        }
    }
}
