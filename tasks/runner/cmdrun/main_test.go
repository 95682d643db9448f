package cmdrun_test

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) { suite.Run(m) }
