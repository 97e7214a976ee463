package main

import "log"

// checkpointInterval is the number of executed entries between checkpoints.
const checkpointInterval = 200

// op returns the op number of the last log entry.
func (r *replica) op() int { return r.base + len(r.entries) }

// entriesAfter returns a copy of the log entries that follow an op number.
func (r *replica) entriesAfter(op int) []request {
	return append([]request(nil), r.entries[op-r.base:]...)
}

// newRecord returns a record that keeps the view state and replaces the log
// entries after an op number.
func (r *replica) newRecord(after int, entries []request) record {
	return record{View: r.view, LogView: r.logView, Commit: r.store.Commit, After: after, Entries: entries}
}

// save makes a record durable and then applies it.
func (r *replica) save(rec record) {
	if rec.Snapshot != nil {
		r.journal.replace(rec)
	} else {
		r.journal.append(rec)
		r.journal.sync()
	}
	r.apply(rec)
}

// apply changes the state in memory as a record describes.
func (r *replica) apply(rec record) {
	r.view, r.logView = rec.View, rec.LogView
	if rec.Snapshot != nil {
		r.base, r.entries = rec.After, nil
		if rec.Snapshot.Commit > r.store.Commit {
			r.store = rec.Snapshot.clone()
		}
	}
	r.entries = append(r.entries[:rec.After-r.base], rec.Entries...)
	r.commitTo(rec.Commit)
}

// restore replays the journal. A former primary never resumes its view,
// because it has forgotten which round numbers it has used.
func (r *replica) restore(records []record) {
	for _, rec := range records {
		r.apply(rec)
	}
	log.Printf("replica %d starting in view %d", r.id, r.view)
	if r.view == 0 || (r.normal() && r.primary() == r.id) {
		r.enterView(r.view + 1)
	}
}

// commitTo executes the log up to an op number. The primary sends the results.
func (r *replica) commitTo(op int) {
	for r.store.Commit < op && r.store.Commit < r.op() {
		q := r.entries[r.store.Commit-r.base]
		res := r.store.execute(q)
		if r.flaw == reusedClients {
			res.ID = q.ID
		}
		if r.lead != nil {
			r.reply(q.Origin, res)
		}
	}
}

// snapshot returns a copy of the state machine.
func (r *replica) snapshot() *store {
	s := r.store.clone()
	if r.flaw == lostClientTable {
		s.Clients = nil
	}
	return s
}

// checkpointIfDue replaces the executed part of the log with a snapshot.
func (r *replica) checkpointIfDue() {
	commit := r.store.Commit
	if commit-r.base < checkpointInterval {
		return
	}
	log.Printf("writing checkpoint at op %d", commit)
	rec := r.newRecord(commit, r.entriesAfter(commit))
	rec.Snapshot = r.snapshot()
	r.save(rec)
}
