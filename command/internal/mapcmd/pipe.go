package mapcmd

import (
	"context"
	"io"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks/store/blob"
)

// The -pipe window limits how many blocks may be sent before their output is printed. It allows
// blocksPerSlot blocks for each slot in the pool, or minWindowBytes of data if that is more.
const (
	blocksPerSlot  = 2
	minWindowBytes = 32 << 20
)

// recountAfter is how long a count of the slots is used. Workers come and go during a long stream.
const recountAfter = 5 * time.Second

// slotCount is the number of slots in the pool, and when they were counted.
type slotCount struct {
	n  int
	at time.Time
}

// awaitWindow waits until the current block may be sent, and reports whether more blocks are
// needed. Call it before uploading the block, because the agent removes an upload that waits too
// long for its task.
func (m *mapper) awaitWindow(ctx context.Context) (more bool) {
	r := m.o.table.blocks
	window := max(blocksPerSlot*m.usableSlots(ctx), minWindowBytes/(r.head.size+r.block.size))

	m.mu.Lock()
	for m.fillsWindow(window) && m.feeding.Err() == nil {
		m.progress.Wait()
	}
	m.mu.Unlock()

	return m.whenNotFull(func() {})
}

// fillsWindow reports whether the unprinted blocks fill the window, or the open tasks have reached the limit of -j.
func (m *mapper) fillsWindow(window int) bool {
	return m.unprinted() >= window || len(m.openJobs) >= m.o.limit()
}

// unprinted returns how many tasks were sent and have not ended, or wait for their turn with -k.
func (m *mapper) unprinted() int {
	if m.o.keep {
		return m.sent - m.printer.(*follow.WholePrinter).Next
	}
	return len(m.openJobs)
}

// usableSlots returns how many tasks can run at once, at most.
func (m *mapper) usableSlots(ctx context.Context) int {
	if time.Since(m.slots.at) >= recountAfter {
		members, _ := m.Client.Members(ctx) // the stream of events reports an agent that fails
		m.slots = slotCount{at: time.Now()}
		for _, member := range members {
			if member.Status == "alive" {
				m.slots.n += member.Slots
			}
		}
	}
	return max(1, min(m.slots.n, m.o.limit()))
}

// addBlock makes the present block the standard input of its task.
func (m *mapper) addBlock(item *taskbuild.Item) {
	t := item.Task
	t.Notes = t.Notes.With(blob.SingleUseStdin, "1")

	item.Stdin = m.o.table.blocks.stdin()
	if m.reuse == nil && len(item.Files) == 0 { // the key for -reuse needs the block's hash
		item.Store = blockStore{m.Client}
	}
}

// blockStore uploads -pipe blocks with PutBlock, for which the agent needs neither a file nor a
// hash.
type blockStore struct{ *client.Client }

func (s blockStore) PutBlob(ctx context.Context, r io.Reader) (string, int64, error) {
	return s.PutBlock(ctx, r)
}
