package agent_test

import (
	"testing"

	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/test/harness/ownsecret"
	"github.com/scagent/scagent/test/harness/suite"
)

// runShipped serves calls and exits, if a worker has started this binary as a shipped program.
var runShipped = func() {}

func TestMain(m *testing.M) {
	runShipped()
	if !suite.HasBenchmarks() {
		master.EnableChecks()
	}

	defer ownsecret.Use()()
	suite.RunInMemory(m)
}
