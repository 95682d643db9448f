package stateful

import (
	"os"
	"testing"
)

var runs int

func TestPassesOnce(t *testing.T) {
	runs++
	if runs > 1 {
		t.Errorf("this is run %d", runs)
	}
}

func TestRunsInItsDirectory(t *testing.T) {
	if _, err := os.Stat("stateful_test.go"); err != nil {
		t.Error(err)
	}
}
