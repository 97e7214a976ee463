// Command multi-paxos is a linearizable, durable key-value server that replicates its log with Multi-Paxos.
//
// Every node is a proposer, an acceptor and a learner. The server has no membership changes, no authentication and no
// deletion, and it transfers a snapshot as a single message.
package main

import (
	"flag"
	"fmt"
	"log"
	"math/rand"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

func main() {
	id := flag.Int("id", 1, "this node's number, from 1 to 99")
	clientAddress := flag.String("client", "127.0.0.1:0", "the address on which to listen for clients")
	peerAddress := flag.String("listen", "127.0.0.1:0", "the address on which to listen for peers")
	peerList := flag.String("peers", "", "the other nodes, as n2=HOST:PORT,n3=HOST:PORT")
	directory := flag.String("data", "data", "the data directory")
	flawName := flag.String("flaw", "none", "the planted bug: none, or bug-01 to bug-12")
	flag.Parse()
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	rand.Seed(time.Now().UnixNano() + int64(*id))

	if *id < 1 || *id >= ballotsPerRound {
		log.Fatalf("expected a node number from 1 to %d, found %d", ballotsPerRound-1, *id)
	}
	flaw, err := parseFlaw(*flawName)
	exitOn(err)
	peers, err := parsePeers(*peerList)
	exitOn(err)

	replica := newReplica(*id, peers, flaw)
	replica.restore(*directory)

	peerListener, err := net.Listen("tcp", *peerAddress)
	exitOn(err)
	clientListener, err := net.Listen("tcp", *clientAddress)
	exitOn(err)
	log.Printf("listening for clients on %s and for peers on %s", clientListener.Addr(), peerListener.Addr())

	go acceptPeers(peerListener, replica)
	go replica.run()
	exitOn(http.Serve(clientListener, newAPI(replica)))
}

// exitOn terminates the process if err is not nil. After a disk error, the contents of the files are unknown, so the
// only safe way to continue is to restart and recover.
func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func parsePeers(list string) (map[int]string, error) {
	peers := map[int]string{}
	for _, item := range strings.FieldsFunc(list, func(c rune) bool { return c == ',' }) {
		name, address, found := strings.Cut(item, "=")
		id, err := strconv.Atoi(strings.TrimPrefix(name, "n"))
		if !found || err != nil {
			return nil, fmt.Errorf("expected a peer such as n2=HOST:PORT, found %q", item)
		}
		peers[id] = address
	}
	return peers, nil
}

// Flaw is the number of the selected bug, or 0 for none.
type Flaw int

const flawCount = 12

func parseFlaw(name string) (Flaw, error) {
	if name == "none" {
		return 0, nil
	}
	for flaw := Flaw(1); flaw <= flawCount; flaw++ {
		if name == fmt.Sprintf("bug-%02d", flaw) {
			return flaw, nil
		}
	}
	return 0, fmt.Errorf("expected the flaw none or bug-01 to bug-%02d, found %q", flawCount, name)
}
