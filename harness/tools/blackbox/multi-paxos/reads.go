package main

import (
	"sort"
	"time"
)

// Reads bypass the log. The node that receives a read asks the leader for a read index, waits until it has executed
// that slot, and then reads its own store. The leader releases the index only after a quorum has acknowledged a
// heartbeat that was sent after the request arrived, which proves that no later ballot had chosen anything by then.

// PendingRead is a request for a read index that waits for the confirmation of a round.
type PendingRead struct {
	origin  int
	request string
	index   Slot
	round   uint64
	created time.Time
}

func (r *Replica) onReadRequest(m Message) {
	if r.role != Leader {
		r.send(m.From, Message{Kind: Refusal, Request: m.Request})
		return
	}
	l := r.leadership
	index := r.commit
	if index < l.inheritedSlot {
		index = l.inheritedSlot
	}
	if r.flaw != 8 || r.confirmedRound() == l.round {
		l.round++
		l.nextHeartbeat = time.Time{}
	}
	l.reads = append(l.reads, PendingRead{m.From, m.Request, index, l.round, time.Now()})
	r.releaseReads()
}

func (r *Replica) onHeartbeatAck(m Message) {
	if r.leads(m.Ballot) && m.Round > r.leadership.ackedRounds[m.From] {
		r.leadership.ackedRounds[m.From] = m.Round
		r.releaseReads()
	}
}

// confirmedRound returns the latest round that a quorum, including the leader, has acknowledged.
func (r *Replica) confirmedRound() uint64 {
	rounds := []uint64{r.leadership.round}
	for peer := range r.links {
		rounds = append(rounds, r.leadership.ackedRounds[peer])
	}
	sort.Slice(rounds, func(i, j int) bool { return rounds[i] > rounds[j] })
	return rounds[r.quorum()-1]
}

func (r *Replica) releaseReads() {
	l, confirmed := r.leadership, r.confirmedRound()
	for len(l.reads) > 0 && l.reads[0].round <= confirmed {
		read := l.reads[0]
		l.reads = l.reads[1:]
		r.send(read.origin, Message{Kind: ReadIndex, Request: read.request, Commit: read.index})
	}
}

func (r *Replica) expireReads() {
	l := r.leadership
	for len(l.reads) > 0 && time.Since(l.reads[0].created) > requestTimeout {
		l.reads = l.reads[1:]
	}
}

func (r *Replica) onReadIndex(m Message) {
	if request := r.requests[m.Request]; request != nil && !request.confirmed {
		request.confirmed, request.slot = true, m.Commit
		r.serveReads()
	}
}

func (r *Replica) serveReads() {
	r.serveReadsUpTo(r.commit)
}

func (r *Replica) serveReadsUpTo(index Slot) {
	for _, request := range r.requests {
		if request.confirmed && request.slot <= index {
			r.respond(request, r.store.execute(request.command))
		}
	}
}
