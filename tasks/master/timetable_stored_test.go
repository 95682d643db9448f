package master

import (
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
)

func TestStoredScheduleWithHoursOutOfBoundsKeepsRunning(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		r := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "0 0-6 * * *", Zone: "UTC"})))
		synctest.Wait()

		b.m.mu.Lock()
		r.extra.start.sub.Options.Start.Every = "0 24-6 * * *" // as release 11 accepted it
		r.extra.start.saveLocked()
		b.m.mu.Unlock()
		b.m.syncJournal()

		b.killMaster()
		b.restartMaster()
		synctest.Wait()

		b.m.mu.Lock()
		defer b.m.mu.Unlock()
		restored := b.m.store.run(r.id)
		if restored == nil || !restored.keepsTimesLocked() {
			t.Fatal("the restart ended the schedule")
		}
		if got := restored.Every(); got != "0 24-6 * * *" {
			t.Errorf("the restored schedule is %q, want the stored text", got)
		}
	})
}
