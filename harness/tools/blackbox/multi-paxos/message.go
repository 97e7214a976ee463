package main

// Ballot orders leaders. It is round*ballotsPerRound + node, so no two nodes use the same ballot.
type Ballot uint64

const ballotsPerRound = 100

// next returns the given node's ballot in the round that follows b.
func (b Ballot) next(node int) Ballot {
	return (b/ballotsPerRound+1)*ballotsPerRound + Ballot(node)
}

// Slot is a position in the replicated log. The first slot is 1.
type Slot uint64

// Entry is a command that was accepted for a slot in a ballot.
type Entry struct {
	Slot    Slot
	Ballot  Ballot
	Command Command
}

// Kind identifies a message type. The comment on each kind lists the fields that it uses.
type Kind string

const (
	Probe        Kind = "probe"         // no fields
	ProbeGrant   Kind = "probe-grant"   // Ballot
	Prepare      Kind = "prepare"       // Ballot, Commit
	Promise      Kind = "promise"       // Ballot, Entries, and Snapshot if the candidate needs it
	Accept       Kind = "accept"        // Ballot, Entries
	Accepted     Kind = "accepted"      // Ballot, Slots
	Nack         Kind = "nack"          // Ballot
	Heartbeat    Kind = "heartbeat"     // Ballot, Commit, Round
	HeartbeatAck Kind = "heartbeat-ack" // Ballot, Round
	Fetch        Kind = "fetch"         // Commit
	Learn        Kind = "learn"         // Ballot, Commit, and either Entries or Snapshot
	Forward      Kind = "forward"       // Command
	ReadRequest  Kind = "read-request"  // Request
	ReadIndex    Kind = "read-index"    // Request, Commit
	Refusal      Kind = "refusal"       // Request
)

// Message is what peers exchange. Nothing that it refers to may be modified after it has been sent.
type Message struct {
	Kind     Kind
	From     int
	Ballot   Ballot    `json:",omitempty"`
	Commit   Slot      `json:",omitempty"`
	Round    uint64    `json:",omitempty"`
	Request  string    `json:",omitempty"`
	Slots    []Slot    `json:",omitempty"`
	Entries  []Entry   `json:"-"`
	Command  *Command  `json:"-"`
	Snapshot *Snapshot `json:"-"`
}

const maxBatchBytes = 2 << 20

// batch collects the entries for one message.
type batch struct {
	entries []Entry
	bytes   int
}

func (b *batch) add(entry Entry) {
	b.entries = append(b.entries, entry)
	b.bytes += len(entry.Command.Key) + len(entry.Command.Value) + len(entry.Command.Expected)
}

func (b *batch) full() bool {
	return b.bytes >= maxBatchBytes
}
