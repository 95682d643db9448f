// Package sample has a test for each way to end. The tests of the command again select them by -run.
package sample

import (
	"os"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestPasses(t *testing.T) { t.Log("the log of a test that passes") }

func TestIsLong(t *testing.T) { suite.Long(t) }

func TestSkipsInSubtest(t *testing.T) {
	t.Run("part", func(t *testing.T) {
		t.Skip("no overlays here")
	})
}

func TestFailsInSubtest(t *testing.T) {
	t.Run("part", func(t *testing.T) { t.Error("the log of a test that fails") })
}

func TestFailsOnce(t *testing.T) { failOnce(t) }

func TestFailsThenSkips(t *testing.T) {
	failOnce(t)
	t.Skip("the second run lacks something")
}

func TestPanics(t *testing.T) {
	panic("on purpose")
}

func TestExits(t *testing.T) { os.Exit(3) }

// failOnce fails unless an earlier run has left its mark.
func failOnce(t *testing.T) {
	if os.Mkdir(os.Getenv("SAMPLE_MARK"), 0o700) == nil {
		t.Fatal("the first run fails")
	}
}
