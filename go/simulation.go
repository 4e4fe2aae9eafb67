// Runs a scenario, with the programs in it, under many seeds: trial fuzz as a child process.

package kafkatrial

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Simulation has the options of [Simulate].
type Simulation struct {
	Seeds   int               // 20 unless given
	Nemesis string            // adds random faults
	Require []string          // what must hold
	Env     map[string]string // variables for the programs; a repro keeps only their names
	Set     map[string]any    // changes the scenario
	Out     string            // the folder for results: target/trial/tests unless given
	Args    []string          // more options for trial fuzz
}

var failure = regexp.MustCompile(`(?m)^FAIL  .*\n((?: {6}.*\n)+)`)

// Simulate fails the test at the first seed that fails, with the report and the command that repeats it. Otherwise it
// returns the summary. The variables TRIAL_SEEDS and TRIAL_BASE try more seeds and other ones.
//
// Go's test cache does not see the scenario and its programs, so run the test with -count=1.
func Simulate(t testing.TB, scenario string, options Simulation) string {
	t.Helper()
	words, err := options.words(t.Name(), scenario)
	if err != nil {
		t.Fatal(err)
	}
	cmd, err := command(words)
	if err != nil {
		t.Fatal(err)
	}
	cmd.Env = append(cmd.Env, "TRIAL_ENDS_WITH_PARENT=1")
	printed, err := cmd.CombinedOutput()
	output := string(printed)
	if err != nil {
		headline := "trial fuzz: " + err.Error()
		if at := failure.FindStringSubmatchIndex(output); at != nil {
			headline = strings.Join(strings.Fields(output[at[2]:at[3]]), " ")
			output = output[at[0]:] + "\n" + output[:at[0]]
		}
		// The paths of the report start in the package's folder.
		folder, _ := os.Getwd()
		t.Fatal(headline + "\n\nin " + folder + ":\n" + output)
	}
	return output
}

func (s Simulation) words(test, scenario string) ([]string, error) {
	// Tests that run side by side need results of their own.
	name, _, _ := strings.Cut(filepath.Base(scenario), ".")
	own := fmt.Sprintf("%s-%.3x", name, sha256.Sum256([]byte(test)))
	words := []string{
		"fuzz", "--stop-after=1", "--no-regressions", "--no-progress", "--no-ci", "--color=never",
		"--seeds=" + cmp.Or(os.Getenv("TRIAL_SEEDS"), fmt.Sprint(cmp.Or(s.Seeds, 20))),
		"--base=" + cmp.Or(os.Getenv("TRIAL_BASE"), "1"),
		"--out=" + filepath.Join(cmp.Or(s.Out, "target/trial/tests"), own),
	}
	if s.Nemesis != "" {
		words = append(words, "--nemesis="+s.Nemesis)
	}
	for _, it := range s.Require {
		words = append(words, "--require="+it)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		words = append(words, "--env="+name+"="+s.Env[name])
	}
	set, err := changes(s.Set)
	return slices.Concat(words, set, s.Args, []string{"--", scenario}), err
}
