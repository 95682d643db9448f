package master

import (
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// followers are the followers of a run. Master.mu guards them.
type followers map[*Follower]struct{}

// newOutput starts the output of the newest attempt of t. A follower that has not read all output of
// the previous attempt keeps a reference to that output.
func (fs followers) newOutput(t *task) {
	for f := range fs {
		c := f.cursors[t]
		if c == nil || f.muted {
			continue
		}

		c.joinNewestOutput()
		if c.attempt == t.output.N && c.offset < t.output.Received {
			c.previous = t.output
		}
	}

	t.output = &output.Attempt{N: t.attempt}
}

// updateWindow drops the output that all followers have read, and lets the worker
// write as many bytes more.
func (fs followers) updateWindow(t *task) {
	o := t.output
	if o == nil {
		return
	}
	o.MarkRead(fs.read(t))

	least := uint64(wire.Window / 4)
	if t.resumes() {
		// The worker keeps what is not credited, and sends it again to a restarted master.
		least = wire.Window * 3 / 4
	}

	w := t.worker()
	reachable := w != nil && w.link != nil && t.Step > schedule.Recording
	if n := o.Read - o.Credited; n >= least && reachable {
		o.Credited = o.Read
		w.link.SendWindow(t.key(), uint32(n))
	}
}

// wake tells the followers that there are new events of t.
func (fs followers) wake(t *task) {
	for f := range fs {
		c := f.cursors[t]
		if c == nil && f.all && t.run.batch != nil {
			c = &cursor{t: t, attempt: t.attempt}
			f.cursors[t] = c
		}
		if c != nil {
			f.wakeLocked(c)
		}
	}
}

// read returns the offset in t's output up to which all followers have read.
func (fs followers) read(t *task) uint64 {
	offset := t.output.Received
	for f := range fs {
		switch c := f.cursors[t]; {
		case c == nil || f.muted:
		case c.attempt != t.attempt: // still in an earlier attempt
			return 0
		default:
			offset = min(offset, c.offset)
		}
	}
	return offset
}
