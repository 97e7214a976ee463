//! Certificates: independently verifiable proofs of verdicts.
//!
//! A certificate identifies the model and the history, and proves the verdict. For a valid history, it
//! contains a linearization for each key; for an invalid history, it contains a small set of operations with
//! no legal order. [`LinearizabilityChecker::verify`](crate::verdict::LinearizabilityChecker::verify)
//! verifies it using only the history and the model, without any of the code that produced it.
//!
//! In JSON, operations are identified by their invocation index:
//! ```json
//! {"ordalia_certificate": 1, "model": "register", "initial": null,
//!  "history": {"operations": 3, "crc32": "5f0c1a2b"}, "valid": true,
//!  "keys": [{"key": "k1", "linearization": [0, 4, 2]}]}
//! ```
//! A certificate for an invalid history has `"valid": false` and replaces the keys with
//! `"violation": {"key": "k1", "until": 9, "operations": [0, 4], "open": [4]}`.

mod fingerprint;

use std::io::{self, Read, Write};

pub use fingerprint::HistoryFingerprint;
use serde::{Deserialize, Deserializer, Serialize};
use thiserror::Error;

use crate::Value;
use crate::verdict::{FailingSubhistory, History, LinearizabilityAnalysis, UnsupportedOperation, Verdict};

/// The version of the format.
const VERSION: u32 = 1;

/// A proof that a history is linearizable, or that it is not.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The format version, currently 1.
    #[serde(rename = "ordalia_certificate")]
    pub version: u32,
    /// The name of the model.
    pub model: String,
    /// Each object's initial value; absent if the model's default is used.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub initial: Option<Value>,
    /// The fingerprint of the history that the certificate belongs to.
    pub history: HistoryFingerprint,
    /// The verdict that is proved: true if the history is linearizable.
    pub valid: bool,
    /// A legal order for each key, if the history is linearizable.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<KeyLinearization>,
    /// The operations that have no legal order; `None` if the history is linearizable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub violation: Option<Violation>,
}

/// A legal order of one key's operations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyLinearization {
    /// The key; absent if the test has a single object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The invocation indices of the operations that took effect.
    pub linearization: Vec<u64>,
}

/// A set of operations on one key that has no legal order, and therefore proves the violation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Violation {
    /// The key; absent if the test has a single object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The last event that is used; absent if all are used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<u64>,
    /// The invocation indices of the operations.
    pub operations: Vec<u64>,
    /// The operations whose completions the proof ignores.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub open: Vec<u64>,
}

/// The verdict established by a verified certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VerifiedVerdict {
    /// The history is linearizable.
    Valid {
        /// The number of objects.
        keys: usize,
        /// The number of linearized operations.
        operations: usize,
    },
    /// The history is not linearizable.
    Invalid {
        /// The number of operations in the proof.
        operations: usize,
    },
}

/// Why a certificate was rejected.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum VerificationError {
    /// The certificate is incorrect. The message describes where it fails and what was expected.
    #[error("the certificate does not hold: {0}")]
    Refuted(String),
    /// The model does not support the history.
    #[error(transparent)]
    Unsupported(#[from] UnsupportedOperation),
    /// The proof contains too many operations to try every ordering.
    #[error("the proof is too large to verify: there are too many {0} by event {1}")]
    TooLarge(&'static str, u64),
    /// The named checker does not support certificates.
    #[error("certificates are not supported for {0}")]
    Uncertified(String),
}

/// The error returned when a certificate cannot be produced.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum NoProofError {
    /// The verdict is unknown.
    #[error("the verdict is unknown, so there is nothing to certify")]
    Unknown,
    /// The history is invalid, but no operations were found that prove it.
    #[error("cannot find a set of operations that proves the violation")]
    NoCore,
}

/// Why a certificate could not be read or written.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// The operating system returned an error.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The file is not a certificate.
    #[error("line {line}: expected a certificate written by `ordalia check --certificate`: {source}")]
    Shape {
        /// The 1-based line number.
        line: usize,
        /// The JSON parse error.
        source: serde_json::Error,
    },
    /// The certificate uses this unsupported format version.
    #[error("expected certificate version {VERSION}, found version {0}")]
    Version(u32),
}

