//! SQLite keeps every commit under its safe settings, whatever a power loss takes.

use ordalia_tiers::{needs, nightly};

use crate::machine::{ALL_LOSSES, Machine};

/// It checks its file, prints the number of its commits, and then prints that number after each further commit.
const COMMITS: &str = "import sqlite3
db = sqlite3.connect('db', isolation_level=None)
db.executescript('PRAGMA journal_mode = JOURNAL; PRAGMA synchronous = SYNCHRONOUS; PRAGMA wal_autocheckpoint = 20; '
    'CREATE TABLE IF NOT EXISTS t (n INTEGER PRIMARY KEY, v)')
assert db.execute('PRAGMA integrity_check').fetchall() == [('ok',)]
count, last = db.execute('SELECT count(*), total(n) FROM t').fetchone()
assert last == count * (count + 1) / 2
while True:
    write(1, b'%d\\n' % count)
    count += 1
    db.execute('INSERT INTO t VALUES (?, randomblob(?))', (count, count * 397 % 3000))";

/// The number of power losses after which an acknowledged commit was missing.
fn losses(journal: &str, synchronous: &str, rounds: u64) -> usize {
    let machine = Machine::new();
    let script = COMMITS.replace("JOURNAL", journal).replace("SYNCHRONOUS", synchronous);
    let mut acknowledged = 0;
    let mut missing = 0;
    for (seed, loss) in (0..=rounds).zip(ALL_LOSSES.into_iter().cycle()) {
        let mut node = machine.talk_to_python(&script);
        missing += usize::from(node.hear().parse::<u64>().unwrap() < acknowledged);
        let heard = (0..=seed % 11 + 1).map(|_| node.hear()).last();
        // The time spreads the kills over the steps of a commit.
        std::thread::sleep(std::time::Duration::from_micros(seed * 137 % 2000));
        node.kill();
        acknowledged = node.lines.by_ref().map(Result::unwrap).last().or(heard).unwrap().parse().unwrap();
        machine.supervisor.lose_power(loss, synchronous == "EXTRA", seed).unwrap();
    }
    missing
}

#[needs("python3")]
#[test]
fn commits_are_lost_only_without_syncs() {
    assert_eq!([losses("WAL", "EXTRA", 8), losses("DELETE", "EXTRA", 8)], [0, 0]);
    // With NORMAL, the last commit survives if a checkpoint has just synced it.
    assert_eq!(losses("WAL", "OFF", 1), 1);
}

#[nightly]
#[test]
fn soak() {
    assert_eq!([losses("WAL", "EXTRA", 300), losses("DELETE", "EXTRA", 300)], [0, 0]);
}
