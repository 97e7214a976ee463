package main

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
)

const maxBodySize = 64 << 10

// A server is the HTTP interface of a replica.
type server struct {
	replica *replica
	idle    chan requestID // the last request of each unused client identity
	created atomic.Uint64  // the number of client identities, for reusedClients
}

// status is the answer to GET /status.
type status struct {
	Role   string `json:"role"`
	View   int    `json:"view"`
	Commit int    `json:"commit"`
}

func newHandler(r *replica) http.Handler {
	s := &server{replica: r, idle: make(chan requestID, queueSize)}
	mux := http.NewServeMux()
	mux.HandleFunc("/kv/", s.serveKey)
	mux.HandleFunc("/status", s.serveStatus)
	return mux
}

// serveKey performs a read, a put or a compare-and-set.
func (s *server) serveKey(w http.ResponseWriter, req *http.Request) {
	q, err := parseRequest(w, req)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	q.ID = s.acquireID()
	res := s.replica.submit(q)
	s.releaseID(q.ID)
	w.WriteHeader(res.Status)
	_, _ = io.WriteString(w, res.Value) // The client may have gone.
}

// parseRequest translates an HTTP request.
func parseRequest(w http.ResponseWriter, req *http.Request) (request, error) {
	q := request{Method: req.Method, Key: strings.TrimPrefix(req.URL.Path, "/kv/")}
	body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, maxBodySize))
	if err != nil {
		return q, err
	}
	switch req.Method {
	case http.MethodGet:
	case http.MethodPut:
		q.Value = string(body)
	case http.MethodPost:
		var found bool
		if q.Expected, q.Value, found = strings.Cut(string(body), "|"); !found {
			return q, errors.New("the body must be FROM|TO")
		}
	default:
		return q, errors.New("unsupported method")
	}
	return q, nil
}

// acquireID returns the next request ID of an unused client identity. New
// identities are random, so that they differ from those before a restart.
func (s *server) acquireID() (id requestID) {
	select {
	case id = <-s.idle:
	default:
		must(binary.Read(rand.Reader, binary.BigEndian, &id.Client))
		if s.replica.flaw == reusedClients {
			id.Client = uint64(s.replica.id)<<32 | s.created.Add(1)
		}
	}
	id.Number++
	return id
}

// releaseID makes a client identity available again.
func (s *server) releaseID(id requestID) {
	select {
	case s.idle <- id:
	default:
	}
}

// serveStatus reports the role and the view from the same moment.
func (s *server) serveStatus(w http.ResponseWriter, _ *http.Request) {
	r, answer := s.replica, make(chan status, 1)
	r.tasks <- func() { answer <- status{r.role(), r.view, r.store.Commit} }
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(<-answer) // The client may have gone.
}

// role names what the replica currently does.
func (r *replica) role() string {
	switch {
	case r.lead != nil:
		return "primary"
	case r.normal():
		return "backup"
	default:
		return "view-change"
	}
}
