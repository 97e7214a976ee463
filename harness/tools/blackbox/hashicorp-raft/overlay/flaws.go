package raft

import "fmt"

// The names of the planted bugs, which README.md and HELD-OUT.md describe.
const (
	noFlaw             = "none"
	voteForgotten      = "vote-forgotten"
	voteByIndex        = "vote-by-index"
	appendByIndex      = "append-by-index"
	heartbeatCommits   = "heartbeat-commits"
	duplicateTruncates = "duplicate-truncates"
	leaseRead          = "lease-read"
	earlyRead          = "early-read"
	inflightRetried    = "inflight-retried"
	unsyncedSnapshot   = "unsynced-snapshot"
	shortSnapshot      = "short-snapshot"

	VolatileTruncation = "held-out-1"
	lateVotes          = "held-out-2"
	FatalTornTail      = "held-out-3"
	membersForgotten   = "held-out-4"
)

// flaw is the selected bug.
var flaw = noFlaw

// SelectFlaw enables a bug. It must precede any other use of the package.
func SelectFlaw(name string) error {
	switch name {
	case noFlaw, voteForgotten, voteByIndex, appendByIndex, heartbeatCommits,
		duplicateTruncates, leaseRead, earlyRead, inflightRetried, unsyncedSnapshot, shortSnapshot,
		VolatileTruncation, lateVotes, FatalTornTail, membersForgotten:
		flaw = name
		return nil
	}
	return fmt.Errorf("unknown flaw %q", name)
}

// HasFlaw reports whether a bug is selected. It serves the bugs in the server.
func HasFlaw(name string) bool {
	return flaw == name
}

// inflightError is the result of a deposed leader's uncommitted entries.
func inflightError() error {
	if flaw == inflightRetried {
		return ErrNotLeader
	}
	return ErrLeadershipLost
}

// syncState makes the content of a snapshot durable.
func (s *FileSnapshotSink) syncState() error {
	if flaw == unsyncedSnapshot {
		return nil
	}
	return s.stateFile.Sync()
}

// sharedVotes receives the answers of all elections if lateVotes is selected.
var sharedVotes = make(chan *voteResult, 1024)

// emptySharedVotes drops the answers that have arrived, and returns the channel.
func emptySharedVotes() chan *voteResult {
	for len(sharedVotes) > 0 {
		<-sharedVotes
	}
	return sharedVotes
}
