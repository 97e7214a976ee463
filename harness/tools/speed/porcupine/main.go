// Checks a history of `ordalia-speed objects` with Porcupine. Usage: MODEL FILE
//
// The status is 0 if the history is linearizable, 1 if it is not, and 254 if it cannot be read.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"runtime"

	"github.com/anishathalye/porcupine"
)

type event struct {
	Index   int64
	Process int
	Type    string
	F       string
	Key     string
	Value   interface{}
	Error   string
}

// An operation has both its argument and its result, so it is Porcupine's input, and there is no output.
type operation struct {
	process  int
	f        string
	key      string
	argument interface{}
	result   interface{}
	failed   bool
	// A crashed operation returns at the end of the history, where it has no effect on the others.
	crashed bool
}

var readers = map[string]bool{"read": true, "get": true, "contains": true, "leader": true}

func read(path string) ([]porcupine.Operation, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var history []porcupine.Operation
	invocations := map[int]event{}
	decoder := json.NewDecoder(bufio.NewReader(file))
	for decoder.More() {
		var end event
		if err := decoder.Decode(&end); err != nil {
			return nil, err
		}
		if end.Type == "invoke" {
			invocations[end.Process] = end
			continue
		}
		start, isInvoked := invocations[end.Process]
		if !isInvoked {
			return nil, fmt.Errorf("event %d: expected an invocation before it", end.Index)
		}
		crashed := end.Type == "info"
		if crashed && readers[end.F] {
			continue
		}
		if crashed {
			end.Index = math.MaxInt64
		}
		op := &operation{end.Process, end.F, end.Key, start.Value, end.Value, end.Type == "fail", crashed}
		history = append(history, porcupine.Operation{Input: op, Call: start.Index, Return: end.Index})
	}
	return history, nil
}

func byKey(history []porcupine.Operation) [][]porcupine.Operation {
	keys := map[string][]porcupine.Operation{}
	for _, op := range history {
		key := op.Input.(*operation).key
		keys[key] = append(keys[key], op)
	}
	var parts [][]porcupine.Operation
	for _, part := range keys {
		parts = append(parts, part)
	}
	return parts
}

func fail(why interface{}) {
	fmt.Fprintln(os.Stderr, why)
	os.Exit(254)
}

func main() {
	if len(os.Args) == 2 && os.Args[1] == "--version" {
		fmt.Println("1.3.1, built with", runtime.Version())
		return
	}
	if len(os.Args) != 3 {
		fail("expected a model and a file")
	}
	model, isKnown := models[os.Args[1]]
	if !isKnown {
		fail("unknown model " + os.Args[1])
	}
	history, err := read(os.Args[2])
	if err != nil {
		fail(err)
	}
	model.Partition = byKey
	if !porcupine.CheckOperations(model, history) {
		os.Exit(1)
	}
}
