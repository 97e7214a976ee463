module multi-paxos

go 1.19
