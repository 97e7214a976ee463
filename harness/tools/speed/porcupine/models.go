package main

import (
	"hash/maphash"
	"sort"

	"github.com/anishathalye/porcupine"
)

// absent stands for null. No history has a negative number.
const absent = -1

var seed = maphash.MakeSeed()

var models = map[string]porcupine.Model{
	"register":           numbers([]int64{absent}, register),
	"cas-register":       numbers([]int64{absent}, register),
	"kv":                 numbers([]int64{absent}, register),
	"versioned-register": numbers([]int64{absent, absent}, versioned),
	"versioned-kv":       numbers([]int64{absent, 0}, versioned),
	"revision-register":  numbers([]int64{absent, absent, 1}, revisions),
	"multi-register":     numbers([]int64{absent, absent, absent, absent, absent}, multiRegister),
	"fifo-queue":         numbers(nil, fifoQueue),
	"unordered-queue":    numbers(nil, unorderedQueue),
	"stack":              numbers(nil, stack),
	"set":                numbers(nil, set),
	"counter":            numbers([]int64{0}, counter),
	"mutex":              numbers([]int64{absent, absent}, mutex),
	"fenced-lock":        numbers([]int64{absent, absent}, fencedLock),
	"lease":              numbers([]int64{absent, absent}, lease),
	"leader":             numbers(nil, leader),
	"kv-append": {
		Init: func() interface{} { return "" },
		Step: appendToText,
		Hash: func(state interface{}) uint64 { return maphash.String(seed, state.(string)) },
	},
}

// numbers makes a model whose state is a list of numbers. A step must not change the list that it gets.
func numbers(initial []int64, step func([]int64, *operation) (bool, []int64)) porcupine.Model {
	return porcupine.Model{
		Init: func() interface{} { return initial },
		Step: func(state, input, _ interface{}) (bool, interface{}) {
			return step(state.([]int64), input.(*operation))
		},
		Equal: func(one, other interface{}) bool { return equal(one.([]int64), other.([]int64)) },
		Hash: func(state interface{}) uint64 {
			hash := uint64(0)
			for _, number := range state.([]int64) {
				hash = (hash + uint64(number) + 2) * 0x9e3779b97f4a7c15
			}
			return hash
		},
	}
}

func equal(one, other []int64) bool {
	if len(one) != len(other) {
		return false
	}
	for index := range one {
		if one[index] != other[index] {
			return false
		}
	}
	return true
}

func number(value interface{}) int64 {
	if float, isNumber := value.(float64); isNumber {
		return int64(float)
	}
	return absent
}

func element(list interface{}, index int) int64 {
	if list == nil {
		return absent
	}
	return number(list.([]interface{})[index])
}

func inserted(list []int64, index int, values ...int64) []int64 {
	result := make([]int64, 0, len(list)+len(values))
	result = append(result, list[:index]...)
	result = append(result, values...)
	return append(result, list[index:]...)
}

func removed(list []int64, index int) []int64 {
	return inserted(list[index+1:], 0, list[:index]...)
}

// find returns the position of a value in a sorted list, and whether the value is there.
func find(sorted []int64, value int64) (int, bool) {
	index := sort.Search(len(sorted), func(index int) bool { return sorted[index] >= value })
	return index, index < len(sorted) && sorted[index] == value
}

func register(state []int64, op *operation) (bool, []int64) {
	switch op.f {
	case "read", "get":
		return number(op.result) == state[0], state
	case "cas":
		if element(op.argument, 0) != state[0] {
			return op.failed || op.crashed, state
		}
		return !op.failed, []int64{element(op.argument, 1)}
	}
	return true, []int64{number(op.argument)}
}

func appendToText(state, input, _ interface{}) (bool, interface{}) {
	op := input.(*operation)
	switch op.f {
	case "get":
		return op.result == state, state
	case "put":
		return true, op.argument
	}
	return true, state.(string) + op.argument.(string)
}

// The state is the value and its version.
func versioned(state []int64, op *operation) (bool, []int64) {
	value := number(op.argument)
	switch op.f {
	case "read":
		return element(op.result, 0) == state[0] && element(op.result, 1) == state[1], state
	case "cas":
		if element(op.argument, 0) != state[1] {
			return op.failed || op.crashed, state
		}
		value = element(op.argument, 1)
	}
	return op.crashed || !op.failed && number(op.result) == state[1]+1, []int64{value, state[1] + 1}
}

// The state is the value, its revision, and 1 if that is exact. After a crashed write it is only a lower bound.
func revisions(state []int64, op *operation) (bool, []int64) {
	isExact := state[2] == 1
	mayBe := func(revision int64) bool { return revision == state[1] || !isExact && revision > state[1] }
	value := number(op.argument)
	before := state[1]
	switch op.f {
	case "read":
		revision := element(op.result, 1)
		return element(op.result, 0) == state[0] && mayBe(revision), []int64{state[0], revision, 1}
	case "cas":
		before = element(op.argument, 0)
		if op.failed {
			return !isExact || before != state[1], state
		}
		if !mayBe(before) {
			return op.crashed, state
		}
		value = element(op.argument, 1)
	}
	if op.crashed {
		return true, []int64{value, before + 1, 0}
	}
	return number(op.result) > before, []int64{value, number(op.result), 1}
}

