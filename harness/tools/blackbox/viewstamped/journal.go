package main

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
)

// headerSize is the size of the length and the checksum before each record.
const headerSize = 8

// A record is one atomic change of the durable state. Entries replaces all
// log entries after the op number After.
type record struct {
	View     int
	LogView  int
	Commit   int
	Snapshot *store // the state at After; only in the first record of a journal
	After    int
	Entries  []request
}

// A journal is a file of records. Every I/O error is fatal.
type journal struct {
	path string
	file *os.File
	flaw flaw
}

// openJournal opens or creates the journal and returns its complete records.
// It makes them durable first: the last process may have died before a sync.
func openJournal(dir string, bug flaw) (*journal, []record) {
	must(os.MkdirAll(dir, 0o755))
	path := filepath.Join(dir, "journal")
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	must(err)
	data, err := io.ReadAll(file)
	must(err)
	records, size := decodeRecords(data)
	if size < len(data) && bug != keptTornTail {
		must(file.Truncate(int64(size)))
	}
	must(file.Sync())
	syncDirectory(dir)
	syncDirectory(filepath.Join(dir, ".."))
	return &journal{path: path, file: file, flaw: bug}, records
}

// append writes a record, which is durable after the next sync.
func (j *journal) append(rec record) {
	_, err := j.file.Write(encodeRecord(rec))
	must(err)
}

func (j *journal) sync() { must(j.file.Sync()) }

// replace atomically and durably replaces the whole journal with one record.
func (j *journal) replace(rec record) {
	must(j.file.Close())
	temporary := j.path + ".new"
	flags := os.O_WRONLY | os.O_CREATE | os.O_TRUNC | os.O_APPEND
	if j.flaw == leftoverFile {
		flags |= os.O_EXCL
	}
	file, err := os.OpenFile(temporary, flags, 0o644)
	must(err)
	j.file = file
	j.append(rec)
	j.sync()
	must(os.Rename(temporary, j.path))
	if j.flaw != unsyncedRename {
		syncDirectory(filepath.Dir(j.path))
	}
}

// syncDirectory makes the entries of a directory durable.
func syncDirectory(path string) {
	dir, err := os.Open(path)
	must(err)
	must(dir.Sync())
	must(dir.Close())
}

// encodeRecord serializes a record with its header.
func encodeRecord(rec record) []byte {
	buffer := bytes.NewBuffer(make([]byte, headerSize))
	must(gob.NewEncoder(buffer).Encode(rec))
	data := buffer.Bytes()
	binary.BigEndian.PutUint32(data, uint32(len(data)-headerSize))
	binary.BigEndian.PutUint32(data[4:], crc32.ChecksumIEEE(data[headerSize:]))
	return data
}

// decodeRecords returns the records before the first torn one, and their size.
func decodeRecords(data []byte) (records []record, size int) {
	for len(data)-size >= headerSize {
		header, rest := data[size:], data[size+headerSize:]
		length := int(binary.BigEndian.Uint32(header))
		checksum := binary.BigEndian.Uint32(header[4:])
		if length <= 0 || length > len(rest) || crc32.ChecksumIEEE(rest[:length]) != checksum {
			break
		}
		var rec record
		must(gob.NewDecoder(bytes.NewReader(rest[:length])).Decode(&rec))
		records = append(records, rec)
		size += headerSize + length
	}
	return records, size
}
