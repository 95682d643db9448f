//go:build integration && unix

package crossing

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
)

// exemptions are the flags that cannot take part, by reason.
var exemptions = map[string]string{
	"the worker runs a real process, which stops the simulated clock": "-file -node -js -git -ref -no-submodules -pre -post -entrypoint -mount",
	"a Go function has no work directory for the program":             "-func",
	"a terminal changes the bytes":                                    "-tty",
	"no task runs":                                                    "-dry-run",
	"it concerns real sockets, and not the job":                       "-local -addr -join -cluster -secret-file -open -insecure -bind -advertise -iface -no-multicast",
}

func TestEachFlagTakesPart(t *testing.T) {
	var exempt []string
	for _, flags := range exemptions {
		exempt = append(exempt, strings.Fields(flags)...)
	}

	var existing []string
	for name, drawn := range drawnWords() {
		for _, flag := range flagsInHelp(name) {
			existing = append(existing, flag)

			switch isExempt := slices.Contains(exempt, flag); {
			case drawn[flag] && isExempt:
				t.Errorf("%s %s takes part; remove it from exemptions", name, flag)
			case !drawn[flag] && !isExempt:
				t.Errorf("%s %s takes no part; add a row to options", name, flag)
			}
		}
	}

	for _, flag := range exempt {
		if !slices.Contains(existing, flag) {
			t.Errorf("the help has no %s; remove it from exemptions", flag)
		}
	}
}

// drawnWords returns the words in the accepted command lines of many seeds, by command.
func drawnWords() map[string]map[string]bool {
	words := map[string]map[string]bool{"submit": {}, "map": {}}
	for seed := range 4 * manySeeds {
		j := outline(drawScenario(seed))
		if j.refusal() != nil {
			continue
		}

		line := j.commandLine("ID")
		for _, word := range line {
			words[line[0]][word] = true
		}
	}
	return words
}

var flagInHelp = regexp.MustCompile(`(?m)^  (-[\w-]+)`)

func flagsInHelp(name string) (flags []string) {
	var help strings.Builder
	command.Run(&command.Env{Stdout: &help, Stderr: &help, Getenv: func(string) string { return "" }}, []string{name, "-h"})

	for _, m := range flagInHelp.FindAllStringSubmatch(help.String(), -1) {
		flags = append(flags, m[1])
	}
	return flags
}