impl Certificate {
    /// Creates a certificate for a result. `model` and `initial` must match the values used for the check. An
    /// invalid verdict requires a failing subhistory that proves it.
    ///
    /// # Errors
    /// Fails if the verdict is unknown, or if it is invalid and no subhistory proves it.
    pub fn new(
        model: &str,
        initial: Option<&Value>,
        history: &History,
        analysis: &LinearizabilityAnalysis,
        core: Option<&FailingSubhistory>,
    ) -> Result<Self, NoProofError> {
        let invoked = |positions: &[usize]| -> Vec<u64> {
            positions.iter().filter_map(|at| Some(history.operations.get(*at)?.invoke_index)).collect()
        };
        let mut keys = Vec::new();
        let mut violation = None;
        match analysis.judgement.valid {
            Verdict::Unknown => return Err(NoProofError::Unknown),
            Verdict::Valid => keys.extend(
                analysis
                    .keys
                    .iter()
                    .map(|key| KeyLinearization { key: key.key.clone(), linearization: invoked(&key.order) }),
            ),
            Verdict::Invalid => {
                let core = core.filter(|core| core.sound).ok_or(NoProofError::NoCore)?;
                let operations = invoked(&core.operations);
                let open = invoked(&core.open);
                violation = Some(Violation { key: core.key.clone(), until: core.until, operations, open });
            }
        }
        Ok(Self {
            version: VERSION,
            model: model.to_owned(),
            initial: initial.cloned(),
            history: HistoryFingerprint::new(&history.operations),
            valid: violation.is_none(),
            keys,
            violation,
        })
    }

    /// Reads a certificate.
    ///
    /// # Errors
    /// Fails if the input cannot be read, is not a certificate, or uses a different format version.
    pub fn read(mut reader: impl Read) -> Result<Self, CertificateError> {
        let mut text = Vec::new();
        reader.read_to_end(&mut text)?;
        let shape = |source: serde_json::Error| CertificateError::Shape { line: source.line(), source };
        let Version { version } = serde_json::from_slice(&text).map_err(shape)?;
        if version != VERSION {
            return Err(CertificateError::Version(version));
        }
        serde_json::from_slice(&text).map_err(shape)
    }

    /// Writes the certificate as JSON, with each key's order on one line.
    ///
    /// # Errors
    /// Fails if the writer returns an error.
    pub fn write(&self, mut writer: impl Write) -> io::Result<()> {
        let head = Self { keys: Vec::new(), ..self.clone() };
        let head = serde_json::to_string(&head)?;
        if self.keys.is_empty() {
            return writeln!(writer, "{head}");
        }
        writeln!(writer, "{},\n\"keys\":[", head.strip_suffix('}').unwrap_or(&head))?;
        for (number, key) in self.keys.iter().enumerate() {
            let comma = if number + 1 < self.keys.len() { "," } else { "" };
            serde_json::to_writer(&mut writer, key)?;
            writeln!(writer, "{comma}")?;
        }
        writeln!(writer, "]}}")
    }
}

/// The only field that certificates of every version have.
#[derive(Deserialize)]
struct Version {
    #[serde(rename = "ordalia_certificate")]
    version: u32,
}

/// A field that is present, even if its value is null.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn certificate(keys: Vec<KeyLinearization>) -> Certificate {
        Certificate {
            version: VERSION,
            model: "register".to_owned(),
            initial: Some(Value::Null),
            history: HistoryFingerprint::new(&[]),
            valid: true,
            keys,
            violation: None,
        }
    }

    fn written(certificate: &Certificate) -> String {
        let mut text = Vec::new();
        certificate.write(&mut text).unwrap();
        String::from_utf8(text).unwrap()
    }

    #[test]
    fn certificates_roundtrip() {
        let order = |key| KeyLinearization { key, linearization: vec![3, 1] };
        for keys in [vec![], vec![order(None)], vec![order(Some(json!("k"))), order(Some(json!(2)))]] {
            let mut certificate = certificate(keys);
            for initial in [None, Some(Value::Null), Some(json!({"a": {}}))] {
                certificate.initial = initial;
                assert_eq!(Certificate::read(written(&certificate).as_bytes()).unwrap(), certificate);
            }
        }
        let violation = Violation { key: None, until: Some(9), operations: vec![1, 4], open: vec![4] };
        let refuted = Certificate { valid: false, violation: Some(violation), ..certificate(vec![]) };
        assert_eq!(Certificate::read(written(&refuted).as_bytes()).unwrap(), refuted);
    }

    #[test]
    fn errors_in_certificates_say_what_was_expected() {
        let refusal = |text: &str| Certificate::read(text.as_bytes()).unwrap_err().to_string();
        assert!(refusal("{\"valid\":\n3").starts_with("line 2: expected a certificate"), "{}", refusal("3"));
        let other = written(&certificate(vec![])).replace("certificate\":1", "certificate\":2");
        assert_eq!(refusal(&other), "expected certificate version 1, found version 2");
        let odd = written(&certificate(vec![])).replace("\"model\"", "\"modell\"");
        assert!(refusal(&odd).contains("modell"), "{}", refusal(&odd));
    }
}
