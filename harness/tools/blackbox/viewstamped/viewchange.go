package main

import (
	"log"
	"net/http"
	"time"
)

// maxBackoff limits the factor by which failed views extend the timeout.
const maxBackoff = 4

// tickViewChange repeats the vote, and complains if the primary is silent.
func (r *replica) tickViewChange() {
	if !r.normal() {
		r.broadcast(r.vote())
	}
	if time.Since(r.heard) > r.patience() {
		r.broadcast(message{Kind: kindStartViewChange})
		r.onStartViewChange(r.id)
	}
}

// patience returns how long the primary may be silent.
func (r *replica) patience() time.Duration {
	factor := 1 + (r.view-r.logView)/2
	if factor > maxBackoff {
		factor = maxBackoff
	}
	return time.Duration(factor) * viewTimeout
}

// onStartViewChange leaves the view when a quorum complains. A complaint is
// not binding, so an isolated backup does not disrupt the others.
func (r *replica) onStartViewChange(from int) {
	r.complaints[from] = time.Now()
	if countRecent(r.complaints, viewTimeout) >= r.quorum() {
		r.enterView(r.view + 1)
	}
}

// enterView durably abandons all earlier views, and votes in the new one.
func (r *replica) enterView(view int) {
	if r.lead != nil && r.flaw == refusePrepared {
		for _, q := range r.entriesAfter(r.store.Commit) {
			r.reply(q.Origin, result{ID: q.ID, Status: http.StatusServiceUnavailable})
		}
	}
	log.Printf("entering view %d", view)
	rec := r.newRecord(r.op(), nil)
	rec.View = view
	r.save(rec)
	r.viewState = newViewState()
	r.broadcast(r.vote())
}

// vote describes the log, which cannot change until the view has started.
func (r *replica) vote() message {
	return message{Kind: kindDoViewChange, From: r.id, LogView: r.logView, Op: r.op()}
}

// onDoViewChange lets the new primary adopt the best log of a quorum.
func (r *replica) onDoViewChange(m message) {
	if r.primary() != r.id || r.normal() {
		return
	}
	r.votes[m.From] = m
	r.tally++
	voters := len(r.votes)
	if r.flaw == recountedVotes {
		voters = r.tally
	}
	if voters+1 < r.quorum() {
		return
	}
	if r.source == 0 {
		r.source = r.bestVote().From
	}
	if r.source != r.id {
		r.requestState(r.source)
		return
	}
	rec := r.newRecord(r.op(), nil)
	rec.LogView = r.view
	r.save(rec)
	r.startView()
}

// bestVote returns the vote with the most recent log, preferring the own one.
func (r *replica) bestVote() message {
	best := r.vote()
	for _, vote := range r.votes {
		if r.moreRecent(vote, best) {
			best = vote
		}
	}
	return best
}

// moreRecent reports whether the log of vote a supersedes that of vote b.
func (r *replica) moreRecent(a, b message) bool {
	if a.LogView == b.LogView || (r.flaw == longestLog && a.Op != b.Op) {
		return a.Op > b.Op
	}
	return a.LogView > b.LogView
}

// startView begins to lead. The first Prepare announces the view.
func (r *replica) startView() {
	log.Printf("primary of view %d", r.view)
	r.lead = newLeadership(r.op())
	r.driveCalls()
}
