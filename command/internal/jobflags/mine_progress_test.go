package jobflags

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

func TestFreezeShowsProgressWithoutTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got strings.Builder
		bar := &freezeBar{env: &cmdutil.Env{Stderr: &got}}
		for second := range int64(40) {
			bar.update(mine.Progress{Bytes: 40e6, BytesDone: second * 1e6})
			time.Sleep(time.Second)
		}

		const want = "scagent: snapshotting programs: 15 MB of 40 MB\nscagent: snapshotting programs: 30 MB of 40 MB\n"
		if got.String() != want {
			t.Errorf("the output is %q, want %q", &got, want)
		}
	})
}
