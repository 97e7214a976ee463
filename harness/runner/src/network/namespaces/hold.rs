//! Buffers a link's packets during a `Stall`, `Discard` or `Abandon` cut. These modes are used for partition rounds,
//! which are brief partitions in rapid succession.
//!
//! TCP retransmits a dropped packet only after a backoff of at least 200 ms, which is longer than many rounds. A held
//! packet, by contrast, arrives as soon as the link is restored. Holding also avoids updating the router's rules, which
//! requires spawning `nft`.

use std::collections::BTreeMap;
use std::mem::take;
use std::time::Duration;

use ordalia_nemesis::{CutMode, PacketAction, ShaperPacket};

use super::nfqueue::Packet;
use super::segment::{self, Flow};

/// Maximum number of packets held per link. Excess packets are dropped, like in a router with a full buffer.
const MAX_PACKETS: usize = 512;
/// Maximum time that an abandoned connection's packets are delayed after the link is restored.
const MAX_LATENESS: Duration = Duration::from_secs(1);

/// One link's held packets. Times are relative to an arbitrary fixed origin.
#[derive(Debug, Default)]
pub(super) struct Hold {
    /// The active cut, or `None` if the link is not cut.
    mode: Option<CutMode>,
    packets: Vec<Packet>,
    /// Packets from abandoned connections, awaiting late delivery.
    late: Vec<Packet>,
    /// When the `late` packets are delivered, unless another cut starts first.
    late_until: Option<Duration>,
    /// Actions that are ready to be executed.
    due: Vec<PacketAction<Packet>>,
    /// Total number of packets intercepted during cuts.
    pub(super) count: u64,
}

impl Hold {
    pub(super) fn is_holding(&self) -> bool {
        self.mode.is_some()
    }

    /// Starts, changes or ends the cut. The previous mode determines what happens to the packets held so far.
    pub(super) fn set(&mut self, mode: Option<CutMode>, now: Duration) {
        match std::mem::replace(&mut self.mode, mode) {
            previous if previous == mode => return,
            // A new cut is starting, so deliver the late packets now. Stale requests do the most damage just before a
            // cut, when the sender has no time to correct their effect.
            None => self.deliver_late(),
            Some(CutMode::Discard) => {
                let lost = self.reset_connections(true);
                self.due.extend(lost.into_iter().map(PacketAction::Drop));
            }
            Some(CutMode::Abandon) => {
                let late = self.reset_connections(false);
                self.late.extend(late);
            }
            Some(_) => {}
        }
        if mode.is_none() {
            self.due.extend(take(&mut self.packets).into_iter().map(PacketAction::Pass));
            self.late_until = (!self.late.is_empty()).then_some(now + MAX_LATENESS);
        }
    }

    /// Accepts an action from the traffic shaper. During a cut, packets are held and duplicates are discarded.
    pub(super) fn offer(&mut self, action: PacketAction<Packet>) {
        match action {
            PacketAction::Pass(packet) if self.is_holding() => {
                self.count += 1;
                if self.packets.len() + self.late.len() < MAX_PACKETS {
                    self.packets.push(packet);
                } else {
                    self.due.push(PacketAction::Drop(packet));
                }
            }
            PacketAction::Copy(_) if self.is_holding() => {}
            action => self.due.push(action),
        }
    }

    /// Returns when late packets are due.
    pub(super) fn next_time(&self) -> Option<Duration> {
        self.late_until
    }

    pub(super) fn take_due(&mut self, now: Duration) -> Vec<PacketAction<Packet>> {
        if self.late_until.is_some_and(|until| until <= now) {
            self.deliver_late();
        }
        take(&mut self.due)
    }

    fn deliver_late(&mut self) {
        self.late_until = None;
        self.due.extend(take(&mut self.late).into_iter().map(PacketAction::Pass));
    }

    /// Resets each connection for which data is being held, at the sender and optionally at the receiver. Removes and
    /// returns the held packets of those connections, along with all held non-TCP packets.
    fn reset_connections(&mut self, resets_receiver: bool) -> Vec<Packet> {
        // For each flow with data, its first data segment and its last packet.
        let mut flows = BTreeMap::<Flow, (&Packet, &Packet)>::new();
        for packet in &self.packets {
            let Some(flow) = segment::flow(&packet.bytes) else { continue };
            if packet.stream_bytes() > 0 || flows.contains_key(&flow) {
                flows.entry(flow).or_insert((packet, packet)).1 = packet;
            }
        }
        for (first, last) in flows.values() {
            let mut resets = Vec::from_iter(segment::reset_for_sender(&last.bytes));
            if resets_receiver {
                resets.extend(segment::reset_for_receiver(&first.bytes));
            }
            self.due
                .extend(resets.into_iter().map(|bytes| PacketAction::Copy(Packet { id: last.id, bytes })));
        }

        let reset = Vec::from_iter(flows.into_keys());
        let is_removed =
            |packet: &mut Packet| segment::flow(&packet.bytes).is_none_or(|flow| reset.contains(&flow));
        self.packets.extract_if(.., is_removed).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::ZERO;

    /// Returns a restored link that held one data segment from 10.0.0.1 to 10.0.0.2 during a cut in `mode`.
    fn restored_after(mode: CutMode) -> Hold {
        let ip = [0x45, 0, 0, 41, 0, 0, 0, 0, 64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2];
        let tcp = [0, 1, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0x50, 0x18, 0, 0, 0, 0, 0, 0];
        let mut hold = Hold::default();
        hold.set(Some(mode), NOW);
        hold.offer(PacketAction::Pass(Packet { id: 1, bytes: [&ip[..], &tcp, &[7]].concat() }));
        assert_eq!(hold.take_due(NOW), []);
        hold.set(None, NOW);
        hold
    }

    fn actions(hold: &mut Hold, now: Duration) -> Vec<String> {
        let describe = |action| match action {
            PacketAction::Pass(_) => "pass".to_owned(),
            PacketAction::Drop(_) => "drop".to_owned(),
            PacketAction::Copy(Packet { bytes, .. }) => format!("reset {}", bytes[19]),
        };
        hold.take_due(now).into_iter().map(describe).collect()
    }

    #[test]
    fn stalled_packets_arrive_when_the_cut_ends() {
        assert_eq!(actions(&mut restored_after(CutMode::Stall), NOW), ["pass"]);
    }

    #[test]
    fn discard_resets_both_ends_and_drops_the_data() {
        assert_eq!(actions(&mut restored_after(CutMode::Discard), NOW), ["reset 1", "reset 2", "drop"]);
    }

    #[test]
    fn abandoned_data_arrives_at_the_next_cut() {
        let mut hold = restored_after(CutMode::Abandon);
        assert_eq!(actions(&mut hold, NOW), ["reset 1"]);
        hold.set(Some(CutMode::Stall), NOW);
        assert_eq!(actions(&mut hold, NOW), ["pass"]);
    }

    #[test]
    fn abandoned_data_arrives_even_without_another_cut() {
        let mut hold = restored_after(CutMode::Abandon);
        hold.take_due(NOW);
        assert_eq!(actions(&mut hold, MAX_LATENESS), ["pass"]);
    }
}
