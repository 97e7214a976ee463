//! Identifies the machine on which metrics are measured.

use std::fs;

use ordalia::sweep::processors;
use ordalia_store::record::is_optimised;

/// The number and model of the processors, and eight digits that identify this machine.
#[expect(clippy::disallowed_methods, reason = "reads system files")]
pub fn machine() -> String {
    let text = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let model = model(&text("/proc/cpuinfo")).unwrap_or("processors").to_owned();
    let itself = [text("/etc/machine-id"), text("/proc/sys/kernel/hostname")].concat();
    // An unoptimised build is so much slower that it is effectively a different machine.
    let build = if is_optimised() { "" } else { ", unoptimised build" };
    format!("{} x {model} ({:08x}){build}", processors(), crc32fast::hash(itself.as_bytes()))
}

/// The model of the first processor.
fn model(cpuinfo: &str) -> Option<&str> {
    let line = cpuinfo.lines().find(|line| line.starts_with("model name"))?;
    Some(line.split_once(':')?.1.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_machine_has_the_same_text_each_time() {
        assert_eq!(machine(), machine());
        assert_eq!(model("processor\t: 0\nmodel name\t: Fast One 9\n"), Some("Fast One 9"));
        assert_eq!(model(""), None);
    }
}
