// Two goroutines wait for a channel, and the program takes all signals. With an argument, it loops.
package main

import (
	"fmt"
	"os"
	"os/signal"
	"time"
)

func work(jobs chan int) {
	<-jobs // waits
}

var rounds int

func main() {
	signal.Notify(make(chan os.Signal, 1))
	for range 2 {
		go work(make(chan int))
	}
	time.Sleep(time.Second)
	fmt.Println("here")                // prints
	for ; len(os.Args) > 1; rounds++ { // loops
	}
	time.Sleep(2 * time.Second)
	os.Exit(3) // exits
}
