package main

import (
	"log"
	"time"
)

// transferTimeout is the time after which a GetState is repeated.
const transferTimeout = 300 * time.Millisecond

// onPrepare appends the entries of the primary, or asks for what is missing.
func (r *replica) onPrepare(m message) {
	if !r.normal() && r.flaw == earlyLogView {
		rec := r.newRecord(r.op(), nil)
		rec.LogView = r.view
		r.journal.append(rec)
		r.journal.sync()
	}
	if !r.normal() || m.After > r.op() {
		r.requestState(m.From)
	} else if m.end() > r.op() {
		r.save(r.newRecord(r.op(), m.Entries[r.op()-m.After:]))
	}
	if r.normal() || r.flaw == commitBeforeRepair {
		r.commitTo(m.Commit)
	}
	r.heard = time.Now()
	r.acknowledge(m.Round)
}

// acknowledge confirms the view, and also the log if it belongs to that view.
func (r *replica) acknowledge(round int) {
	m := message{Kind: kindPrepareOK, Round: round}
	if r.normal() {
		m.Op = r.op()
	}
	r.send(r.primary(), m)
}

// trustedOp returns how far the log certainly matches that of the current view.
func (r *replica) trustedOp() int {
	if r.normal() {
		return r.op()
	}
	return r.store.Commit
}

// requestState starts a state transfer. The log is kept until the answer is
// there, because another view change may need it.
func (r *replica) requestState(from int) {
	if r.flaw == singleGetState && !r.asked.IsZero() {
		return
	}
	if time.Since(r.asked) > transferTimeout {
		r.asked = time.Now()
		r.send(from, message{Kind: kindGetState, After: r.trustedOp()})
	}
}

// onGetState sends the whole rest of the log, with a snapshot if necessary:
// from the primary to a backup, or from a voter to the new primary.
func (r *replica) onGetState(m message) {
	if r.lead == nil && m.From != r.primary() {
		return
	}
	answer := message{Kind: kindNewState, After: m.After, Commit: r.store.Commit}
	if m.After < r.base {
		answer.Snapshot, answer.After = r.snapshot(), r.store.Commit
	}
	answer.Entries = r.entriesAfter(answer.After)
	r.send(m.From, answer)
}

// onNewState completes a state transfer, after which the replica is normal.
func (r *replica) onNewState(m message) {
	if r.flaw == singleGetState {
		r.asked = time.Time{}
	}
	if !r.wantsState(m) {
		return
	}
	r.install(m)
	r.asked = time.Time{}
	if r.primary() == r.id {
		r.startView()
		return
	}
	log.Printf("backup in view %d", r.view)
	r.acknowledge(0)
	r.driveCalls()
}

// wantsState rejects a transfer that is obsolete or would leave a gap.
func (r *replica) wantsState(m message) bool {
	if r.primary() == r.id && (r.normal() || m.From != r.source) {
		return false
	}
	if r.normal() && m.end() <= r.op() {
		return false
	}
	return m.Snapshot != nil || m.After <= r.trustedOp()
}

// install stores a transferred log and its view in one atomic step.
func (r *replica) install(m message) {
	rec := record{View: r.view, LogView: r.view, Commit: m.Commit}
	if keep := r.trustedOp(); m.After <= keep {
		rec.After, rec.Entries = keep, m.Entries[keep-m.After:]
	} else {
		log.Printf("installing snapshot at op %d", m.After)
		rec.Snapshot, rec.After, rec.Entries = m.Snapshot, m.After, m.Entries
	}
	if r.flaw == unsyncedTransfer && rec.Snapshot == nil && r.primary() != r.id {
		r.journal.append(rec)
		r.apply(rec)
		return
	}
	r.save(rec)
}
