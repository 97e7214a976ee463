//! Selects the planted bug. A `// BUG name` comment marks each place where one takes effect.

use std::sync::OnceLock;

const NAMES: [&str; 17] = [
    "none",
    "absent-key-unlocked",
    "early-presumed-abort",
    "recovery-forgets-locks",
    "unsynced-decision",
    "checkpoint-omits-prepared",
    "move-ignores-prepared",
    "move-rolls-back",
    "orphan-rows",
    "lost-tombstone",
    "duplicate-retry",
    "definite-after-retry",
    "pool-mixup",
    "fsync-retry",
    "large-record",
    "wall-clock-lease",
    "fill-race",
];

static SELECTED: OnceLock<String> = OnceLock::new();

pub fn select(name: &str) {
    assert!(NAMES.contains(&name), "unknown bug {name}");
    SELECTED.get_or_init(|| name.into());
}

pub fn enabled(name: &str) -> bool {
    SELECTED.wait() == name
}