func multiRegister(state []int64, op *operation) (bool, []int64) {
	after := inserted(state, 0)
	for _, step := range op.result.([]interface{}) {
		if step.([]interface{})[0] == "write" {
			after[element(step, 1)] = element(step, 2)
		} else if !op.crashed && after[element(step, 1)] != element(step, 2) {
			return false, state
		}
	}
	return true, after
}

// dequeue takes the value at a position of a queue or a stack.
func dequeue(state []int64, index int, op *operation) (bool, []int64) {
	if len(state) == 0 {
		return op.failed || op.crashed, state
	}
	if op.failed || !op.crashed && state[index] != number(op.result) {
		return false, state
	}
	return true, removed(state, index)
}

func fifoQueue(state []int64, op *operation) (bool, []int64) {
	if op.f == "enqueue" {
		return true, inserted(state, len(state), number(op.argument))
	}
	return dequeue(state, 0, op)
}

func stack(state []int64, op *operation) (bool, []int64) {
	if op.f == "enqueue" {
		return true, inserted(state, len(state), number(op.argument))
	}
	return dequeue(state, len(state)-1, op)
}

// The state is sorted. A crashed dequeue adds an absent value: it takes whichever value is left when the queue is seen empty.
func unorderedQueue(state []int64, op *operation) (bool, []int64) {
	if op.f == "enqueue" {
		index, _ := find(state, number(op.argument))
		return true, inserted(state, index, number(op.argument))
	}
	taken, _ := find(state, 0)
	left := len(state) - 2*taken
	switch {
	case op.failed:
		return left == 0, nil
	case left == 0:
		return op.crashed, state
	case op.crashed:
		return true, inserted(state, 0, absent)
	}
	index, isThere := find(state, number(op.result))
	if !isThere {
		return false, state
	}
	return true, removed(state, index)
}

func set(state []int64, op *operation) (bool, []int64) {
	index, isThere := find(state, number(op.argument))
	switch {
	case op.f == "read":
		elements := op.result.([]interface{})
		isEqual := len(elements) == len(state)
		for index := 0; isEqual && index < len(state); index++ {
			isEqual = number(elements[index]) == state[index]
		}
		return isEqual, state
	case op.f == "contains":
		return op.result.([]interface{})[1] == isThere, state
	case op.f == "add" && !isThere:
		return true, inserted(state, index, number(op.argument))
	case op.f == "remove" && isThere:
		return true, removed(state, index)
	}
	return true, state
}

func counter(state []int64, op *operation) (bool, []int64) {
	if op.f == "read" {
		return number(op.result) == state[0], state
	}
	return true, []int64{state[0] + number(op.argument)}
}

// The state of each lock is its holder and the last token. A mutex has the holder 0 and no tokens.
func mutex(state []int64, op *operation) (bool, []int64) {
	isHeld := state[0] != absent
	switch {
	case op.f == "release":
		return isHeld || op.crashed, []int64{absent, absent}
	case isHeld:
		return op.failed || op.crashed, state
	}
	return !op.failed, []int64{0, absent}
}

func fencedLock(state []int64, op *operation) (bool, []int64) {
	process := int64(op.process)
	switch {
	case op.f == "release":
		return state[0] == process, []int64{absent, state[1]}
	case state[0] != absent:
		return op.failed || op.crashed, state
	case op.crashed:
		return true, []int64{process, state[1]}
	}
	return !op.failed && number(op.result) > state[1], []int64{process, number(op.result)}
}

func lease(state []int64, op *operation) (bool, []int64) {
	process := int64(op.process)
	ended := []int64{absent, state[1]}
	isOwn := state[0] == process && number(op.argument) == state[1]
	switch {
	case op.f == "acquire" && op.failed:
		return state[0] != absent, state
	case op.f == "acquire" && op.crashed:
		return true, []int64{process, state[1]}
	case op.f == "acquire":
		return number(op.result) > state[1], []int64{process, number(op.result)}
	case op.crashed, op.failed && !isOwn:
		return true, state
	case op.f == "renew" && !op.failed:
		return isOwn, state
	}
	return isOwn, ended
}

// The state has the leader of each term at the position of that term.
func leader(state []int64, op *operation) (bool, []int64) {
	if op.crashed || element(op.result, 1) == absent {
		return true, state
	}
	term := int(element(op.result, 0))
	if term < len(state) && state[term] != absent {
		return state[term] == element(op.result, 1), state
	}
	after := inserted(state, 0)
	for len(after) <= term {
		after = append(after, absent)
	}
	after[term] = element(op.result, 1)
	return true, after
}
