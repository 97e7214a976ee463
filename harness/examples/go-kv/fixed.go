// A single-node key-value store with a write log. Usage: LISTEN DATA
package main

import (
	"bufio"
	"fmt"
	"log"
	"net/http"
	"os"
	"sync"
)

func main() {
	file, err := os.OpenFile(os.Args[2]+"/writes", os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		log.Fatal(err)
	}
	values, lock, writes := map[string]string{}, sync.Mutex{}, bufio.NewWriter(file)
	for lines := bufio.NewScanner(file); lines.Scan(); {
		var key, value string
		if _, err := fmt.Sscanf(lines.Text(), "%q %q", &key, &value); err == nil {
			values[key] = value
		}
	}
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lock.Lock()
		defer lock.Unlock()
		if key := r.FormValue("key"); r.URL.Path == "/set" {
			values[key] = r.FormValue("value")
			fmt.Fprintf(writes, "\n%q %q", key, values[key])
			if err := writes.Flush(); err != nil {
				log.Fatal(err)
			}
		} else if value, found := values[key]; found {
			fmt.Fprint(w, value)
		} else {
			http.NotFound(w, r)
		}
	})))
}
