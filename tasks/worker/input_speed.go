package worker

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker/internal/prefetch"
)

// maxMeteredMasters limits the size of speedMeter.unsent, which would otherwise accumulate entries
// for masters that have left.
const maxMeteredMasters = 64

// speedMeter measures downloads, so that a master can estimate how soon this worker would have the inputs of a task.
// The master cannot see that itself: inputs arrive ahead of their tasks, and from other workers.
type speedMeter struct {
	mu     sync.Mutex
	unsent map[string]downloads // the downloads not yet reported, by master id
}

type downloads struct {
	bytes int64
	took  time.Duration
}

// metered wraps open so that it measures the speed of its downloads.
func (w *Worker) metered(open prefetch.OpenFunc) prefetch.OpenFunc {
	return func(ctx context.Context, node string, c *tasks.Content, kin blob.Kin) (io.ReadCloser, error) {
		if !w.lacks(c) {
			return open(ctx, node, c, kin)
		}

		missing := c.Size - w.cfg.Cache.Arrived(c.Blob)
		began := time.Now()
		r, err := open(ctx, node, c, kin)
		if err == nil && missing > 0 {
			w.speed.add(node, missing, time.Since(began))
		}
		return r, err
	}
}

func (m *speedMeter) add(master string, bytes int64, took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.unsent == nil || len(m.unsent) > maxMeteredMasters {
		m.unsent = map[string]downloads{}
	}

	d := m.unsent[master]
	m.unsent[master] = downloads{d.bytes + bytes, d.took + took}
}

// send reports the downloads for a master since the last report, if there were any. l may be nil.
func (m *speedMeter) send(l *wire.Link) {
	if l == nil {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	master := l.Peer().Node
	if d, ok := m.unsent[master]; ok {
		delete(m.unsent, master)
		l.SendSpeed(int64(float64(d.bytes) / max(d.took, time.Millisecond).Seconds()))
	}
}
