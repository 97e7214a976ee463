package main

import "log"

const (
	checkpointSlots    = 128
	largeSnapshotBytes = 4 << 20
)

// restore recovers the replica's state from its data directory.
func (r *Replica) restore(directory string) {
	var records []Record
	r.disk, r.snapshot, records = openDisk(directory)
	r.commit, r.store = r.snapshot.Slot, r.snapshot.Store.clone()
	for _, record := range records {
		r.replay(record)
	}
	log.Printf("recovered with ballot %d and commit index %d", r.promised, r.commit)
}

func (r *Replica) replay(record Record) {
	if record.Promised > r.promised {
		r.promised = record.Promised
	}
	if record.Entry != nil && record.Entry.Slot > r.commit {
		r.entries[record.Entry.Slot] = *record.Entry
	}
	for r.commit < record.Commit {
		r.executeNext()
	}
}

// checkpointIfDue rewrites a large snapshot only when the log is also large, which bounds write amplification.
func (r *Replica) checkpointIfDue() {
	wasteful := r.disk.snapshotBytes > largeSnapshotBytes && r.disk.writtenBytes < r.disk.snapshotBytes/2
	if r.commit < r.snapshot.Slot+checkpointSlots || wasteful {
		return
	}
	log.Printf("taking a snapshot at slot %d", r.commit)
	r.truncate(&Snapshot{Slot: r.commit, Store: r.store.clone()})
	r.checkpoint()
}

// install replaces the store with a peer's snapshot, unless the replica has already executed its slots.
func (r *Replica) install(snapshot *Snapshot) {
	if r.flaw == 12 || snapshot.Slot > r.commit {
		r.store = snapshot.Store.clone()
	}
	if snapshot.Slot <= r.commit {
		return
	}
	log.Printf("installing a snapshot at slot %d", snapshot.Slot)
	r.commit = snapshot.Slot
	r.truncate(snapshot)
	if r.flaw != 7 {
		r.checkpoint()
	}
	if r.flaw == 1 {
		r.serveReadsUpTo(^Slot(0))
	}
	r.serveReads()
}

// truncate discards the entries that a new snapshot covers. Later entries remain, because they may be part of a quorum.
func (r *Replica) truncate(snapshot *Snapshot) {
	r.snapshot = snapshot
	for slot := range r.entries {
		if slot <= snapshot.Slot {
			delete(r.entries, slot)
		}
	}
}

// checkpoint writes the snapshot, and a new log with the acceptor's remaining state.
func (r *Replica) checkpoint() {
	var records []Record
	if r.flaw != 11 {
		records = append(records, Record{Promised: r.promised})
	}
	entries := r.entriesAfter(r.snapshot.Slot)
	for i := range entries {
		records = append(records, Record{Entry: &entries[i]})
	}
	r.disk.checkpoint(r.snapshot, records)
}
