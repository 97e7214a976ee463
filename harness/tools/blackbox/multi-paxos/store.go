package main

import (
	"bytes"
	"net/http"
)

// Operation is the type of a command. The zero value is a no-op.
type Operation string

const (
	Read          Operation = "read"
	Write         Operation = "write"
	CompareAndSet Operation = "cas"
)

// Command is a client's operation. Request identifies it uniquely across nodes and restarts.
type Command struct {
	Request   string
	Operation Operation
	Key       string
	Value     []byte
	Expected  []byte
}

// Result is the HTTP response to a command.
type Result struct {
	Status int
	Body   []byte
}

// Store is the replicated state machine. Values are never modified in place, so copies can share them.
type Store map[string][]byte

func (s Store) execute(command Command) Result {
	current, exists := s[command.Key]
	switch command.Operation {
	case Read:
		if !exists {
			return Result{Status: http.StatusNotFound}
		}
		return Result{Status: http.StatusOK, Body: current}
	case Write:
		s[command.Key] = command.Value
	case CompareAndSet:
		if !exists {
			return Result{Status: http.StatusNotFound}
		}
		if !bytes.Equal(current, command.Expected) {
			return Result{Status: http.StatusConflict}
		}
		s[command.Key] = command.Value
	}
	return Result{Status: http.StatusOK}
}

func (s Store) clone() Store {
	copied := make(Store, len(s))
	for key, value := range s {
		copied[key] = value
	}
	return copied
}

// Snapshot is the store after the execution of every slot up to and including Slot.
type Snapshot struct {
	Slot  Slot
	Store Store
}
