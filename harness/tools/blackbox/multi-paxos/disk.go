package main

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"log"
	"os"
	"path/filepath"
)

const (
	logName      = "log"
	snapshotName = "snapshot"
	headerBytes  = 8
)

// Record is one change in the acceptor's log. Exactly one field is set.
type Record struct {
	Promised Ballot
	Entry    *Entry
	Commit   Slot
}

// Disk holds a snapshot file and a log file. Its methods terminate the process on any error.
type Disk struct {
	directory     string
	file          *os.File
	buffer        []byte
	mustSync      bool
	writtenBytes  int
	syncedBytes   int
	snapshotBytes int
}

// openDisk creates the directory if necessary, and returns its snapshot and the log's intact records.
func openDisk(directory string) (*Disk, *Snapshot, []Record) {
	directory, err := filepath.Abs(directory)
	exitOn(err)
	exitOn(os.MkdirAll(directory, 0o755))
	disk := &Disk{directory: directory}
	snapshot := disk.readSnapshot()
	records, intactBytes := disk.readLog()

	// The previous incarnation may have left a torn record, or data that is only in the page cache.
	disk.openLog(intactBytes)
	exitOn(disk.file.Truncate(int64(intactBytes)))
	exitOn(disk.file.Sync())
	syncDirectory(directory)
	syncDirectory(filepath.Dir(directory))
	return disk, snapshot, records
}

func (d *Disk) readSnapshot() *Snapshot {
	snapshot := &Snapshot{}
	data, exists := d.readFile(snapshotName)
	if exists && decodeFrame(data, snapshot) == 0 {
		log.Fatalf("the snapshot in %s has an invalid checksum", d.directory)
	}
	d.snapshotBytes = len(data)
	return snapshot
}

func (d *Disk) readLog() (records []Record, intactBytes int) {
	data, _ := d.readFile(logName)
	for {
		var record Record
		size := decodeFrame(data[intactBytes:], &record)
		if size == 0 {
			return records, intactBytes
		}
		records = append(records, record)
		intactBytes += size
	}
}

func (d *Disk) readFile(name string) (data []byte, exists bool) {
	data, err := os.ReadFile(filepath.Join(d.directory, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false
	}
	exitOn(err)
	return data, true
}

func (d *Disk) openLog(size int) {
	file, err := os.OpenFile(filepath.Join(d.directory, logName), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	exitOn(err)
	d.file, d.writtenBytes, d.syncedBytes = file, size, size
}

// append buffers a record. The next flush writes it, and also syncs it if durable is true.
func (d *Disk) append(record Record, durable bool) {
	d.buffer = appendFrame(d.buffer, record)
	d.mustSync = d.mustSync || durable
}

func (d *Disk) flush() {
	if len(d.buffer) > 0 {
		_, err := d.file.Write(d.buffer)
		exitOn(err)
		d.writtenBytes += len(d.buffer)
		d.buffer = nil
	}
	if d.mustSync {
		exitOn(d.file.Sync())
		d.syncedBytes, d.mustSync = d.writtenBytes, false
	}
}

// checkpoint replaces the snapshot and then the log. After a crash between the two steps, recovery skips the old
// log's entries that the new snapshot covers.
func (d *Disk) checkpoint(snapshot *Snapshot, records []Record) {
	d.flush()
	data := appendFrame(nil, snapshot)
	d.replaceFile(snapshotName, data)
	d.snapshotBytes = len(data)

	data = nil
	for _, record := range records {
		data = appendFrame(data, record)
	}
	d.replaceFile(logName, data)
	exitOn(d.file.Close())
	d.openLog(len(data))
}

func (d *Disk) replaceFile(name string, data []byte) {
	path := filepath.Join(d.directory, name)
	file, err := os.Create(path + ".new")
	exitOn(err)
	_, err = file.Write(data)
	exitOn(err)
	exitOn(file.Sync())
	exitOn(file.Close())
	exitOn(os.Rename(path+".new", path))
	syncDirectory(d.directory)
}

func syncDirectory(path string) {
	directory, err := os.Open(path)
	exitOn(err)
	exitOn(directory.Sync())
	exitOn(directory.Close())
}

// appendFrame appends the length, the CRC-32 and the bytes of a value's gob encoding.
func appendFrame(data []byte, value any) []byte {
	payload := encodeGob(value)
	data = binary.BigEndian.AppendUint32(data, uint32(len(payload)))
	data = binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(payload))
	return append(data, payload...)
}

// decodeFrame decodes the first frame and returns its size, or 0 if it is incomplete or damaged.
func decodeFrame(data []byte, value any) int {
	if len(data) < headerBytes {
		return 0
	}
	length := int(binary.BigEndian.Uint32(data))
	if length == 0 || length > len(data)-headerBytes {
		return 0
	}
	payload := data[headerBytes : headerBytes+length]
	if crc32.ChecksumIEEE(payload) != binary.BigEndian.Uint32(data[4:]) {
		return 0
	}
	exitOn(decodeGob(payload, value))
	return headerBytes + length
}
