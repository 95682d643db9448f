package master

import (
	"fmt"
	"io"
	"log"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// unreachedLines counts the warnings about workers that are not reached.
type unreachedLines struct{ atomic.Int32 }

func (c *unreachedLines) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "worker not reached") {
		c.Add(1)
	}
	return len(line), nil
}

func TestOneWarningForEachAbsenceOfANeededWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines unreachedLines
		var c startCounter
		b := newCluster(t, log.New(&lines, "", 0))
		defer b.close()
		unused, needed := b.add("w1", c.run(0)), b.add("w2", c.run(0))

		b.kill(unused.name)
		b.m.Remove(unused.id)
		if n := lines.Load(); n != 0 {
			t.Errorf("%d warnings about a worker without tasks, want none", n)
		}

		for absence := range int32(2) {
			b.kill(needed.name)
			run := b.submit(cmd("x", tasks.On(needed.name), func(o *tasks.Options) { o.Detached = true }))
			b.m.Remove(needed.id)
			time.Sleep(3 * time.Minute)
			if n := lines.Load(); n != absence+1 {
				t.Errorf("%d warnings after %d absences, want one for each", n, absence+1)
			}

			b.add(needed.name, c.run(0))
			b.wait(run)
		}
	})
}

func BenchmarkResolveNames(b *testing.B) {
	for _, workers := range []int{100, 1000, 10_000} {
		b.Run(fmt.Sprint("workers=", workers), func(b *testing.B) {
			c := newCluster(b, log.New(io.Discard, "", 0))
			defer c.close()
			for i := range workers {
				name := fmt.Sprint("web", i)
				c.m.Update((&clusterWorker{id: "id-" + name, name: name}).info())
			}

			s := cmd("x", tasks.On("web*"))
			var selected []*schedule.Worker
			for b.Loop() {
				c.m.mu.Lock()
				selected, _ = c.m.roster.selectLocked(&s)
				c.m.mu.Unlock()
			}
			if len(selected) != workers {
				b.Errorf("%d workers selected, want %d", len(selected), workers)
			}
		})
	}
}
