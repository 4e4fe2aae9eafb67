// Fails in the way that the first argument names. The second is an account.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"
)

func must(holds bool) {
	if !holds {
		panic("broken")
	}
}

func audit(name, account string) {
	err := fmt.Errorf("account %s was credited twice", account)
	if name == "twice" {
		panic(err)
	}
	if name == "receipt" {
		panic(err)
	}
	must(name != "helper-a")
	must(name != "helper-b")
	if name == "library" {
		fmt.Println(strings.Repeat(account, -len(account)))
	}
	if name == "channel" {
		closed := make(chan string)
		close(closed)
		go func() { closed <- account }()
		select {}
	}
	if name == "deadlock" {
		<-make(chan string)
	}
}

func main() {
	audit(os.Args[1], os.Args[2])
	log.Fatalf("account %s is unknown", os.Args[2])
}
