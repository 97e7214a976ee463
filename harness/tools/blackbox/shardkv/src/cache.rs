//! The cache for single-key reads. Before a write, the owner invalidates each lease or waits for it to expire.

use crate::participant::Reply;
use crate::{Node, bugs};
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::{Duration, Instant, SystemTime};

pub const LEASE: Duration = Duration::from_millis(250);
/// Holders stop using a lease early, to allow for clocks that run at slightly different rates.
const USABLE: Duration = Duration::from_millis(200);

#[derive(Default)]
pub struct Cache(Mutex<HashMap<String, Slot>>);

#[derive(Clone, Default)]
struct Slot {
    invalidations: u64,
    entry: Option<Entry>,
}

#[derive(Clone)]
struct Entry {
    value: String,
    expiry: Instant,
    wall_expiry: SystemTime,
}

impl Cache {
    fn with_slot<T>(&self, key: &str, action: impl FnOnce(&mut Slot) -> T) -> T {
        action(self.0.lock().unwrap().entry(key.into()).or_default())
    }

    pub fn invalidate(&self, key: &str) -> Reply {
        self.with_slot(key, |slot| *slot = Slot { invalidations: slot.invalidations + 1, entry: None });
        Ok(String::new())
    }
}

impl Node {
    /// Reads a key from the cache, or else from its owner, which grants a lease.
    pub fn cached_read(&self, key: &str) -> Reply {
        let (now, wall_now) = (Instant::now(), SystemTime::now());
        let before = self.cache.with_slot(key, |slot| slot.clone());
        if let Some(Entry { value, expiry, wall_expiry }) = before.entry {
            // BUG wall-clock-lease: setting the clock back extends the lease, but only for its holder.
            let valid = if bugs::enabled("wall-clock-lease") { wall_now < wall_expiry } else { now < expiry };
            if valid {
                return Ok(value);
            }
        }
        let value =
            self.follow_moves(|| self.call(self.route(key), &format!("lease\t{}\t{key}", self.id)))?;
        self.cache.with_slot(key, |slot| {
            // BUG fill-race: the value is cached although an invalidation has overtaken it.
            if slot.invalidations == before.invalidations || bugs::enabled("fill-race") {
                slot.entry = Some(Entry {
                    value: value.clone(),
                    expiry: now + USABLE,
                    wall_expiry: wall_now + USABLE,
                });
            }
        });
        Ok(value)
    }

    /// Returns once no holder can use these leases any longer.
    pub fn revoke(&self, leases: Vec<(String, HashMap<usize, Instant>)>) {
        for (key, holders) in leases {
            for (holder, expiry) in holders {
                if Instant::now() < expiry && self.call(holder, &format!("invalidate\t{key}")).is_err() {
                    std::thread::sleep(expiry.saturating_duration_since(Instant::now()));
                }
            }
        }
    }
}
