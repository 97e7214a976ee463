//! The inputs that a run depends on besides its settings. If any of them changes, the same seed may produce a
//! different run.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use ordalia_store::record::file_checksum;
use serde::{Deserialize, Serialize};

/// Describes the machine that a run executed on, and the files on it that the guests executed or opened.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inputs {
    /// The CPU model. Libraries select algorithms based on CPU features.
    pub processor: String,
    /// The kernel release.
    pub kernel: String,
    /// Whether the CPU allowed the engine to hide the `rdrand` and `rdseed` instructions.
    pub hides_random_instructions: bool,
    /// The CRC-32 of each file.
    pub files: BTreeMap<PathBuf, u32>,
}

impl Inputs {
    /// Reads the inputs now. Files that cannot be read are left out.
    pub(crate) fn new<'a>(files: impl IntoIterator<Item = &'a PathBuf>) -> Self {
        let mut inputs = Self::default();
        let description = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
        for line in description.lines() {
            if let Some((name, model)) = line.split_once(':')
                && name.trim() == "model name"
            {
                inputs.processor = model.trim().to_owned();
                break;
            }
        }
        inputs.kernel =
            fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default().trim().to_owned();
        for path in files {
            if let Ok(checksum) = checksum(path) {
                inputs.files.insert(path.clone(), checksum);
            }
        }
        inputs
    }

    /// Compares the recorded inputs with this machine, and returns one line per difference.
    pub fn changes(&self) -> Vec<String> {
        let now = Self::new(self.files.keys());
        let mut changes = Vec::new();
        if now.processor != self.processor {
            changes.push(format!("the processor changed from {} to {}", self.processor, now.processor));
        }
        if now.kernel != self.kernel {
            changes.push(format!("the kernel changed from {} to {}", self.kernel, now.kernel));
        }
        for (path, checksum) in &self.files {
            match now.files.get(path) {
                None => changes.push(format!("{} is missing", path.display())),
                Some(current) if current != checksum => {
                    changes.push(format!("{} has changed", path.display()))
                }
                Some(_) => {}
            }
        }
        changes
    }
}

fn checksum(path: &Path) -> io::Result<u32> {
    // Opening a named pipe or a device could block, or have an effect.
    if !fs::metadata(path)?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    file_checksum(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changed_and_missing_files_are_named() {
        let directory = tempfile::tempdir().unwrap();
        let paths = ["changed", "gone", "same"].map(|name| directory.path().join(name));
        for path in &paths {
            fs::write(path, "first").unwrap();
        }
        let inputs = Inputs::new(&paths);
        fs::write(&paths[0], "other").unwrap();
        fs::remove_file(&paths[1]).unwrap();
        let expected =
            [format!("{} has changed", paths[0].display()), format!("{} is missing", paths[1].display())];
        assert_eq!(inputs.changes(), expected);
    }
}
