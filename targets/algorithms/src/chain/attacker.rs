//! An attacker that mines in secret to revert a payment that is z blocks deep.
//!
//! Source: Nakamoto 2008, §11. With a fraction q of the hash power against p = 1 − q, the attacker catches up
//! with probability (q/p)^z. This attacker starts a *race* at every block of the honest chain and reports
//! each outcome. It counts its blocks but never publishes them, so the honest nodes are unaffected.

use std::collections::BTreeMap;

use ordalia_node::{Env, NodeEvent, NodeEventKind, StartError, TheoreticalCost};
use ordalia_vocabulary::ledger::RACE;

use crate::chain::{ATTACKER, DEFICIT, INTERVAL, Out, Timer, exponential};

/// The attacker gives up a race when it has fallen this many blocks further behind.
const HOPELESS: u64 = 25;

#[derive(Debug)]
pub(crate) struct Attacker {
    /// The ratio of attacker to honest mining power: q/p.
    odds: f64,
    deficit: u64,
    /// The height of the honest chain, and how far behind it each race is.
    height: Option<u64>,
    races: Vec<u64>,
}

impl Attacker {
    pub fn new(options: &BTreeMap<String, String>) -> Result<Option<Self>, StartError> {
        let percent = ATTACKER.read_number(options, 0..=90)? as f64;
        let deficit = DEFICIT.read_number(options, 1..=100)?;
        Ok((percent > 0.0).then(|| Self {
            odds: percent / (100.0 - percent),
            deficit,
            height: None,
            races: Vec::new(),
        }))
    }

    pub fn theory(&self) -> TheoreticalCost {
        TheoreticalCost {
            metric: "caught_up",
            formula: "(q/p)^z",
            value: self.odds.min(1.0).powi(self.deficit as i32),
        }
    }

    pub fn start_lottery(&self, env: &mut Env, out: &mut Out) {
        out.set_timer(Timer::MinedSecretly, exponential(INTERVAL.div_f64(self.odds), env));
    }

    pub fn mine(&mut self, env: &mut Env, out: &mut Out) {
        self.start_lottery(env, out);
        for behind in &mut self.races {
            *behind -= 1;
        }
        self.end_races(out);
    }

    pub fn on_height(&mut self, height: u64, out: &mut Out) {
        for _ in self.height.replace(height).unwrap_or(height)..height {
            for behind in &mut self.races {
                *behind += 1;
            }
            self.races.push(self.deficit);
        }
        self.end_races(out);
    }

    fn end_races(&mut self, out: &mut Out) {
        let ended = self.races.extract_if(.., |behind| *behind == 0 || *behind > self.deficit + HOPELESS);
        for behind in ended {
            out.node_event(NodeEvent::new(0, NodeEventKind::Ok, RACE, behind == 0));
        }
    }
}
