// A register of numbers with compare-and-set: ordalia check history.jsonl --model 'go run cas_register.go'
package main

import "encoding/json"
import "os"

// If the outcome is "info", op has no result. These updates need none; if yours do, accept any result.
func step(state any, op map[string]any) (bool, any) {
	if op["f"] == "read" {
		return op["result"] == state, state
	} else if op["f"] == "write" {
		return true, op["value"]
	}
	pair := op["value"].([]any)
	if op["outcome"] == "fail" {
		return pair[0] != state, state
	}
	return pair[0] == state, pair[1]
}

func main() {
	os.Stdout.WriteString(`{"type": "ready", "version": 1, "init": null, "reads": ["read"], "refusals": ["cas"]}` + "\n")
	for in := json.NewDecoder(os.Stdin); in.More(); {
		var request struct {
			States     []any
			Operations []map[string]any
			Steps      [][2]int
		}
		in.Decode(&request)
		results := []any{}
		for _, at := range request.Steps {
			isLegal, next := step(request.States[at[0]], request.Operations[at[1]])
			results = append(results, []any{isLegal, next})
		}
		json.NewEncoder(os.Stdout).Encode(map[string]any{"type": "step_ok", "results": results})
	}
}
