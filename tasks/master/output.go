package master

import (
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// currentOutput returns the output of the newest attempt of t, or nil if it wrote nothing.
// Until that attempt was sent, t.output belongs to the attempt before, whose late result
// may still count.
func (t *task) currentOutput() *output.Attempt {
	if t.output == nil || t.output.N != t.attempt && !t.state().Final() {
		return nil
	}
	return t.output
}

// newOutput starts the output of the newest attempt. A follower that has not read all output of
// the previous attempt keeps a reference to that output.
func (t *task) newOutput() {
	for f := range t.run.followers {
		c := f.cursors[t]
		if c == nil || f.muted {
			continue
		}
		if c.enter(); c.attempt == t.output.N && c.offset < t.output.Received {
			c.previous = t.output
		}
	}
	t.output = &output.Attempt{N: t.attempt}
}

// updateWindow drops the output that all followers have read, and lets the worker
// write as many bytes more.
func (t *task) updateWindow() {
	o := t.output
	if o == nil {
		return
	}
	o.MarkRead(t.run.followers.read(t))
	least := uint64(wire.Window / 4)
	if t.resumes() {
		// The worker keeps what is not credited, and sends it again to a restarted master.
		least = wire.Window * 3 / 4
	}
	if n := o.Read - o.Credited; n >= least && t.worker() != nil && t.worker().link != nil && t.Step > schedule.Recording {
		o.Credited = o.Read
		t.worker().link.SendWindow(t.key(), uint32(n))
	}
}
