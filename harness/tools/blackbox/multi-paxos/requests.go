package main

import (
	"fmt"
	"net/http"
	"time"
)

const requestTimeout = 3 * time.Second

var (
	unavailable    = Result{Status: http.StatusServiceUnavailable}
	outcomeUnknown = Result{Status: http.StatusGatewayTimeout}
)

// Request is a client's command that this node has received and not yet responded to.
type Request struct {
	command   Command
	result    chan<- Result
	created   time.Time
	slot      Slot // a read's index, or the slot in which this node proposed a write
	confirmed bool // true once a read has its index
}

func (r *Replica) submit(command Command, result chan<- Result) {
	r.requestCount++
	command.Request = fmt.Sprintf("%d-%x-%d", r.id, r.incarnation, r.requestCount)
	request := &Request{command: command, result: result, created: time.Now()}
	r.requests[command.Request] = request
	if r.leader == 0 {
		r.respond(request, unavailable)
		return
	}
	r.sendToLeader(request)
}

func (r *Replica) sendToLeader(request *Request) {
	if request.command.Operation == Read {
		r.send(r.leader, Message{Kind: ReadRequest, Request: request.command.Request})
	} else {
		r.send(r.leader, Message{Kind: Forward, Command: &request.command})
	}
}

// redirectRequests sends the waiting reads to a new leader. A write is sent only once, because the previous leader
// may have proposed it.
func (r *Replica) redirectRequests() {
	for _, request := range r.requests {
		if !request.confirmed && (request.command.Operation == Read || r.flaw == 10) {
			r.sendToLeader(request)
		}
	}
}

func (r *Replica) onRefusal(m Message) {
	if request := r.requests[m.Request]; request != nil {
		r.respond(request, unavailable)
	}
}

// completeWrite responds to the client of an executed command, if it is waiting at this node.
func (r *Replica) completeWrite(slot Slot, command Command, result Result) {
	if request := r.requests[command.Request]; request != nil {
		r.respond(request, result)
	}
	if r.flaw == 4 {
		r.completeSlot(slot, result)
	}
}

func (r *Replica) completeSlot(slot Slot, result Result) {
	for _, request := range r.requests {
		if request.command.Operation != Read && request.slot == slot {
			r.respond(request, result)
		}
	}
}

func (r *Replica) expireRequests() {
	for _, request := range r.requests {
		if time.Since(request.created) < requestTimeout {
			continue
		}
		if request.command.Operation == Read {
			r.respond(request, unavailable)
		} else {
			r.respond(request, outcomeUnknown)
		}
	}
}

func (r *Replica) respond(request *Request, result Result) {
	delete(r.requests, request.command.Request)
	r.effects = append(r.effects, func() { request.result <- result })
}
