//! Lets messages arrive when their receiver has changed: it leads again, has restarted, or has fired a trigger of the target.

use crate::presets::ELECTION_MS;
use crate::rng::Rng;
use crate::{Fault, Hold, Replay, Subject, TimedFault, Until};

/// How many election timeouts a type is held at most. Its receiver may be unable to work for that time.
const HELD_TIMEOUTS: u64 = 10;

/// How many election timeouts copies are kept at most.
const COPIED_TIMEOUTS: u64 = 30;

/// Changes about half of the hold and replay faults: each keeps the messages to one receiver, until that node fires a trigger.
pub(super) fn await_receivers(faults: &mut [TimedFault], subject: &Subject, duration_ms: u64, rng: &mut Rng) {
    let election_ms = subject.election_timeout.map_or(ELECTION_MS, |timeout| timeout.as_millis() as u64);
    let declared = subject.triggers.iter().map(|trigger| trigger.name.as_str());
    let triggers = Vec::from_iter(declared.chain([TimedFault::NEW_LEADER, TimedFault::RESTART]));
    for timed in faults {
        let (links, timeouts) = match &mut timed.fault {
            Fault::Hold(Hold { links, .. }) => (links, HELD_TIMEOUTS),
            Fault::Replay(Replay { links, .. }) => (links, COPIED_TIMEOUTS),
            _ => continue,
        };
        if links.is_empty() || rng.one_in(2) {
            continue;
        }

        // Keep only the messages to a single receiver, until a random trigger fires at that node.
        let receiver = links[rng.index(links.len())].to;
        links.retain(|link| link.to == receiver);
        let until = Until::at(receiver, triggers[rng.index(triggers.len())]);
        // After a delay, the receiver has acted on its new state, and that can be undone too.
        let delay_ms = if rng.one_in(2) { 0 } else { rng.between(1, election_ms.max(1)) };
        timed.until = Some(Until { delay_ms, ..until });

        // Extend the fault, so that the trigger has time to fire.
        let longest_ms = election_ms.saturating_mul(timeouts).min(duration_ms.saturating_sub(timed.at_ms));
        timed.for_ms = timed.for_ms.max(longest_ms);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::{FaultKind, Profile, Subject, generate_for};

    #[test]
    fn only_sweeps_keep_messages_until_a_trigger_of_their_receiver() {
        let awaiting = |profile: Profile| {
            let schedules = (0..20).map(|seed| generate_for(seed, &Subject::electing(3), 30_000, &profile));
            let checked = schedules
                .inspect(|schedule| assert!(schedule.check().is_ok() && schedule.end_ms() <= 30_000));
            let mut triggers = BTreeSet::new();
            for timed in checked.flat_map(|schedule| schedule.faults) {
                let Some(until) = &timed.until else { continue };
                assert!(timed.fault.links().iter().all(|link| Some(link.to) == until.node), "{timed:?}");
                triggers.insert(until.trigger.clone());
            }
            Vec::from_iter(triggers)
        };
        let swept = awaiting(Profile::new([FaultKind::Hold, FaultKind::Replay, FaultKind::Kill]));
        assert_eq!(swept, ["append", "election", "new-leader", "restart", "snapshot"]);
        assert!(awaiting(Profile::parse("hold,replay").unwrap()).is_empty());
    }
}
