// Counts six seconds, and fails.
package main

import (
	"os"
	"time"
)

func main() {
	for nth := 1; nth <= 6; nth++ {
		time.Sleep(time.Second)
		println(nth) // breakpoint
	}
	os.Exit(7)
}
