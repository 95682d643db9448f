package sums

import (
	"os"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestSumIsNotRememberedIfAWriteMayGoUnnoticed(t *testing.T) {
	for name, c := range map[string]struct {
		dir       string
		staysOpen bool
	}{
		"unknown file system": {"/dev/shm", false},
		"open for writing":    {suite.DirWithChangeTimes(t), true},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := os.CreateTemp(c.dir, "")
			if err != nil {
				t.Skip(err)
			}
			defer os.Remove(f.Name())
			defer f.Close()

			f.WriteString("text")
			if !c.staysOpen {
				f.Close()
			}
			time.Sleep(2 * changes.Tick)

			x := Open("")
			if _, err := x.Of(f.Name()); err != nil || len(x.entries) > 0 {
				t.Errorf("the index has %v after %v; want nothing", x.entries, err)
			}
		})
	}
}
