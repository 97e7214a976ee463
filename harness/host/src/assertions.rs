//! Writes a node's assertions to a file in the Antithesis SDK format.

use std::fs::File;
use std::io::Write;

use ordalia_node::AssertionEvent;
use ordalia_node::assertion::{AssertionLine, LOCAL_OUTPUT};

/// The file for a node's assertions. It exists only if the environment names one.
#[derive(Debug)]
pub(crate) struct AssertionLog(Option<File>);

impl AssertionLog {
    /// Creates the file, and declares these coverage points in it.
    pub(crate) fn open(points: &[&str]) -> Self {
        let Some(path) = std::env::var_os(LOCAL_OUTPUT) else { return Self(None) };
        let file = File::create(&path);
        if let Err(error) = &file {
            tracing::warn!(path = %path.display(), %error, "cannot record assertions");
        }
        let mut log = Self(file.ok());
        log.write(points.iter().map(|point| AssertionEvent::declare(point)).collect());
        log
    }

    /// Whether there is a file.
    pub(crate) fn is_open(&self) -> bool {
        self.0.is_some()
    }

    /// Writes assertions with one system call, so that they survive a crash of the process. After an error no more are
    /// written, because the node itself does not depend on them.
    pub(crate) fn write(&mut self, asserted: Vec<AssertionEvent>) {
        if asserted.is_empty() {
            return;
        }
        let Some(file) = self.0.as_mut() else { return };
        let mut bytes = Vec::new();
        for antithesis_assert in asserted {
            let time = antithesis_assert.assertion().is_violated().then(std::time::SystemTime::now);
            if serde_json::to_writer(&mut bytes, &AssertionLine { antithesis_assert, time }).is_ok() {
                bytes.push(b'\n');
            }
        }
        if let Err(error) = file.write_all(&bytes) {
            tracing::warn!(%error, "assertions are no longer recorded");
            self.0 = None;
        }
    }
}
