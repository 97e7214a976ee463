//! Link faults: cuts, delays, losses, duplicates, reordering, limited bandwidth, held types and replays.

use std::collections::BTreeSet;

use ordalia_nemesis::{EvidenceItem, Link, LinkChange, Outcome};

use crate::world::World;

impl World<'_> {
    pub(super) fn begin_change(&mut self, fault: u64, links: &[Link], change: LinkChange) -> Outcome {
        let timed = usize::try_from(fault).ok().and_then(|fault| self.settings.schedule.faults.get(fault));
        match timed.is_some_and(|timed| timed.until.is_some()) {
            true => {
                for link in links {
                    self.network.change_until_trigger(*link, fault, change);
                }
            }
            false => {
                for link in links {
                    self.network.change(*link, fault, change);
                }
            }
        }
        // A cut is always effective. Every other fault must affect a message.
        let is_cut = matches!(change, LinkChange::Cut(_));
        Outcome { effective: is_cut.then_some(true), ..Outcome::default() }
    }

    /// Takes the change back, and sends the messages that the links held.
    pub(super) fn end_change(
        &mut self,
        fault: u64,
        links: &[Link],
        change: LinkChange,
        affected: u64,
    ) -> Outcome {
        let held = match change {
            LinkChange::Hold(number) => self.type_names(links, fault, number),
            _ => BTreeSet::new(),
        };
        for link in links {
            for (number, message) in self.network.restore(*link, fault) {
                self.put_on_link(*link, number, message);
            }
        }
        let is_cut = matches!(change, LinkChange::Cut(_));
        let traffic = EvidenceItem::SimulatedTraffic { messages_affected: affected, held_types: held };
        Outcome::observed(affected > 0 && !is_cut, traffic)
    }

    /// The names of the type that appeared on each of these links as the n-th.
    fn type_names(&self, links: &[Link], fault: u64, number: u8) -> BTreeSet<String> {
        links
            .iter()
            .filter_map(|link| self.network.type_name(*link, fault, number))
            .map(str::to_owned)
            .collect()
    }

    /// The number of messages on these links that faults have affected so far.
    pub(super) fn affected_messages(&self, links: &[Link]) -> u64 {
        links.iter().map(|link| self.network.affected(*link)).sum()
    }
}
