package master

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestMissingAtStartSurvivesRestart(t *testing.T) {
	withJournals(t, 2, new(starts).run, func(t *testing.T, b *cluster) {
		id := b.submit(cmd("x", tasks.Target{All: true}, starting(tasks.Start{At: time.Now().Add(time.Minute)}))).ID()
		b.kill("w2")
		b.m.Remove(nodeID("w2"))

		time.Sleep(2 * time.Minute)
		b.killMaster()
		b.restartMaster()

		missing, start, err := b.runByID(id).MissingAtStart()
		const want = "w2 was down (failed 60 s before the start); hint: if w2 is gone for good, remove it with: scagent force-leave w2"
		if len(missing) != 1 || missing[0].Before(start) != want {
			t.Errorf("MissingAtStart = %v, %v, %v; want %q", missing, start, err, want)
		}
	})
}
