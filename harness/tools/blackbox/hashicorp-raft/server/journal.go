package main

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"log"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// headerSize covers the length and the checksum that precede each record.
const headerSize = 8

// A record is an atomic change: it appends entries and overwrites settings.
type record struct {
	Entries  []raft.Log        `json:",omitempty"`
	Settings map[string][]byte `json:",omitempty"`
}

// A journal is a file of records. Any I/O error stops the node.
type journal struct {
	path string
	file *os.File
}

// read returns the records up to the first incomplete one.
func (j *journal) read() []record {
	data, err := os.ReadFile(j.path)
	if os.IsNotExist(err) {
		return nil
	}
	must(err)
	var records []record
	for len(data) >= headerSize {
		size, sum := int(binary.BigEndian.Uint32(data)), binary.BigEndian.Uint32(data[4:])
		data = data[headerSize:]
		if size <= 0 || size > len(data) || crc32.ChecksumIEEE(data[:size]) != sum {
			if raft.HasFlaw(raft.FatalTornTail) {
				log.Fatalf("%s: invalid record", j.path)
			}
			break
		}
		var r record
		must(json.Unmarshal(data[:size], &r))
		records = append(records, r)
		data = data[size:]
	}
	return records
}

// append durably adds a record. The journal must have been opened by replace.
func (j *journal) append(r record) {
	payload, err := json.Marshal(r)
	must(err)
	header := binary.BigEndian.AppendUint32(nil, uint32(len(payload)))
	header = binary.BigEndian.AppendUint32(header, crc32.ChecksumIEEE(payload))
	_, err = j.file.Write(append(header, payload...))
	must(err)
	must(j.file.Sync())
}

// replace atomically and durably makes r the only record.
func (j *journal) replace(r record) {
	if j.file != nil {
		must(j.file.Close())
	}
	file, err := os.Create(j.path + ".new")
	must(err)
	j.file = file
	j.append(r)
	must(os.Rename(file.Name(), j.path))
	must(raft.SyncDirectory(filepath.Dir(j.path)))
}
