package jobflags

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// These apply when standard error isn't a terminal, so progress is printed as lines instead of a
// bar.
const (
	slowFreezeBytes = 500 << 20 // a snapshot this large is announced when it starts
	freezeLineEvery = 15 * time.Second
)

// freezeBar shows the progress of a snapshot.
type freezeBar struct {
	env   *cmdutil.Env
	shown time.Time // when progress was last printed
}

func (b *freezeBar) update(p mine.Progress) {
	switch {
	case b.env.Quiet:
	case b.env.ErrTerminal:
		b.draw(p)
	default:
		b.writeLine(p)
	}
}

func (b *freezeBar) draw(p mine.Progress) {
	const width = 30

	if time.Since(b.shown) < pullEvery {
		return
	}
	b.shown = time.Now()

	done := int(width * p.BytesDone / p.Bytes)
	bar := strings.Repeat("#", done) + strings.Repeat(".", width-done)
	fmt.Fprintf(b.env.Stderr, "\r[%s] snapshotting programs: %s\x1b[K", bar, frozenShare(p))
}

func (b *freezeBar) writeLine(p mine.Progress) {
	isFirst := b.shown.IsZero()
	if time.Since(b.shown) < freezeLineEvery {
		return
	}
	b.shown = time.Now()

	if !isFirst {
		b.env.Status("snapshotting programs: %s", frozenShare(p))
	} else if p.Bytes >= slowFreezeBytes {
		b.env.Status("snapshotting %s of programs; note: later jobs store only what has changed", humanize.Bytes(uint64(p.Bytes)))
	}
}

func frozenShare(p mine.Progress) string {
	return humanize.Bytes(uint64(p.BytesDone)) + " of " + humanize.Bytes(uint64(p.Bytes))
}
