package install

import (
	"os"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	suite.IgnoreSettings()
	os.Exit(m.Run())
}
