package main

import "time"

const (
	minFetchTimeout = 200 * time.Millisecond
	maxFetchTimeout = 1600 * time.Millisecond
)

// CatchUp tracks a follower's outstanding request for chosen entries. The zero value means that there is none.
type CatchUp struct {
	sent    time.Time
	timeout time.Duration
}

// commitWhile executes consecutive slots for as long as they are known to be chosen. The commit record needs no
// sync, because a replica that loses it learns the same commands again.
func (r *Replica) commitWhile(chosen func(Slot) bool) {
	before := r.commit
	for chosen(r.commit + 1) {
		r.executeNext()
	}
	if r.commit > before {
		r.disk.append(Record{Commit: r.commit}, false)
		r.serveReads()
	}
}

func (r *Replica) executeNext() {
	r.commit++
	command := r.entries[r.commit].Command
	r.completeWrite(r.commit, command, r.store.execute(command))
}

func (r *Replica) onHeartbeat(m Message) {
	if !r.follow(m) {
		return
	}
	r.send(m.From, Message{Kind: HeartbeatAck, Ballot: m.Ballot, Round: m.Round})
	r.advance(m)
}

// advance adopts the leader's commit index. Only entries from the leader's own ballot are certain to be the chosen
// ones, so the follower fetches all others.
func (r *Replica) advance(m Message) {
	r.commitWhile(func(slot Slot) bool { return slot <= m.Commit && r.entries[slot].Ballot == m.Ballot })
	if r.commit < m.Commit && !r.awaitsFetch() {
		r.fetch()
	}
}

func (r *Replica) awaitsFetch() bool {
	if r.flaw == 5 {
		return !r.catchUp.sent.IsZero()
	}
	return time.Since(r.catchUp.sent) < r.catchUp.timeout
}

func (r *Replica) fetch() {
	r.catchUp.sent = time.Now()
	if r.catchUp.timeout == 0 {
		r.catchUp.timeout = minFetchTimeout
	} else if r.catchUp.timeout < maxFetchTimeout {
		r.catchUp.timeout *= 2
	}
	r.send(r.leader, Message{Kind: Fetch, Commit: r.commit})
}

func (r *Replica) onFetch(m Message) {
	if r.role != Leader {
		return
	}
	response := Message{Kind: Learn, Ballot: r.promised, Commit: r.commit}
	if m.Commit < r.snapshot.Slot {
		response.Snapshot = r.snapshot
	} else {
		response.Entries = r.chosenAfter(m.Commit)
	}
	r.send(m.From, response)
}

func (r *Replica) chosenAfter(slot Slot) []Entry {
	var chosen batch
	for slot++; slot <= r.commit && !chosen.full(); slot++ {
		chosen.add(r.entries[slot])
	}
	return chosen.entries
}

func (r *Replica) onLearn(m Message) {
	if !r.follow(m) {
		return
	}
	before := r.commit
	if m.Snapshot != nil {
		r.install(m.Snapshot)
	}
	r.learn(m.Entries)
	// The response to a repeated request must not start a second chain of requests.
	if r.commit > before || r.commit >= m.Commit || r.flaw == 5 {
		r.catchUp = CatchUp{}
	}
	r.advance(m)
}

// learn stores and executes consecutive chosen entries.
func (r *Replica) learn(entries []Entry) {
	last := r.commit
	for i := range entries {
		if entries[i].Slot == last+1 {
			last++
			r.entries[last] = entries[i]
			r.disk.append(Record{Entry: &entries[i]}, false)
		}
	}
	r.commitWhile(func(slot Slot) bool { return slot <= last })
}
