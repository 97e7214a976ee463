package main

import (
	"encoding/binary"
	"sort"
	"sync"

	"github.com/hashicorp/raft"
)

// A store is a raft.LogStore and raft.StableStore in memory, backed by a journal.
type store struct {
	mu      sync.Mutex
	journal journal
	state   record // the sum of all records; entries are in ascending order
}

// openStore recovers the store at path, or creates it with the given record.
func openStore(path string, first record) *store {
	s := &store{journal: journal{path: path}, state: record{Settings: map[string][]byte{}}}
	records := s.journal.read()
	if len(records) == 0 {
		records = []record{first}
	}
	for _, r := range records {
		s.merge(r)
	}
	// Rewriting drops a torn tail, and makes all that was read durable.
	s.journal.replace(s.state)
	return s
}

// merge applies a record to the state in memory.
func (s *store) merge(r record) {
	s.state.Entries = append(s.state.Entries, r.Entries...)
	for key, value := range r.Settings {
		s.state.Settings[key] = value
	}
}

// commit makes a record durable and then visible.
func (s *store) commit(r record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.journal.append(r)
	s.merge(r)
}

// bounds returns the first and the last index, or zeros for an empty log.
func (s *store) bounds() (first, last uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries := s.state.Entries
	if len(entries) == 0 {
		return 0, 0
	}
	return entries[0].Index, entries[len(entries)-1].Index
}

// FirstIndex implements raft.LogStore.
func (s *store) FirstIndex() (uint64, error) {
	first, _ := s.bounds()
	return first, nil
}

// LastIndex implements raft.LogStore.
func (s *store) LastIndex() (uint64, error) {
	_, last := s.bounds()
	return last, nil
}

// GetLog implements raft.LogStore.
func (s *store) GetLog(index uint64, entry *raft.Log) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries := s.state.Entries
	i := sort.Search(len(entries), func(i int) bool { return entries[i].Index >= index })
	if i == len(entries) || entries[i].Index != index {
		return raft.ErrLogNotFound
	}
	*entry = entries[i]
	return nil
}

// StoreLog implements raft.LogStore.
func (s *store) StoreLog(entry *raft.Log) error {
	return s.StoreLogs([]*raft.Log{entry})
}

// StoreLogs implements raft.LogStore.
func (s *store) StoreLogs(entries []*raft.Log) error {
	var r record
	for _, entry := range entries {
		r.Entries = append(r.Entries, *entry)
	}
	s.commit(r)
	return nil
}

// DeleteRange implements raft.LogStore. It also compacts the journal.
func (s *store) DeleteRange(first, last uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var kept []raft.Log
	for _, entry := range s.state.Entries {
		if entry.Index < first || entry.Index > last {
			kept = append(kept, entry)
		}
	}
	s.state.Entries = kept
	if raft.HasFlaw(raft.VolatileTruncation) && len(kept) > 0 && kept[0].Index < first {
		return nil
	}
	s.journal.replace(s.state)
	return nil
}

// Set implements raft.StableStore.
func (s *store) Set(key, value []byte) error {
	s.commit(record{Settings: map[string][]byte{string(key): value}})
	return nil
}

// Get implements raft.StableStore.
func (s *store) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Settings[string(key)], nil
}

// SetUint64 implements raft.StableStore.
func (s *store) SetUint64(key []byte, value uint64) error {
	return s.Set(key, encodeUint64(value))
}

// GetUint64 implements raft.StableStore.
func (s *store) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if value == nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// encodeUint64 returns the stored form of a numeric setting.
func encodeUint64(value uint64) []byte {
	return binary.BigEndian.AppendUint64(nil, value)
}
