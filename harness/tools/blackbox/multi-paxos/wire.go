package main

import (
	"bufio"
	"bytes"
	"encoding/gob"
	"encoding/json"
	"io"
)

// On the wire, a message is a line of JSON, which is easy to inspect, followed by the fields that can be large. Those
// are encoded with gob, which is much faster for large values.

type header struct {
	Message
	PayloadBytes uint32 `json:",omitempty"`
}

type payload struct {
	Entries  []Entry
	Command  *Command
	Snapshot *Snapshot
}

func encodeMessage(m Message) []byte {
	var body []byte
	if len(m.Entries) > 0 || m.Command != nil || m.Snapshot != nil {
		body = encodeGob(payload{m.Entries, m.Command, m.Snapshot})
	}
	line, err := json.Marshal(header{m, uint32(len(body))})
	exitOn(err)
	return append(append(line, '\n'), body...)
}

func readMessage(reader *bufio.Reader) (Message, error) {
	line, err := reader.ReadBytes('\n')
	if err != nil {
		return Message{}, err
	}
	var h header
	if err := json.Unmarshal(line, &h); err != nil || h.PayloadBytes == 0 {
		return h.Message, err
	}
	body := make([]byte, h.PayloadBytes)
	if _, err := io.ReadFull(reader, body); err != nil {
		return Message{}, err
	}
	var p payload
	err = decodeGob(body, &p)
	h.Entries, h.Command, h.Snapshot = p.Entries, p.Command, p.Snapshot
	return h.Message, err
}

func encodeGob(value any) []byte {
	var buffer bytes.Buffer
	exitOn(gob.NewEncoder(&buffer).Encode(value))
	return buffer.Bytes()
}

func decodeGob(data []byte, value any) error {
	return gob.NewDecoder(bytes.NewReader(data)).Decode(value)
}
