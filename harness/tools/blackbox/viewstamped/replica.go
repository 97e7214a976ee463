package main

import "time"

const (
	tickInterval = 50 * time.Millisecond
	viewTimeout  = 275 * time.Millisecond
)

// A replica is one member of the cluster. Only the goroutine of run uses its
// state; other goroutines submit tasks.
type replica struct {
	id      int
	size    int
	flaw    flaw
	journal *journal
	network *transport
	tasks   chan func()
	calls   map[requestID]*call

	// State that the journal restores.
	view    int
	logView int // the latest view whose initial log this replica has installed
	base    int // the op number of the checkpoint, which precedes entries
	entries []request
	store   *store

	viewState
}

// viewState is the volatile state that is reset in each view.
type viewState struct {
	heard      time.Time         // the start of the view, or the last Prepare
	asked      time.Time         // the last unanswered GetState
	complaints map[int]time.Time // the last StartViewChange of each replica
	votes      map[int]message   // the DoViewChange of each other replica
	tally      int               // the number of DoViewChange messages, with repetitions
	source     int               // the replica whose log the new primary has chosen
	lead       *leadership       // nil unless this replica has started the view
}

func newViewState() viewState {
	return viewState{heard: time.Now(), complaints: map[int]time.Time{}, votes: map[int]message{}}
}

func newReplica(id, size int, bug flaw, disk *journal, network *transport) *replica {
	return &replica{
		id:        id,
		size:      size,
		flaw:      bug,
		journal:   disk,
		network:   network,
		tasks:     make(chan func(), queueSize),
		calls:     map[requestID]*call{},
		store:     new(store).clone(),
		viewState: newViewState(),
	}
}

func (r *replica) quorum() int { return r.size/2 + 1 }

func (r *replica) primary() int { return r.view%r.size + 1 }

// normal reports whether the log is a prefix of that of the current primary.
func (r *replica) normal() bool { return r.logView == r.view }

// run is the event loop. Requests that arrive together share one sync.
func (r *replica) run() {
	ticker := time.NewTicker(tickInterval)
	for {
		select {
		case m := <-r.network.inbox:
			r.handle(m)
		case task := <-r.tasks:
			task()
		case <-ticker.C:
			r.tick()
		}
		r.drain()
		if r.lead != nil {
			r.advance()
		}
		r.checkpointIfDue()
	}
}

// drain handles the events that are already waiting.
func (r *replica) drain() {
	for n := len(r.network.inbox); n > 0; n-- {
		r.handle(<-r.network.inbox)
	}
	for n := len(r.tasks); n > 0; n-- {
		(<-r.tasks)()
	}
}

// tick drives heartbeats, timeouts and retransmissions.
func (r *replica) tick() {
	if r.lead != nil {
		r.tickPrimary()
	} else {
		r.tickViewChange()
	}
	r.driveCalls()
}

// handle dispatches a message. Only requests and replies outlive their view.
func (r *replica) handle(m message) {
	if m.View > r.view {
		r.enterView(m.View)
	}
	if m.View < r.view && m.Kind != kindRequest && m.Kind != kindReply {
		return
	}
	switch m.Kind {
	case kindRequest:
		r.onRequest(m.Request)
	case kindReply:
		r.finish(m.Result)
	case kindPrepare:
		r.onPrepare(m)
	case kindPrepareOK:
		r.onPrepareOK(m)
	case kindStartViewChange:
		r.onStartViewChange(m.From)
	case kindDoViewChange:
		r.onDoViewChange(m)
	case kindGetState:
		r.onGetState(m)
	case kindNewState:
		r.onNewState(m)
	}
}

// send stamps a message and sends it. One to this replica is handled at once.
func (r *replica) send(to int, m message) {
	m.From, m.View = r.id, r.view
	if to == r.id {
		r.handle(m)
	} else {
		r.network.send(to, m)
	}
}

// broadcast sends a message to all other replicas.
func (r *replica) broadcast(m message) {
	for id := 1; id <= r.size; id++ {
		if id != r.id {
			r.send(id, m)
		}
	}
}

// countRecent returns how many of the times are younger than the given age.
func countRecent(times map[int]time.Time, age time.Duration) int {
	count := 0
	for _, t := range times {
		if time.Since(t) < age {
			count++
		}
	}
	return count
}
