package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
)

// maxBodyBytes leaves room for a compare-and-set with two values of 1 MiB.
const maxBodyBytes = 2<<20 + 1024

// Status is the response to GET /status.
type Status struct {
	Role           Role   `json:"role"`
	Leader         int    `json:"leader"`
	Ballot         Ballot `json:"ballot"`
	Commit         Slot   `json:"commit"`
	Snapshot       Slot   `json:"snapshot"`
	Requests       uint64 `json:"requests"`
	SyncedLogBytes int    `json:"synced_log_bytes"`
}

func newAPI(replica *Replica) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/kv/", replica.serveKey)
	mux.HandleFunc("/status", replica.serveStatus)
	return mux
}

func (r *Replica) serveKey(w http.ResponseWriter, request *http.Request) {
	request.Body = http.MaxBytesReader(w, request.Body, maxBodyBytes)
	command, err := parseCommand(request)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	results := make(chan Result, 1)
	r.events <- func() { r.submit(command, results) }
	result := <-results
	w.WriteHeader(result.Status)
	w.Write(result.Body)
}

func parseCommand(request *http.Request) (Command, error) {
	key := strings.TrimPrefix(request.URL.Path, "/kv/")
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return Command{}, err
	}
	switch request.Method {
	case http.MethodGet:
		return Command{Operation: Read, Key: key}, nil
	case http.MethodPut:
		return Command{Operation: Write, Key: key, Value: body}, nil
	case http.MethodPost:
		expected, value, found := bytes.Cut(body, []byte("|"))
		if !found {
			return Command{}, errors.New("expected a body of the form FROM|TO")
		}
		return Command{Operation: CompareAndSet, Key: key, Expected: expected, Value: value}, nil
	}
	return Command{}, errors.New("expected GET, PUT or POST")
}

func (r *Replica) serveStatus(w http.ResponseWriter, _ *http.Request) {
	statuses := make(chan Status, 1)
	r.events <- func() {
		r.effects = append(r.effects, func() { statuses <- r.status() })
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(<-statuses)
}

func (r *Replica) status() Status {
	return Status{
		Role:           r.role,
		Leader:         r.leader,
		Ballot:         r.promised,
		Commit:         r.commit,
		Snapshot:       r.snapshot.Slot,
		Requests:       r.requestCount,
		SyncedLogBytes: r.disk.syncedBytes,
	}
}
