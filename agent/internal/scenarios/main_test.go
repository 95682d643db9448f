//go:build integration

package scenarios

import (
	"testing"

	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/test/harness/ownsecret"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	if !suite.HasBenchmarks() {
		master.EnableChecks()
	}
	defer ownsecret.Use()()
	suite.RunInMemory(m)
}
