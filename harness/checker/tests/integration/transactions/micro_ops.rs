//! The two ways into a builder give the same history.

use ordalia_checker::transactions::{
    Analysis, HistoryAssumptions, Level, TransactionEventError, TransactionHistoryBuilder,
};
use ordalia_history::verdict::Budget;
use ordalia_history::{Event, MicroOps, Value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::differential::histories::{events, mutate, random};

/// The judgement, if the events for which `is_flat` says so are pushed as [`MicroOps`].
fn judged(
    events: &[Event],
    initial: &Value,
    mut is_flat: impl FnMut() -> bool,
) -> Result<Value, TransactionEventError> {
    let mut builder = TransactionHistoryBuilder::assuming(HistoryAssumptions {
        initial: initial.clone(),
        ..HistoryAssumptions::default()
    });
    for event in events.iter().cloned() {
        match MicroOps::from_json(event.value.to_string().as_bytes()) {
            Some((ops, _)) if is_flat() => {
                builder.push_micro_ops(Event { value: Value::Null, ..event }, ops)?
            }
            _ => builder.push(event)?,
        }
    }
    Ok(json!(Analysis::new(&builder.finish(), Level::STRICT, &Budget::default()).judgement()))
}

#[test]
fn flat_micro_ops_mean_what_values_mean() {
    for mut rng in (0..300).map(ChaCha8Rng::seed_from_u64) {
        let mut txns = random(&mut rng, 5, &[0, 10], 0.3);
        mutate(&mut rng, &mut txns);
        let mut events = events(&txns);
        let at = rng.random_range(0..10);
        match rng.random_range(0..8) {
            0 => drop(events.remove(at)),
            1 => events[at].value[0][2] = json!([1]),
            2 => events[at].value[0][1] = json!(10),
            3 => {
                for event in &mut events {
                    event.key = Some(json!(event.index % 2));
                }
            }
            4 => events.retain(|event| event.kind != ordalia_history::EventType::Invoke),
            _ => {}
        }
        let initial = if rng.random_bool(0.2) { json!(0) } else { Value::Null };
        assert_eq!(judged(&events, &initial, || rng.random_bool(0.8)), judged(&events, &initial, || false));
    }
}
