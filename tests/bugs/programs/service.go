// What the Go programs share: their load, SIGTERM and the journal.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime/pprof"
	"syscall"
	"time"
)

type payment struct{ account, id string }

var journal *os.File

func retry(action func() error) {
	for err := action(); err != nil; err = action() {
		log.Println("trying again:", err)
		time.Sleep(time.Second)
	}
}

// start opens the journal, and locks it until the process ends. The context ends with SIGTERM.
func start() context.Context {
	host, _ := os.Hostname()
	retry(func() (err error) {
		journal, err = os.OpenFile(host+".journal", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		return err
	})
	retry(func() error { return syscall.Flock(int(journal.Fd()), syscall.LOCK_EX) })
	running, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	context.AfterFunc(running, func() {
		time.Sleep(10 * time.Second)
		log.Println("the shutdown has timed out")
		pprof.Lookup("goroutine").WriteTo(os.Stderr, 1)
		os.Exit(0)
	})
	return running
}

// serve calls handle for 400 requests, which arrive at random times.
func serve(running context.Context, handle func([]payment)) {
	for count := 0; count < 400 && running.Err() == nil; count++ {
		request := make([]payment, 1+rand.IntN(5))
		for index := range request {
			request[index] = payment{fmt.Sprint(rand.IntN(100)), fmt.Sprint("p", rand.Int64())}
		}
		handle(request)
		time.Sleep(time.Duration(rand.ExpFloat64() * float64(150*time.Millisecond)))
	}
}

func note(verb, name string) {
	retry(func() error {
		if _, err := fmt.Fprintf(journal, "\n%s %s .\n", verb, name); err != nil {
			return err
		}
		return journal.Sync()
	})
}
