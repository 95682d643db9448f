//go:build integration

package scenarios

import (
	"flag"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/test/harness/ownsecret"
	"github.com/scagent/scagent/test/harness/suite"
)

var update = flag.Bool("update", false, "rewrite the recorded results in testdata")

func TestMain(m *testing.M) {
	cmdtest.Run = command.Run
	master.EnableChecks()
	defer ownsecret.Use()()
	suite.RunInMemory(m)
}
