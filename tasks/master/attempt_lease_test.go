package master

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestWorkerStopsSingleAttemptBeforeItIsLost(t *testing.T) {
	const s = time.Second
	fixedLease := func(cfg *Config) { cfg.FixedLease = true }

	for name, c := range map[string]struct {
		followed      bool
		giveUp, grace time.Duration
		first, next   func(*Config) // of the master, and of its successor during the outage
		stopped, lost time.Duration // after the cut; 0: not checked
	}{
		"detached":                     {stopped: 123 * s, lost: 160 * s},
		"grace":                        {grace: 60 * s, stopped: 123 * s, lost: 215 * s},
		"give-up":                      {giveUp: 90 * s, stopped: 53 * s, lost: 90 * s},
		"short give-up":                {giveUp: 20 * s, stopped: 6 * s, lost: 4 * s},
		"successor with a fixed lease": {next: fixedLease, stopped: 123 * s, lost: 191 * s},
		"followed":                     {followed: true, stopped: 6 * s, lost: 4 * s},
		"fixed lease":                  {first: fixedLease, stopped: 6 * s, lost: 4 * s},
	} {
		t.Run(name, func(t *testing.T) {
			p := &puppets{}
			withJournals(t, 1, p.run, func(t *testing.T, b *cluster) {
				w := b.workers["w1"]
				b.replaceMaster(c.first)
				b.m.Update(w.info())
				id := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) {
					o.Attempts = 1
					o.Detached = !c.followed
					o.GiveUp = c.giveUp
					o.Grace = c.grace
				})).Tasks()[0].ID
				p.expect(t, 5*s, 1, 1)

				cut := time.Now()
				b.net.Cut(masterHost, w.ip)
				b.replaceMaster(c.next)

				if c.stopped > 0 {
					p.expect(t, c.stopped-2*s, 1, 1)
					p.expect(t, 4*s, 1, 0)
				}

				time.Sleep(c.lost + 2*s)
				got, _ := b.m.Task(id)
				if after := got.FinishedAt.Sub(cut); got.State != tasks.StateLost || (after-c.lost).Abs() > 2*s {
					t.Errorf("the task is %s after %v, want lost after %v", got.State, after, c.lost)
				}
			})
		})
	}
}

// replaceMaster starts a master with other settings, which knows no worker yet. It does nothing for nil.
func (b *cluster) replaceMaster(change func(*Config)) {
	if change != nil {
		b.change = change
		b.killMaster()
		b.startMaster()
	}
}
