//go:build integration && unix

package crossing

import (
	"context"
	"os"
	"sync/atomic"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// world plays one scenario. The user has the goroutine of the test, and the disturbance has its own.
type world struct {
	*job
	want   expectation
	dir    string // of the user
	cache  string // likewise; may be empty
	pool   *pool
	ledger *ledger

	waiting atomic.Bool   // the user waits for the end of the job
	struck  atomic.Bool   // the disturbance has begun
	victim  string        // its host; set before struck
	owner   string        // the host that had the job then; set before struck
	calm    chan struct{} // closed after its end
	kills   chan struct{} // kills the command that runs

	// The fields below belong to the user.
	begunAgain bool
	excuse     string   // why the user had to begin again
	resumed    *answer  // the command that -resume continues
	logged     []string // the tasks that had succeeded in its joblog
	findings   []finding
}

// verdict is the result of a scenario.
type verdict struct {
	Struck   bool
	Compared bool // the job has ended with 0
	Refusal  string
	Excuses  []string
	Known    []string
	Faults   []string
}

// play runs a scenario in the current directory.
func play(t *testing.T, s scenario) verdict {
	w := &world{
		job:    newJob(s),
		dir:    value(os.Getwd()),
		ledger: &ledger{stages: make(chan start, 2)},
		calm:   make(chan struct{}),
		kills:  make(chan struct{}, 1),
	}
	w.want = runLocally(t, w.job)
	w.pool = newPool(t, w.job, w.ledger)
	must(w.userFiles().write(w.dir))
	w.rememberEarlierResult()
	if w.program.readsLibraries {
		w.cache = t.TempDir()
		w.root = suite.DirForSnapshot(t)
		must(w.libraries().write(w.root))
	}

	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer close(w.calm)
		w.disturb(ctx)
	}()

	failed := w.useWithRecovery()
	cancel()
	<-w.calm

	if failed == nil && w.hasAny("-reuse", "-renew") {
		failed = w.repeat()
	}

	if failed != nil {
		narrate("%s", indented(w.scagent("", "tasks").stdout))
	}
	return w.judge(failed)
}
