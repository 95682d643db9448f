package mine

import "sync"

// Progress reports how much has been copied into the snapshot. It counts only the files that are
// new or changed since the last one.
type Progress struct{ Bytes, BytesDone int64 }

// meter is the frozen.Meter for Options.Progress.
type meter struct {
	report func(Progress) // may be nil

	mu sync.Mutex
	Progress
}

func (m *meter) Begin(bytes int64) {
	m.Bytes = bytes
	if bytes > 0 {
		m.Done(0)
	}
}

func (m *meter) Done(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.BytesDone += bytes
	if m.report != nil && m.Bytes > 0 {
		m.report(Progress{Bytes: m.Bytes, BytesDone: min(m.BytesDone, m.Bytes)})
	}
}
