package agentcmd

import (
	"testing"

	"github.com/scagent/scagent/test/harness/ownsecret"
)

func TestMain(m *testing.M) {
	defer ownsecret.Use()()
	m.Run()
}
