package main

import (
	"math/rand"
	"time"
)

const (
	tickInterval     = 25 * time.Millisecond
	maxEventsPerSync = 128
)

// Role is a replica's part in the current ballot.
type Role string

const (
	Follower  Role = "follower"
	Prober    Role = "prober"
	Candidate Role = "candidate"
	Leader    Role = "leader"
)

// Replica is one node's state. Other goroutines may only read links and send to events.
type Replica struct {
	id      int
	flaw    Flaw
	links   map[int]*Link
	disk    *Disk
	events  chan func()
	effects []func() // messages and responses that wait for the next flush

	promised Ballot
	entries  map[Slot]Entry // the accepted entries after the snapshot, possibly with gaps
	snapshot *Snapshot
	commit   Slot // every slot up to this one is chosen and has been executed
	store    Store

	role           Role
	leader         int    // 0 if unknown
	followedBallot Ballot // the ballot of the most recent known leader
	leaderContact  time.Time
	election       Election
	leadership     *Leadership // nil unless the role is Leader
	catchUp        CatchUp

	incarnation  uint64
	requestCount uint64
	requests     map[string]*Request
}

func newReplica(id int, peers map[int]string, flaw Flaw) *Replica {
	links := map[int]*Link{}
	for peer, address := range peers {
		links[peer] = newLink(address)
	}
	return &Replica{
		id:          id,
		flaw:        flaw,
		links:       links,
		events:      make(chan func(), maxEventsPerSync),
		entries:     map[Slot]Entry{},
		role:        Follower,
		incarnation: rand.Uint64(),
		requests:    map[string]*Request{},
	}
}

// run processes events in groups that share one sync.
func (r *Replica) run() {
	r.resetElectionTimer()
	ticker := time.NewTicker(tickInterval)
	for {
		select {
		case <-ticker.C:
			r.tick()
		case event := <-r.events:
			event()
		}
		for count := len(r.events); count > 0; count-- {
			(<-r.events)()
		}
		r.finishGroup()
	}
}

// finishGroup is the only place where output leaves the replica, and it flushes the log first.
func (r *Replica) finishGroup() {
	if r.role == Leader {
		r.heartbeatIfDue()
	}
	r.disk.flush()
	for _, effect := range r.effects {
		effect()
	}
	r.effects = nil
	r.checkpointIfDue()
}

func (r *Replica) tick() {
	r.expireRequests()
	if r.role == Leader {
		r.retransmit()
		r.expireReads()
	} else if time.Now().After(r.election.deadline) {
		r.onElectionTimeout()
	}
}

func (r *Replica) handle(m Message) {
	switch m.Kind {
	case Probe:
		r.onProbe(m)
	case ProbeGrant:
		r.onProbeGrant(m)
	case Prepare:
		r.onPrepare(m)
	case Promise:
		r.onPromise(m)
	case Accept:
		r.onAccept(m)
	case Accepted:
		r.onAccepted(m)
	case Nack:
		r.observe(m.Ballot)
	case Heartbeat:
		r.onHeartbeat(m)
	case HeartbeatAck:
		r.onHeartbeatAck(m)
	case Fetch:
		r.onFetch(m)
	case Learn:
		r.onLearn(m)
	case Forward:
		r.onForward(m)
	case ReadRequest:
		r.onReadRequest(m)
	case ReadIndex:
		r.onReadIndex(m)
	case Refusal:
		r.onRefusal(m)
	}
}

// send queues a message for a peer. A message to the replica itself is handled immediately.
func (r *Replica) send(to int, m Message) {
	m.From = r.id
	if to == r.id {
		r.handle(m)
		return
	}
	r.effects = append(r.effects, func() { r.links[to].send(m) })
}

func (r *Replica) broadcast(m Message) {
	for peer := range r.links {
		r.send(peer, m)
	}
}

func (r *Replica) quorum() int {
	return (len(r.links)+1)/2 + 1
}
