package main

// flaws plant the bugs, after the repairs have been made. An edit has no effect
// unless its bug is selected. The switch and helpers are in overlay/flaws.go.
var flaws = []edit{
	{"api.go", "r.setCurrentTerm(currentTerm)", `@@
	if flaw == voteForgotten {
		must(stable.SetUint64(keyLastVoteTerm, 0))
	}`},

	{"raft.go", "if lastTerm > req.LastLogTerm {", `if flaw == voteByIndex {
		lastTerm = req.LastLogTerm
	}
	@@`},

	{"raft.go", "if a.PrevLogTerm != prevLogTerm", "@@ && flaw != appendByIndex"},

	{"replication.go", "waiting := s.waitingVerifications()", `@@
	if flaw == heartbeatCommits {
		req.LeaderCommitIndex = r.getCommitIndex()
	}`},
	{"repairs.go", "return min(a.LeaderCommitIndex, matched)", `if flaw == heartbeatCommits {
		matched = r.getLastIndex()
	}
	@@`},

	{"raft.go", "if entry.Term != storeEntry.Term {", `if flaw == duplicateTruncates && entry.Term == storeEntry.Term {
		must(r.logs.DeleteRange(entry.Index, lastLogIdx))
		newEntries = a.Entries[i:]
		break
	}
	@@`},

	{"raft.go", "if v.quorumSize == 1", "@@ || flaw == leaseRead"},

	{"reads.go", "if g.readyTerm.Load() == term", "@@ || flaw == earlyRead"},

	{"raft.go", "(*logFuture).respond(ErrLeadershipLost)", "(*logFuture).respond(inflightError())"},

	{"file_snapshot.go", "s.stateFile.Sync()", "s.syncState()"},

	{"raft.go", "if n != req.Size", "@@ && flaw != shortSnapshot"},

	{"raft.go", "respCh := make(chan *voteResult, len(r.configurations.latest.Servers))", `@@
	if flaw == lateVotes {
		respCh = emptySharedVotes()
	}`},

	{"api.go", "r.setCommittedConfiguration(conf, index)", `if flaw == membersForgotten {
		return nil
	}
	@@`},
}
