//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestLastArgumentOfEachShellCommandIsOptional(t *testing.T) {
	for line, pads := range map[string]bool{
		"x {1} {2} | y {1}":      false,
		"x {1} {2}; y":           false,
		"x {1} {2} && y":         false,
		"(x {1} {2})":            false,
		"x {1} {2} >{1}.out":     false,
		"x {1} {2} > log 2>&1":   false,
		"x {1} {2} # a comment":  false,
		"x {2} >log {1}":         true,
		"x {2} 2>&1 {1}":         true,
		"x {1} {2} | y {2} last": true,
		"x {2}#1":                true,
		"x {2} ';'":              true,
	} {
		out, _ := cmdtest.DryRunOf(t, strings.NewReader("a,b\nc\n"), "-colsep", ",", "-shell", line)
		if strings.Contains(out, "''") != pads {
			t.Errorf("-shell %q has the tasks %q; want an empty argument: %t", line, out, pads)
		}
	}
}

func TestShortFirstRowIsNotOnlyTakenForTitle(t *testing.T) {
	runTableCases(t, []tableCase{
		{"no header", "-colsep , x {1} {2}", "c\na,b\n", "", "if the first row is data, add its missing separators"},
	})
}
