package main

import (
	"log"
	"sort"
	"time"
)

// observe promises a ballot if it is higher than the current promise, which ends any role in the old ballot.
func (r *Replica) observe(ballot Ballot) {
	if ballot <= r.promised {
		return
	}
	r.promised = ballot
	r.disk.append(Record{Promised: ballot}, true)
	r.role, r.leader, r.leadership = Follower, 0, nil
	if r.election.attempts < maxBackoff {
		r.election.attempts++
	}
	r.resetElectionTimer()
}

// admit reports whether a proposer's message is current, and rejects it otherwise.
func (r *Replica) admit(m Message) bool {
	if m.Ballot < r.promised {
		r.send(m.From, Message{Kind: Nack, Ballot: r.promised})
		return false
	}
	r.observe(m.Ballot)
	return true
}

// follow admits a message that only a leader sends, and recognizes its sender as the leader.
func (r *Replica) follow(m Message) bool {
	if !r.admit(m) {
		return false
	}
	r.role, r.leaderContact = Follower, time.Now()
	r.setLeader(m.From)
	r.resetElectionTimer()
	return true
}

func (r *Replica) setLeader(leader int) {
	r.leader, r.election.attempts = leader, 0
	if r.followedBallot == r.promised {
		return
	}
	log.Printf("n%d is the leader in ballot %d", leader, r.promised)
	r.followedBallot, r.catchUp = r.promised, CatchUp{}
	r.redirectRequests()
}

// onPrepare is phase 1b. It reports everything that the acceptor knows about the slots after the candidate's commit
// index.
func (r *Replica) onPrepare(m Message) {
	if !r.admit(m) {
		return
	}
	promise := Message{Kind: Promise, Ballot: m.Ballot, Entries: r.entriesAfter(m.Commit)}
	if m.Commit < r.snapshot.Slot && r.flaw != 9 {
		promise.Snapshot = r.snapshot
	}
	r.send(m.From, promise)
}

// onAccept is phase 2b. Slots are independent, so entries can be accepted in any order.
func (r *Replica) onAccept(m Message) {
	if !r.follow(m) {
		return
	}
	response := Message{Kind: Accepted, Ballot: m.Ballot}
	for _, entry := range m.Entries {
		r.accept(entry)
		response.Slots = append(response.Slots, entry.Slot)
	}
	r.send(m.From, response)
}

// accept stores a proposal. A committed slot needs no change: the promise is at least as high as the ballot that
// chose the slot's command, so an admitted proposal carries the same command.
func (r *Replica) accept(entry Entry) {
	if entry.Slot <= r.commit || r.holds(entry) {
		return
	}
	r.entries[entry.Slot] = entry
	r.disk.append(Record{Entry: &entry}, r.flaw != 3 || r.role != Leader)
}

// holds reports whether a proposal is a retransmission of the stored entry.
func (r *Replica) holds(entry Entry) bool {
	stored, exists := r.entries[entry.Slot]
	if r.flaw == 6 {
		return exists && stored.Command.Request == entry.Command.Request
	}
	return exists && stored.Ballot == entry.Ballot
}

func (r *Replica) entriesAfter(slot Slot) []Entry {
	var entries []Entry
	for _, entry := range r.entries {
		if entry.Slot > slot {
			entries = append(entries, entry)
		}
	}
	sort.Slice(entries, func(i, j int) bool { return entries[i].Slot < entries[j].Slot })
	return entries
}
