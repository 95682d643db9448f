package blob

import (
	"os"
	"sync"
	"time"
)

// saveDelay is how long a change of a delayedFile waits for further ones before it is written.
const saveDelay = time.Second

// delayedFile stores a state that only saves time. So it neither syncs nor reports errors.
type delayedFile struct {
	path   string                 // constant
	encode func() ([]byte, error) // constant
	saving sync.Mutex             // held while encode runs and the file is written

	mu     sync.Mutex
	timer  *time.Timer // nil while the file is up to date
	closed bool
}

// changed may be called under a lock that encode takes.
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
