//! The simulated disk of a node. It decides which writes survive a crash.

use ordalia_node::RecoveredState;

use crate::rng::Rng;

/// Durable records, and those that are not durable yet. Records are kept as typed values, not as bytes: the simulator
/// knows how the checksums of the real storage treat a torn or damaged record, and does the same.
#[derive(Clone, Debug)]
pub(crate) struct Disk<R> {
    durable: RecoveredState<R>,
    /// Not durable yet, in order.
    staged: Vec<R>,
    /// How many of `staged` the next commit makes durable.
    to_sync: usize,
    /// A snapshot that replaces everything before `staged` with the next commit.
    staged_snapshot: Option<Vec<u8>>,
    /// Whether a stored bit was flipped. The next start must detect it.
    damaged: bool,
    /// The number of commits.
    commits: u64,
}

impl<R> Default for Disk<R> {
    fn default() -> Self {
        Self {
            durable: RecoveredState::default(),
            staged: Vec::new(),
            to_sync: 0,
            staged_snapshot: None,
            damaged: false,
            commits: 0,
        }
    }
}

impl<R> Disk<R> {
    pub(crate) fn write_behind(&mut self, record: R) {
        self.staged.push(record);
    }

    pub(crate) fn persist(&mut self, record: R) {
        self.staged.push(record);
        self.to_sync = self.staged.len();
    }

    pub(crate) fn replace(&mut self, state: Vec<u8>, records: Vec<R>) {
        self.staged_snapshot = Some(state);
        self.staged = records;
        self.to_sync = self.staged.len();
    }

    /// Whether there is something to commit.
    pub(crate) fn needs_sync(&self) -> bool {
        self.to_sync > 0 || self.staged_snapshot.is_some()
    }

    /// Makes the records durable that were written with `persist`, and all before them.
    pub(crate) fn commit(&mut self) {
        self.commits += 1;
        if let Some(state) = self.staged_snapshot.take() {
            self.durable.snapshot = Some(state);
            self.durable.records.clear();
        }
        self.durable.records.extend(self.staged.drain(..self.to_sync));
        self.to_sync = 0;
    }

    /// The process ends. A write in progress may be durable in part: its first records survive, the next is torn and
    /// is cut off at the next start. A snapshot survives as a whole or not at all.
    pub(crate) fn crash(&mut self, writing: bool, rng: &mut Rng) {
        if writing && self.staged_snapshot.is_some() {
            if rng.chance(0.5) {
                self.commit();
            }
        } else if writing {
            let whole = rng.up_to(self.to_sync as u64) as usize;
            self.durable.records.extend(self.staged.drain(..whole));
        }
        self.staged.clear();
        self.staged_snapshot = None;
        self.to_sync = 0;
    }

    /// A write fails because the disk is full, and the process ends. The first records survive, as after a crash. A
    /// snapshot does not: it is written to a new file beside the old one.
    pub(crate) fn crash_full(&mut self, rng: &mut Rng) {
        self.crash(self.staged_snapshot.is_none(), rng);
    }

    /// The number of commits. Each is one fsync.
    pub(crate) fn commits(&self) -> u64 {
        self.commits
    }

    /// Flips a bit. False if nothing is stored.
    pub(crate) fn damage(&mut self) -> bool {
        self.damaged |= self.durable.snapshot.is_some() || !self.durable.records.is_empty();
        self.damaged
    }

    /// Whether a bit was flipped. Then the node cannot start any more.
    pub(crate) fn is_damaged(&self) -> bool {
        self.damaged
    }

    /// What the node recovers at its start. `None` if the checksums show damage.
    pub(crate) fn recover(&self) -> Option<&RecoveredState<R>> {
        (!self.damaged).then_some(&self.durable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::Purpose;

    fn records(disk: &Disk<u32>) -> Vec<u32> {
        disk.recover().unwrap().records.clone()
    }

    #[test]
    fn records_without_a_sync_are_lost() {
        let mut rng = Rng::new(1, Purpose::Disk);
        let mut disk = Disk::default();
        disk.persist(1);
        disk.write_behind(2);
        disk.commit();
        disk.crash(false, &mut rng);
        assert_eq!(records(&disk), [1]);
    }

    #[test]
    fn a_write_in_progress_survives_in_part_and_in_order() {
        let mut rng = Rng::new(1, Purpose::Disk);
        let mut survived = [0; 4];
        for _ in 0..200 {
            let mut disk = Disk::default();
            for record in 1..=3 {
                disk.persist(record);
            }
            disk.write_behind(4);
            disk.crash(true, &mut rng);
            let records = records(&disk);
            assert_eq!(records, (1..=records.len() as u32).collect::<Vec<_>>());
            survived[records.len()] += 1;
        }
        assert!(survived.iter().all(|count| *count > 10), "{survived:?}");
    }

    #[test]
    fn a_snapshot_is_atomic() {
        let mut rng = Rng::new(1, Purpose::Disk);
        let mut kept = [0; 2];
        for _ in 0..100 {
            let mut disk = Disk::default();
            disk.persist(1);
            disk.commit();
            disk.replace(vec![7], vec![2]);
            disk.crash(true, &mut rng);
            let found = disk.recover().unwrap();
            match found.snapshot {
                None => assert_eq!(found.records, [1]),
                Some(_) => assert_eq!(found.records, [2]),
            }
            kept[usize::from(found.snapshot.is_some())] += 1;
        }
        assert!(kept.iter().all(|count| *count > 10), "{kept:?}");
    }

    #[test]
    fn a_full_disk_takes_some_records_and_no_snapshot() {
        let mut rng = Rng::new(1, Purpose::Disk);
        let mut survived = [0; 3];
        for _ in 0..200 {
            let mut disk = Disk::default();
            disk.persist(1);
            disk.persist(2);
            disk.crash_full(&mut rng);
            assert!(!disk.needs_sync());
            survived[records(&disk).len()] += 1;
            disk.replace(vec![7], vec![3]);
            disk.crash_full(&mut rng);
            assert_eq!(disk.recover().unwrap().snapshot, None);
        }
        assert!(survived.iter().all(|count| *count > 20), "{survived:?}");
    }

    #[test]
    fn damage_is_detected() {
        let mut disk = Disk::default();
        assert!(!disk.damage(), "there was nothing to damage");
        disk.persist(1);
        disk.commit();
        assert!(disk.damage() && disk.recover().is_none());
    }
}
