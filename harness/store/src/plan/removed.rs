//! Flags that no longer exist.

use super::unknown::current_name;
use super::{Engine, Setting};

/// Returns what replaces a flag that no longer exists. `former` has no leading dashes.
pub fn replacement_flag(former: &str) -> Option<String> {
    if Engine::named(former).is_some() {
        return Some(format!("--engine {former}"));
    }
    // The name of an engine is a value, not a flag.
    let current = current_name(former).filter(|name| Engine::named(name).is_none());
    match Setting::find(current.unwrap_or(former)).map(|setting| setting.spec) {
        Some(spec) if spec.is_advanced => {
            Some(format!("--set {}={}", spec.name, spec.value_name.unwrap_or("true")))
        }
        _ => current.map(|name| format!("--{name}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_flags_name_their_replacement() {
        for (former, replacement) in [
            ("deterministic", "--engine deterministic"),
            ("sim", "--engine sim"),
            ("write-once", "--set write-once=PERCENT"),
            ("aimed-reads", "--set targeted-reads=true"),
            ("repeat", "--replay"),
        ] {
            assert_eq!(replacement_flag(former).as_deref(), Some(replacement));
        }
    }
}
