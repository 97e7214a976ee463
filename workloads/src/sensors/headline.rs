//! A one-line summary of the barrier's state, for the live view.

use ordalia_history::Value;
use ordalia_history::verdict::text::duration;
use ordalia_node::Status;

/// Returns a text such as `round 12, 3 of 4 sensors waiting, last wait 66 ms`, or `None` until a sensor knows a round.
pub(super) fn headline(statuses: &[&Status]) -> Option<String> {
    let mut sensors = 0;
    let mut waiting = 0;
    let mut round = None;
    let mut wait_ms = None;
    for status in statuses.iter().filter(|status| status.role == "sensor") {
        let number = |name: &str| status.fields.get(name).and_then(Value::as_u64);
        sensors += 1;
        if status.fields.get("state").is_some_and(|state| state == "waiting") {
            waiting += 1;
        }
        round = round.max(number("round"));
        // The sensor that came first to the barrier has waited longest.
        wait_ms = wait_ms.max(number("last_wait_ms"));
    }
    let mut text = format!("round {}, {waiting} of {sensors} sensors waiting", round?);
    if let Some(wait_ms) = wait_ms {
        text += &format!(", last wait {}", duration(wait_ms.saturating_mul(1_000_000)));
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_headline_has_the_latest_round_and_the_longest_wait() {
        let sensor = |round: u64, state: &str, wait_ms: u64| {
            Status::new("sensor").with("round", round).with("state", state).with("last_wait_ms", wait_ms)
        };
        let statuses = [&Status::new("leader"), &sensor(11, "waiting", 250), &sensor(12, "measuring", 3)];
        assert_eq!(headline(&statuses).unwrap(), "round 12, 1 of 2 sensors waiting, last wait 250 ms");
    }
}
