package master

// followers are the followers of a run. Master.mu guards them.
type followers map[*Follower]struct{}

// leaveOutput is called before clients switch to another attempt of t. It gives each follower that
// hasn't read all of the current attempt's output a reference to that output.
func (fs followers) leaveOutput(t *task) {
	for f := range fs {
		c := f.cursors[t]
		if c == nil || f.muted {
			continue
		}

		if hasReadNothing := c.offset == 0 && c.previous == nil; hasReadNothing && c.attempt != t.shown {
			c.enterShown(f.takesChunks())
		}
		if c.attempt == t.shown && c.offset < t.output.Received {
			c.previous = t.output
		}
	}
}

// wantOutput reports whether a follower reads the output of t.
func (fs followers) wantOutput(t *task) bool {
	for f := range fs {
		if f.cursors[t] != nil && f.takesChunks() {
			return true
		}
	}
	return false
}

// wake tells the followers that there are new events of t.
func (fs followers) wake(t *task) {
	for f := range fs {
		c := f.cursors[t]
		if c == nil && f.all {
			c = &cursor{t: t, attempt: t.shown}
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
		case c == nil || !f.takesChunks():
		case c.attempt != t.shown: // still in another attempt
			return 0
		default:
			offset = min(offset, c.offset)
		}
	}
	return offset
}
