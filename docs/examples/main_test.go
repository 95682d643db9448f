//go:build integration && linux

package examples

import (
	"testing"

	"github.com/scagent/scagent/test/harness/ownsecret"
)

// TestMain keeps the examples out of the user's own pool.
func TestMain(m *testing.M) {
	defer ownsecret.Use()()
	m.Run()
}
