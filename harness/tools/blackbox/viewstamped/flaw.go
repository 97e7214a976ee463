package main

import "fmt"

// A flaw is a planted bug. README.md and HELD-OUT.md describe them.
type flaw string

const (
	noFlaw             flaw = "none"
	longestLog         flaw = "longest-log"
	earlyLogView       flaw = "early-log-view"
	commitBeforeRepair flaw = "commit-before-repair"
	unsyncedTransfer   flaw = "unsynced-transfer"
	earlyRead          flaw = "early-read"
	leaseRead          flaw = "lease-read"
	refusePrepared     flaw = "refuse-prepared"
	lostClientTable    flaw = "lost-client-table"
	keptTornTail       flaw = "kept-torn-tail"
	unsyncedRename     flaw = "unsynced-rename"

	singleGetState flaw = "held-out-1"
	reusedClients  flaw = "held-out-2"
	recountedVotes flaw = "held-out-3"
	leftoverFile   flaw = "held-out-4"
)

// parseFlaw returns the flaw with the given name.
func parseFlaw(name string) (flaw, error) {
	switch f := flaw(name); f {
	case noFlaw, longestLog, earlyLogView, commitBeforeRepair, unsyncedTransfer, earlyRead,
		leaseRead, refusePrepared, lostClientTable, keptTornTail, unsyncedRename,
		singleGetState, reusedClients, recountedVotes, leftoverFile:
		return f, nil
	}
	return noFlaw, fmt.Errorf("unknown flaw %q", name)
}
