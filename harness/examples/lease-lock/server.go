// Locks with leases. Usage: LISTEN wall|monotonic
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const leaseTime = 500 * time.Millisecond

type lease struct {
	token int
	end   time.Time
}

var (
	isWall    = os.Args[2] == "wall"
	mutex     sync.Mutex
	leases    = map[string]lease{}
	lastToken int
)

// A Go time value has a monotonic reading, but loses it when rounded or stored.
func now() time.Time {
	if isWall {
		return time.Now().Round(0)
	}
	return time.Now()
}

func acquire(key string) (int, string) {
	if now().Before(leases[key].end) {
		return 409, "held"
	}
	lastToken++
	leases[key] = lease{lastToken, now().Add(leaseTime)}
	return 200, strconv.Itoa(lastToken)
}

func release(key, token string) (int, string) {
	if strconv.Itoa(leases[key].token) == token {
		delete(leases, key)
	} else if !isWall {
		return 409, "the lease has ended, and another client has taken the lock"
	}
	// The buggy version assumes that a client finishes long before its lease expires.
	return 200, "released"
}

func serve(response http.ResponseWriter, request *http.Request) {
	mutex.Lock()
	status, body := 404, "expected /acquire/KEY or /release/KEY/TOKEN"
	if parts := strings.Split(request.URL.Path, "/"); len(parts) == 3 && parts[1] == "acquire" {
		status, body = acquire(parts[2])
	} else if len(parts) == 4 && parts[1] == "release" {
		status, body = release(parts[2], parts[3])
	}
	mutex.Unlock()
	response.WriteHeader(status)
	fmt.Fprint(response, body)
}

func main() {
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(serve)))
}
