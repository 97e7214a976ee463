//! Catches panics of nodes, and reports them as findings with their source location.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::sync::Once;

use ordalia_store::record::ExitReason;

thread_local! {
    /// Whether this thread executes code of a node.
    static GUARDED: Cell<bool> = const { Cell::new(false) };
    /// The location of the last panic of a node on this thread.
    static LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Calls a node. If it panics, the error says where.
pub(crate) fn guarded<T>(call: impl FnOnce() -> T) -> Result<T, ExitReason> {
    static HOOK: Once = Once::new();
    HOOK.call_once(install_hook);
    GUARDED.set(true);
    // The state of the node after a panic is discarded with the process.
    let outcome = catch_unwind(AssertUnwindSafe(call));
    GUARDED.set(false);
    outcome.map_err(|payload| {
        let text = payload.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| payload.downcast_ref::<&str>().copied());
        ExitReason::Panic {
            location: LOCATION.take(),
            message: text.unwrap_or("without a message").to_owned(),
        }
    })
}

/// Installs a panic hook that remembers the location of a node's panic. All other panics are reported as before.
fn install_hook() {
    let previous = take_hook();
    set_hook(Box::new(move |panic| {
        if GUARDED.get() {
            LOCATION.set(panic.location().map(ToString::to_string));
        } else {
            previous(panic);
        }
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_reported_with_its_location() {
        let text = guarded(|| panic!("index {} is missing", 7)).unwrap_err().to_string();
        assert!(text.starts_with("it panicked at ") && text.ends_with(": index 7 is missing"), "{text}");
        assert!(text.contains("panics.rs:"), "{text}");
        assert_eq!(guarded(|| 5), Ok(5));
    }
}
