package master

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

// The master learns from the link, and not from gossip, that a worker has stopped draining.
func TestWaitingSubmissionNoticesEndOfDraining(t *testing.T) {
	for name, breaksLink := range map[string]bool{"the worker reports it": false, "the link breaks": true} {
		t.Run(name, func(t *testing.T) {
			var c startCounter
			inBubble(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
				b.wait(b.submit(cmd("a link", tasks.Any())))
				w := b.workers["w1"]
				w.w.Drain(t.Context())
				time.Sleep(5 * time.Second) // it reports that it drains

				time.AfterFunc(10*time.Second, func() {
					if breaksLink {
						b.net.Reset(masterHost, w.ip)
					}
					w.w.Resume()
				})

				began := time.Now()
				rs := b.wait(b.submit(cmd("x", tasks.On("w1"), func(o *tasks.Options) { o.WaitWorkers = time.Hour })))
				if took := time.Since(began); rs[0].State != tasks.StateDone || took > time.Minute {
					t.Errorf("the task is %s after %v, want done soon after the worker resumed", rs[0].State, took)
				}
			})
		})
	}
}
