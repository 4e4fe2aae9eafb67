// Finds the program, and writes values as its options.

package kafkatrial

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// program returns the words that start Trial. TRIAL is a path, or several words such as "cargo trial".
func program() ([]string, error) {
	named := os.Getenv("TRIAL")
	if _, err := exec.LookPath(named); named != "" && err == nil {
		return []string{named}, nil
	}
	if words := strings.Fields(named); len(words) > 0 {
		return words, nil
	}
	// Twisted has a command trial, too.
	for _, name := range []string{"kafka-trial", "trial"} {
		if _, err := exec.LookPath(name); err == nil {
			return []string{name}, nil
		}
	}
	return nil, errors.New("neither kafka-trial nor trial is in the PATH: install Trial, or name it in TRIAL")
}

// command prepares a call of Trial. Its reports name the program as it was started.
func command(words []string) (*exec.Cmd, error) {
	first, err := program()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(first[0], slices.Concat(first[1:], words)...)
	for i, word := range first {
		if strings.ContainsAny(word, " \t\n'\"\\$`&|;<>()*?[]{}#~!") {
			first[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	cmd.Env = append(os.Environ(), "TRIAL_COMMAND="+strings.Join(first, " "))
	return cmd, nil
}

// changes returns a --set for each path of a scenario.
func changes(values map[string]any) ([]string, error) {
	var words []string
	for _, path := range slices.Sorted(maps.Keys(values)) {
		value, err := json.Marshal(values[path])
		if err != nil {
			return nil, fmt.Errorf("the value of %s: %w", path, err)
		}
		words = append(words, fmt.Sprintf("--set=%s=%s", path, value))
	}
	return words, nil
}
