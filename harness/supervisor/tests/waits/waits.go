// Waits for the given milliseconds in each way that the standard library offers, and prints how long each took.
package main

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"
)

func measure(name string, wait func()) {
	start := time.Now()
	wait()
	fmt.Println(name, (time.Since(start) + time.Millisecond - 1).Milliseconds())
}

// Makes a raw system call at this depth of a new goroutine's small stack.
func sleepAtDepth(depth int, span time.Duration) {
	if depth > 0 {
		sleepAtDepth(depth-1, span)
		return
	}
	left := syscall.NsecToTimespec(span.Nanoseconds())
	for syscall.Nanosleep(&left, &left) == syscall.EINTR {
	}
}

func main() {
	span, _ := time.ParseDuration(os.Args[1] + "ms")
	fmt.Println("ready")
	measure("Sleep", func() { time.Sleep(span) })
	measure("Ticker", func() { <-time.NewTicker(span).C })
	measure("context", func() {
		timed, cancel := context.WithTimeout(context.Background(), span)
		<-timed.Done()
		cancel()
	})
	reader, writer, _ := os.Pipe()
	defer writer.Close()
	measure("SetReadDeadline", func() {
		reader.SetReadDeadline(time.Now().Add(span))
		reader.Read(make([]byte, 1))
	})
	measure("goroutines", func() {
		done := make(chan bool)
		for depth := 0; depth < 64; depth++ {
			go func(depth int) { sleepAtDepth(depth, span); done <- true }(depth)
		}
		for depth := 0; depth < 64; depth++ {
			<-done
		}
	})
}
