// Runs trial serve --for-tests as a child process.

package kafkatrial

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

// The program ends every command within a minute.
const patience = 2 * time.Minute

// Server is the process of a cluster. It ends with this process at the latest, also after kill -9, and removes its data.
type Server struct {
	Bootstrap      string   // bootstrap.servers
	Brokers        []string // the same as a list
	SchemaRegistry string   // its URL, with Options.SchemaRegistry
	SecurityFolder string   // certificates, keys and client settings, with Options.Secure

	users   []string
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	turn    sync.Mutex   // held from a command to its result
	results chan message // closed when the process has ended
	noting  sync.Mutex
	notes   []string
}

type message struct {
	Event, Text, Bootstrap string
	SchemaRegistry         string `json:"schema_registry"`
	Security               struct {
		Folder string
		Users  []string
	}
}

// Serve starts a cluster that tests share, and waits until it serves. Call it in TestMain, and [Server.Use] in each test.
func Serve(options Options) (*Server, error) {
	words, err := options.words()
	if err != nil {
		return nil, err
	}
	s := &Server{results: make(chan message)}
	if s.cmd, err = command(words); err != nil {
		return nil, err
	}
	if s.stdin, err = s.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	output, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	s.cmd.Stderr = s.cmd.Stdout
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	go s.read(bufio.NewReader(output))
	if err := s.prepare(options.Topics); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Do carries out a line as typed to trial serve, and returns the response. It is safe for concurrent use.
func (s *Server) Do(line string) (string, error) {
	if strings.TrimSpace(line) == "" || strings.Contains(line, "\n") {
		return "", fmt.Errorf("expected one line with a command: %q", line)
	}
	s.turn.Lock()
	defer s.turn.Unlock()
	// If the write fails, the result says why the cluster has ended.
	_, _ = io.WriteString(s.stdin, line+"\n")
	result, err := s.result(line)
	return result.Text, err
}

// Notes returns what the cluster has said by itself, such as the reason for which it has disconnected a client.
func (s *Server) Notes() []string {
	s.noting.Lock()
	defer s.noting.Unlock()
	return slices.Clone(s.notes)
}

// Close ends the cluster, and removes its data. It may be called again.
func (s *Server) Close() {
	s.turn.Lock()
	defer s.turn.Unlock()
	_ = s.stdin.Close()
	defer time.AfterFunc(patience, func() { _ = s.cmd.Process.Kill() }).Stop()
	for range s.results {
	}
}

func (s *Server) prepare(topics map[string]int) (err error) {
	var ready message
	// The results of --do come first.
	for ready.Event != "ready" {
		if ready, err = s.result("serve"); err != nil {
			return err
		}
	}
	s.Bootstrap, s.Brokers = ready.Bootstrap, strings.Split(ready.Bootstrap, ",")
	s.SchemaRegistry, s.SecurityFolder, s.users = ready.SchemaRegistry, ready.Security.Folder, ready.Security.Users
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if _, err := s.say("topic", name, fmt.Sprint("partitions=", topics[name])); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) say(command string, words ...string) (string, error) {
	for _, word := range words {
		if word == "" || strings.ContainsFunc(word, unicode.IsSpace) {
			return "", fmt.Errorf("%s: expected one word: %q", command, word)
		}
	}
	return s.Do(strings.Join(append([]string{command}, words...), " "))
}

func (s *Server) read(lines *bufio.Reader) {
	for {
		line, _ := lines.ReadString('\n')
		if line == "" {
			break
		}
		var it message
		// Lines of standard error are no JSON.
		if json.Unmarshal([]byte(line), &it) != nil || it.Event == "" {
			it = message{Event: "note", Text: strings.TrimRight(line, "\r\n")}
		}
		if it.Event != "note" {
			s.results <- it
			continue
		}
		s.noting.Lock()
		s.notes = append(s.notes, it.Text)
		s.noting.Unlock()
	}
	_ = s.cmd.Wait()
	close(s.results)
}

func (s *Server) result(line string) (message, error) {
	select {
	case it, runs := <-s.results:
		if !runs {
			notes := strings.Join(s.Notes(), "\n")
			return it, fmt.Errorf("%s: the cluster has ended with %v\n%s", line, s.cmd.ProcessState, notes)
		}
		if it.Event == "not_done" {
			return message{}, fmt.Errorf("%s: %s", line, it.Text)
		}
		return it, nil
	case <-time.After(patience):
		// A late result would be taken for that of the next command.
		_ = s.cmd.Process.Kill()
		return message{}, fmt.Errorf("%s: no response within %v", line, patience)
	}
}
