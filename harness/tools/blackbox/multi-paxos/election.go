package main

import (
	"log"
	"math/rand"
	"time"
)

const (
	electionTimeout = 300 * time.Millisecond
	leaderSilence   = 250 * time.Millisecond
	maxBackoff      = 4
)

// Election is the state of an attempt to become the leader. A probe precedes phase 1, so that a node that has merely
// lost contact does not depose a working leader.
type Election struct {
	deadline   time.Time
	attempts   int // the number of ballots observed since a leader was last known
	supporters map[int]bool
	highest    Ballot         // the highest promise among the nodes that granted the probe
	reported   map[Slot]Entry // the entry with the highest ballot that the promises report for each slot
}

// resetElectionTimer allows more time after failed elections, because promises can be large.
func (r *Replica) resetElectionTimer() {
	timeout := electionTimeout + time.Duration(rand.Int63n(int64(electionTimeout)))
	if r.election.attempts > 1 {
		timeout *= time.Duration(r.election.attempts)
	}
	r.election.deadline = time.Now().Add(timeout)
}

func (r *Replica) onElectionTimeout() {
	if r.role == Candidate {
		r.prepare(r.promised.next(r.id))
		return
	}
	r.role, r.leader = Prober, 0
	r.election.supporters, r.election.highest = map[int]bool{}, 0
	r.resetElectionTimer()
	r.broadcast(Message{Kind: Probe})
	r.send(r.id, Message{Kind: ProbeGrant, Ballot: r.promised})
}

func (r *Replica) onProbe(m Message) {
	if r.role != Leader && time.Since(r.leaderContact) >= leaderSilence {
		r.send(m.From, Message{Kind: ProbeGrant, Ballot: r.promised})
	}
}

func (r *Replica) onProbeGrant(m Message) {
	if r.role != Prober {
		return
	}
	r.election.supporters[m.From] = true
	if m.Ballot > r.election.highest {
		r.election.highest = m.Ballot
	}
	if len(r.election.supporters) >= r.quorum() {
		r.prepare(r.election.highest.next(r.id))
	}
}

// prepare is phase 1a, for all slots after the commit index.
func (r *Replica) prepare(ballot Ballot) {
	log.Printf("preparing ballot %d", ballot)
	r.observe(ballot)
	r.role = Candidate
	r.election.supporters, r.election.reported = map[int]bool{}, map[Slot]Entry{}
	request := Message{Kind: Prepare, Ballot: ballot, Commit: r.commit}
	r.broadcast(request)
	r.send(r.id, request)
}

func (r *Replica) onPromise(m Message) {
	if r.role != Candidate || (m.Ballot != r.promised && r.flaw != 2) {
		return
	}
	if m.Snapshot != nil {
		r.install(m.Snapshot)
	}
	for _, entry := range m.Entries {
		if entry.Ballot > r.election.reported[entry.Slot].Ballot {
			r.election.reported[entry.Slot] = entry
		}
	}
	r.election.supporters[m.From] = true
	if len(r.election.supporters) >= r.quorum() {
		r.takeOver()
	}
}

// takeOver proposes the reported commands again in the new ballot, and fills the gaps between them with no-ops.
func (r *Replica) takeOver() {
	last := r.commit
	for slot := range r.election.reported {
		if slot > last {
			last = slot
		}
	}
	r.role, r.leadership = Leader, newLeadership(r.commit, last)
	for r.leadership.lastSlot < last {
		r.propose(r.election.reported[r.leadership.lastSlot+1].Command)
	}
	r.election.reported = nil
	r.setLeader(r.id)
}
