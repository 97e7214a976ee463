package main

import (
	"bufio"
	"io"
	"net"
	"syscall"
	"time"
)

const (
	sendQueueLength = 1024
	dialTimeout     = time.Second
	redialInterval  = 50 * time.Millisecond
	writeTimeout    = 10 * time.Second

	// tcpUserTimeout is Linux's TCP_USER_TIMEOUT socket option.
	tcpUserTimeout          = 0x12
	unacknowledgedTimeoutMs = 3000
)

// Link sends messages to one peer over TCP. It loses messages when its queue is full or its
// connection fails, and messages on an old connection can arrive after those on a new one. It never duplicates them.
type Link struct {
	address string
	queue   chan Message
}

func newLink(address string) *Link {
	link := &Link{address: address, queue: make(chan Message, sendQueueLength)}
	go link.run()
	return link
}

func (l *Link) send(message Message) {
	select {
	case l.queue <- message:
	default:
	}
}

func (l *Link) run() {
	dialer := net.Dialer{Timeout: dialTimeout, Control: limitRetransmission}
	for first := range l.queue {
		if connection, err := dialer.Dial("tcp", l.address); err == nil {
			l.stream(connection, first)
		}
		time.Sleep(redialInterval)
		for len(l.queue) > 0 {
			<-l.queue
		}
	}
}

// stream writes the first message and then the queue to a connection, until the connection fails.
func (l *Link) stream(connection net.Conn, message Message) {
	defer connection.Close()
	closed := make(chan struct{})
	go func() {
		io.Copy(io.Discard, connection)
		close(closed)
	}()
	for {
		connection.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := connection.Write(encodeMessage(message)); err != nil {
			return
		}
		select {
		case message = <-l.queue:
		case <-closed:
			return
		}
	}
}

// limitRetransmission makes a connection fail during a long partition, because reconnecting is faster than waiting
// for TCP's exponential backoff. The option is only an optimization, so a failure to set it is ignored.
func limitRetransmission(_, _ string, connection syscall.RawConn) error {
	return connection.Control(func(descriptor uintptr) {
		syscall.SetsockoptInt(int(descriptor), syscall.IPPROTO_TCP, tcpUserTimeout, unacknowledgedTimeoutMs)
	})
}

func acceptPeers(listener net.Listener, replica *Replica) {
	for {
		connection, err := listener.Accept()
		exitOn(err)
		go receive(connection, replica)
	}
}

func receive(connection net.Conn, replica *Replica) {
	defer connection.Close()
	reader := bufio.NewReader(connection)
	for {
		message, err := readMessage(reader)
		if err != nil || replica.links[message.From] == nil {
			return
		}
		replica.events <- func() { replica.handle(message) }
	}
}
