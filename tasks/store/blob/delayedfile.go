package blob

import (
	"os"
	"sync"
	"time"
)

// saveDelay is how long a delayedFile waits after a change before writing, so that further changes
// are saved together.
const saveDelay = time.Second

// delayedFile saves state to a file shortly after it changes. The state is only an optimization, so
// the file isn't synced and errors are ignored.
type delayedFile struct {
	path   string                 // constant
	encode func() ([]byte, error) // constant
	saving sync.Mutex             // held while encode runs and the file is written

	mu     sync.Mutex
	timer  *time.Timer // nil while the file is up to date
	closed bool
}

// changed schedules a write of the file. It may be called while holding a lock that encode takes.
func (f *delayedFile) changed() {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.timer == nil && !f.closed {
		f.timer = time.AfterFunc(saveDelay, f.write)
	}
}

// write brings the file up to date.
func (f *delayedFile) write() {
	f.saving.Lock()
	defer f.saving.Unlock()

	f.mu.Lock()
	timer := f.timer
	f.timer = nil
	f.mu.Unlock()
	if timer == nil {
		return
	}

	timer.Stop()
	if b, err := f.encode(); err == nil {
		os.WriteFile(f.path, b, 0o600)
	}
}

// close writes the last changes.
func (f *delayedFile) close() {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()

	f.write()
}
