package master

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	if !suite.HasBenchmarks() {
		EnableChecks()
	}
	status := suite.RunInMemory(m)

	unused := slices.Concat(life.Phases.Unused(), life.RunPhases.Unused(), schedule.Steps.Unused())
	if status == 0 && ranAllTests() && len(unused) > 0 {
		fmt.Printf("FAIL: no test moves %s\n", strings.Join(unused, ", or "))
		os.Exit(1)
	}
}

func ranAllTests() bool {
	isSet := func(name string) bool { return flag.Lookup("test."+name).Value.String() != "" }
	return !slices.ContainsFunc([]string{"run", "skip", "list", "fuzz"}, isSet)
}
