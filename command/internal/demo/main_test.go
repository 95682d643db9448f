package demo_test

import (
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/demo"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	demo.RunLine = command.Run
	suite.Run(m)
}
