package master

import (
	"log"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
)

// scheduleWarnings collects the lines of a log that warn of changed days.
type scheduleWarnings struct {
	mu    sync.Mutex
	lines []string
}

func (w *scheduleWarnings) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if strings.Contains(string(line), "other days") {
		w.lines = append(w.lines, string(line))
	}
	return len(line), nil
}

func TestLogNamesOnlyScheduleThatUpgradeMoves(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		submit := func(every string, byRelease3 bool) tasks.ID {
			r := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: every, Zone: "UTC"})))
			synctest.Wait()

			b.m.mu.Lock()
			defer b.m.mu.Unlock()
			r.extra.start.sub.Options.Start.ExactZone = !byRelease3
			r.extra.start.saveLocked()
			return r.id
		}
		moved := submit("0 4 */10 * 1", true)
		submit("0 4 */10 * 1", false)
		submit("0 4 1 * 1", true)
		b.m.syncJournal()

		warnings := &scheduleWarnings{}
		b.change = func(cfg *Config) { cfg.Logger = log.New(warnings, "", 0) }
		b.killMaster()
		b.restartMaster()
		synctest.Wait()

		if len(warnings.lines) != 1 || !strings.Contains(warnings.lines[0], moved.String()) {
			t.Errorf("the warnings are %q, want one about %s", warnings.lines, moved)
		}
	})
}
