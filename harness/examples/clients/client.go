// A client for protocol = "exec". Replace `call` with calls to your own library. Usage: ADDRESS
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
)

type object = map[string]any

func call(request object) object {
	method := map[any]string{"read": "GET", "write": "PUT"}[request["type"]]
	body, _ := json.Marshal(object{"value": request["value"]})
	message, _ := http.NewRequest(method, fmt.Sprintf("http://%s/kv/%v", os.Args[1], request["key"]), bytes.NewReader(body))
	response, err := http.DefaultTransport.RoundTrip(message) // Unlike a Client, this follows no redirects.
	if err != nil {
		return object{"type": "error", "code": 13, "text": err.Error()} // The outcome is unknown.
	}
	defer response.Body.Close()
	reply := object{"type": fmt.Sprint(request["type"], "_ok")}
	if response.StatusCode == 404 && method == "GET" {
		return object{"type": "error", "code": 20, "text": "no such key"}
	} else if response.StatusCode != 200 || json.NewDecoder(response.Body).Decode(&reply) != nil {
		return object{"type": "error", "code": 13, "text": response.Status}
	}
	return reply
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	out.Encode(object{"type": "ready"})
	for request := (object{}); in.Decode(&request) == nil; request = (object{}) {
		out.Encode(call(request))
	}
}
