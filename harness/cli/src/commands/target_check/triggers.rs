//! Shows which triggers of a target file fire during a check. One with a wrong text would otherwise show only in a run.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::pin::pin;
use std::time::Duration;

use futures_util::future::{join_all, maybe_done};
use ordalia_runner::target::Target;
use tokio::time::{Instant, timeout_at};

use super::line;

/// The shortest time for which triggers are watched. A check without faults can end before a node was asked at all.
const MIN_TIME: Duration = Duration::from_secs(2);

/// Runs the steps of a check, and then prints a line for each trigger.
pub(super) async fn watch_during<T>(target: &dyn Target, steps: impl Future<Output = T>) -> T {
    let Some(probes) = target.probes() else { return steps.await };
    let names = &target.info().own_triggers;
    let begun = Instant::now();
    let fired = RefCell::new(BTreeMap::new());
    let watch = async |name| {
        let node = probes.wait_for_trigger(name).await;
        fired.borrow_mut().insert(name, (node, begun.elapsed()));
    };
    let mut watchers = pin!(maybe_done(join_all(names.iter().map(|name| watch(name.as_str())))));
    let watch_all = async {
        watchers.as_mut().await;
        std::future::pending::<Infallible>().await
    };
    let result = tokio::select! {
        // The watchers must note the end of each log before the first step adds to it.
        biased;
        never = watch_all => match never {},
        result = steps => result,
    };
    let _ = timeout_at(begun + MIN_TIME, watchers).await;
    for name in names {
        match fired.borrow().get(name.as_str()) {
            Some((node, after)) => {
                line("ok", format!("the {name} trigger fired on {node} after {after:.2?}"))
            }
            None => line(
                "note",
                format!(
                    "the {name} trigger did not fire during this check; unless the event is rare, \
                     verify the text that it matches"
                ),
            ),
        }
    }
    result
}
