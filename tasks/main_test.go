package tasks_test

import (
	"testing"

	"github.com/scagent/scagent/test/harness/ownsecret"
)

// The examples start agents with the default secret.
func TestMain(m *testing.M) {
	defer ownsecret.Use()()
	m.Run()
}
