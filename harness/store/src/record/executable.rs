//! Identifies the build of the running executable.

use std::fs::{self, File};
use std::path::Path;
use std::sync::OnceLock;

use elf::ElfStream;
use elf::endian::NativeEndian;
use elf::note::Note;

/// The note that accompanies each measurement of speed by a program that is not [optimised](is_optimised).
pub const UNOPTIMISED_NOTE: &str =
    "measured with an unoptimised build of Ordalia; build with --release to measure performance";

/// Returns true if the running executable was built with full optimisation, as by `cargo install` or with `--release`.
pub fn is_optimised() -> bool {
    !matches!(env!("OPT_LEVEL"), "0" | "1")
}

/// Returns eight hexadecimal digits that differ between builds of the running executable, or `unknown` if the executable
/// cannot be read.
pub fn binary_checksum() -> String {
    static CHECKSUM: OnceLock<Option<u32>> = OnceLock::new();
    // This link leads to the running executable even after a new build has replaced the file.
    match CHECKSUM.get_or_init(|| checksum(Path::new("/proc/self/exe"))) {
        Some(checksum) => format!("{checksum:08x}"),
        None => "unknown".to_owned(),
    }
}

/// Returns the CRC-32 of an executable's build ID. Only an executable without a build ID is read as a whole.
#[expect(clippy::disallowed_methods, reason = "reads a program")]
fn checksum(executable: &Path) -> Option<u32> {
    let identity = match build_id(executable) {
        Some(id) => id,
        None => fs::read(executable).ok()?,
    };
    Some(crc32fast::hash(&identity))
}

/// Reads the hash that the linker has computed over an ELF executable (`ld --build-id`).
#[expect(clippy::disallowed_methods, reason = "reads a program")]
fn build_id(executable: &Path) -> Option<Vec<u8>> {
    let file = File::open(executable).ok()?;
    let mut elf = ElfStream::<NativeEndian, _>::open_stream(file).ok()?;
    let section = *elf.section_header_by_name(".note.gnu.build-id").ok()??;
    match elf.section_data_as_notes(&section).ok()?.next()? {
        Note::GnuBuildId(id) => Some(id.0.to_vec()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_executables_have_different_checksums() {
        let own = checksum(Path::new("/proc/self/exe")).unwrap();
        let shell = checksum(Path::new("/bin/sh")).unwrap();
        assert_ne!(own, shell);
    }

    #[test]
    fn a_file_without_a_build_id_is_hashed_as_a_whole() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "123456789").unwrap();
        assert_eq!(checksum(file.path()), Some(0xcbf4_3926));
    }
}
