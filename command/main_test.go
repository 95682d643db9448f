package command

import (
	"os"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/ownsecret"
	"github.com/scagent/scagent/test/harness/suite"
)

// asProgram is the environment variable that makes the test binary behave as scagent.
const asProgram = "TEST_BINARY_IS_SCAGENT"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		os.Exit(Main(os.Args[1:]))
	}

	cmdtest.Run = Run
	defer ownsecret.Use()()
	suite.RunInMemory(m)
}
