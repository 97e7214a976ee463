//! The sequence of configuration changes.

use ordalia_generator::Op;
use ordalia_history::{Event, EventType, Value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

/// The keys of the sampling period in milliseconds and of the address that receives the means.
pub(super) const PERIOD: &str = "sampling_period_ms";
pub(super) const ADDRESS: &str = "api_url";

/// Short periods, and periods that are 1.5 to 3 times as long as the usual session timeout of two seconds.
const SHORT_MS: [u64; 4] = [100, 200, 300, 500];
const LONG_MS: [u64; 3] = [3_000, 4_500, LONGEST_MS];
pub(super) const LONGEST_MS: u64 = 6_000;

/// The percentages of changes to the address, of malformed values, and of long periods among the valid ones.
const ADDRESSES: u32 = 25;
const MALFORMED: u32 = 25;
const LONG: u32 = 20;

/// The configuration changes of one test.
///
/// The address must stay one that accepts means, and only the system knows it. So the plan waits for a read of the address,
/// and then configures the same address with different queries. Until the address is known, it configures periods instead.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    rng: ChaCha8Rng,
    /// The address without its query, once it was read.
    base: Option<String>,
    /// The number of changes so far.
    configured: u64,
    /// The only valid period to configure, if the user has chosen one.
    period_ms: Option<u64>,
}

impl Plan {
    pub(super) fn new(seed: u64, period_ms: Option<u64>) -> Self {
        Self { rng: ChaCha8Rng::seed_from_u64(seed), base: None, configured: 0, period_ms }
    }

    /// Learns the address from the first read of it. Later reads may return a malformed one.
    pub(super) fn observe(&mut self, event: &Event) {
        let is_address = event.key.as_ref().is_some_and(|key| key == ADDRESS);
        if self.base.is_none() && is_address && event.f == "configuration_read" && event.kind == EventType::Ok
        {
            self.base = event.value[0].as_str().map(|address| base(address).to_owned());
        }
    }

    /// Chooses a change. It uses the same random numbers whether the address is known or not.
    pub(super) fn sample(&mut self) -> Op {
        let address_roll = self.rng.random_range(0..100_u32);
        let is_malformed = self.rng.random_range(0..100_u32) < MALFORMED;
        let is_long = self.rng.random_range(0..100_u32) < LONG;
        let value_roll = self.rng.random_range(0..u64::from(u32::MAX));
        self.configured += 1;
        let pick = |count: usize| (value_roll % count as u64) as usize;

        // The address can be changed only once it is known. The query makes each valid address different.
        if address_roll < ADDRESSES
            && let Some(base) = &self.base
        {
            let address = if is_malformed {
                bad_addresses()[pick(bad_addresses().len())].clone()
            } else {
                json!(format!("{base}?configured={}", self.configured))
            };
            return configure(ADDRESS, address);
        }

        let period = if is_malformed {
            bad_periods()[pick(bad_periods().len())].clone()
        } else if let Some(period_ms) = self.period_ms {
            json!(period_ms)
        } else if is_long {
            json!(LONG_MS[pick(LONG_MS.len())])
        } else {
            json!(SHORT_MS[pick(SHORT_MS.len())])
        };
        configure(PERIOD, period)
    }
}

/// The operation that sets a key of the configuration.
pub(super) fn configure(name: &str, value: Value) -> Op {
    Op { f: "configure", key: Some(json!(name)), value }
}

/// Sets a short period for the final phase, unless the user has chosen one.
pub(super) fn short_period(chosen_ms: Option<u64>) -> Op {
    configure(PERIOD, json!(chosen_ms.unwrap_or(SHORT_MS[1])))
}

/// Sets another short period, unless the user has chosen one.
pub(super) fn second_short_period(chosen_ms: Option<u64>) -> Op {
    configure(PERIOD, json!(chosen_ms.unwrap_or(SHORT_MS[2])))
}

/// Returns an address without its query.
fn base(address: &str) -> &str {
    address.split_once('?').map_or(address, |(base, _)| base)
}

fn bad_periods() -> [Value; 6] {
    [json!(0), json!(-200), json!(1.5), json!("fast"), json!([200]), Value::Null]
}

fn bad_addresses() -> [Value; 5] {
    [
        json!("nowhere"),
        json!(""),
        json!("ftp://api.example/means"),
        json!(42),
        json!({"url": "http://api.example"}),
    ]
}
