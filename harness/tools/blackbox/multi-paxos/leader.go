package main

import "time"

const (
	heartbeatInterval  = 50 * time.Millisecond
	retransmitInterval = 250 * time.Millisecond
	maxProposals       = 256
)

// Leadership is the leader's state for one ballot. It lasts until the leader observes a higher ballot.
type Leadership struct {
	lastSlot      Slot // the last slot with a proposal
	inheritedSlot Slot // the last slot that an earlier ballot may have chosen
	proposals     map[Slot]*Proposal
	nextHeartbeat time.Time
	nextResend    time.Time

	round       uint64         // the latest confirmation round for reads
	ackedRounds map[int]uint64 // the latest round that each peer has acknowledged
	reads       []PendingRead
}

// Proposal is an entry that the leader has not committed yet.
type Proposal struct {
	entry     Entry
	acceptors map[int]bool
	created   time.Time
}

func newLeadership(commit, inheritedSlot Slot) *Leadership {
	return &Leadership{
		lastSlot:      commit,
		inheritedSlot: inheritedSlot,
		proposals:     map[Slot]*Proposal{},
		ackedRounds:   map[int]uint64{},
	}
}

// leads reports whether the replica is the leader in the given ballot.
func (r *Replica) leads(ballot Ballot) bool {
	return r.role == Leader && r.promised == ballot
}

func (r *Replica) onForward(m Message) {
	if m.Command == nil {
		return
	}
	if r.role != Leader || len(r.leadership.proposals) >= maxProposals {
		r.send(m.From, Message{Kind: Refusal, Request: m.Command.Request})
		return
	}
	if request := r.requests[m.Command.Request]; request != nil {
		request.slot = r.leadership.lastSlot + 1
	}
	r.propose(*m.Command)
}

// propose is phase 2a for the next free slot. It does not wait for earlier slots.
func (r *Replica) propose(command Command) {
	r.leadership.lastSlot++
	entry := Entry{Slot: r.leadership.lastSlot, Ballot: r.promised, Command: command}
	r.leadership.proposals[entry.Slot] = &Proposal{entry: entry, acceptors: map[int]bool{}, created: time.Now()}
	r.broadcast(Message{Kind: Accept, Ballot: r.promised, Entries: []Entry{entry}})
	r.accept(entry)
	r.send(r.id, Message{Kind: Accepted, Ballot: r.promised, Slots: []Slot{entry.Slot}})
}

func (r *Replica) onAccepted(m Message) {
	if !r.leads(m.Ballot) {
		return
	}
	for _, slot := range m.Slots {
		if proposal := r.leadership.proposals[slot]; proposal != nil {
			proposal.acceptors[m.From] = true
		}
	}
	r.commitWhile(r.hasQuorum)
	r.retireProposals()
}

func (r *Replica) hasQuorum(slot Slot) bool {
	proposal := r.leadership.proposals[slot]
	return proposal != nil && len(proposal.acceptors) >= r.quorum()
}

// retireProposals forgets the committed proposals, and announces them without waiting for the heartbeat timer.
func (r *Replica) retireProposals() {
	for slot := r.commit; r.leadership.proposals[slot] != nil; slot-- {
		delete(r.leadership.proposals, slot)
		r.leadership.nextHeartbeat = time.Time{}
	}
}

func (r *Replica) heartbeatIfDue() {
	if time.Now().Before(r.leadership.nextHeartbeat) {
		return
	}
	r.leadership.nextHeartbeat = time.Now().Add(heartbeatInterval)
	r.broadcast(Message{Kind: Heartbeat, Ballot: r.promised, Commit: r.commit, Round: r.leadership.round})
}

func (r *Replica) retransmit() {
	if time.Now().Before(r.leadership.nextResend) {
		return
	}
	r.leadership.nextResend = time.Now().Add(retransmitInterval)
	for peer := range r.links {
		if entries := r.overdueEntries(peer); len(entries) > 0 {
			r.send(peer, Message{Kind: Accept, Ballot: r.promised, Entries: entries})
		}
	}
}

func (r *Replica) overdueEntries(peer int) []Entry {
	var overdue batch
	for slot := r.commit + 1; slot <= r.leadership.lastSlot && !overdue.full(); slot++ {
		proposal := r.leadership.proposals[slot]
		if !proposal.acceptors[peer] && !r.hasQuorum(slot) && time.Since(proposal.created) >= retransmitInterval {
			overdue.add(proposal.entry)
		}
	}
	return overdue.entries
}
