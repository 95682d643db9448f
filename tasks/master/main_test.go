package master

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	if !suite.HasBenchmarks() {
		EnableChecks()
	}
	suite.Run(m)
}
