package calls

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdflag"
)

var update = flag.Bool("update", false, "write the scopes of the flags for Node.js")

const renewScopes = "go test ./command/internal/calls -run TestNodeHasScopesOfFlags -update"

// flagsWithoutCalls are the flags of package jobflags that calls lacks.
var flagsWithoutCalls = []string{"always", "no-submodules", "pre", "post", "out-temp", "dir", "checkpoint", "checkpoint-every", "every", "detach"}

func TestEachFlagHasOneScope(t *testing.T) {
	own := cmdflag.New(defineFlags, &options{}).Names()
	shared := cmdflag.New(defineSharedFlags, &options{}).Names()

	scopes := map[string]int{}
	for _, name := range slices.Concat(flagsOfAllTasks, reservedFlags, flagsOfSharedJob, flagsWithoutCalls) {
		scopes[name]++
		if isDefined := slices.Contains(own, name); isDefined != isFlagOfCalls(name) {
			t.Errorf("calls has the flag -%s: %t; flagscopes.go says otherwise", name, isDefined)
		}
	}

	for _, name := range slices.Concat(own, shared) {
		if scopes[name] != 1 {
			t.Errorf("-%s is in %d lists, want one of flagscopes.go, or flagsWithoutCalls", name, scopes[name])
		}
	}
}

func TestNodeHasScopesOfFlags(t *testing.T) {
	const path = "../../../agent/client/node/lib/flagscopes.js"

	want := "// Generated from command/internal/calls/flagscopes.go by: " + renewScopes + "\n'use strict';\n"
	want += exportedSet("FOR_ALL_TASKS", flagsOfAllTasks) + exportedSet("RESERVED", reservedFlags)
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s differs from flagscopes.go (%v); to renew it, run: %s", path, err, renewScopes)
	}
}

func exportedSet(name string, words []string) string {
	return fmt.Sprintf("\nexports.%s = new Set([\n  '%s',\n]);\n", name, strings.Join(words, "',\n  '"))
}
