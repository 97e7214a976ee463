//! Keeps the passwords and tokens of the clients out of a stored run.

use std::fs;
use std::io::{self, Read, Write};

use ordalia_node::NodeId;
use ordalia_store::record::RunDirectory;

/// The secrets that the guest has reported. They exist only in memory.
#[derive(Default)]
pub(super) struct Secrets(pub Vec<String>);

impl Secrets {
    /// Overwrites the secrets with stars. The length stays the same, because a run records offsets in its logs.
    fn overwrite(&self, bytes: &mut [u8]) {
        for secret in &self.0 {
            for start in Vec::from_iter(memchr::memmem::find_iter(bytes, secret)) {
                bytes[start..start + secret.len()].fill(b'*');
            }
        }
    }

    pub fn hide(&self, text: String) -> String {
        let mut bytes = text.into_bytes();
        self.overwrite(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Masks the logs of the nodes and removes their data. The guest does that too, unless the engine has ended it early.
    pub fn scrub(&self, run: &RunDirectory, nodes: u16) -> io::Result<()> {
        if self.0.is_empty() {
            return Ok(());
        }
        for node in NodeId::all(nodes) {
            for name in ["log", "commands.log"] {
                let log = run.node(node).join(name);
                // A node that never started has no log.
                let Ok(mut file) = log.open() else { continue };
                let mut bytes = Vec::new();
                file.read_to_end(&mut bytes)?;
                self.overwrite(&mut bytes);
                log.replace(|mut copy| copy.write_all(&bytes))?;
            }
            let data = run.node(node).join("data");
            if data.path().is_dir() {
                fs::remove_dir_all(data.path())?;
            }
        }
        Ok(())
    }
}
