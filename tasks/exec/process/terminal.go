package process

import (
	"os"
	"sync"
)

// Terminal is the pseudo terminal of one program. Run opens and closes it.
type Terminal struct {
	// Started, if not nil, is called when the program runs, before its first output is written.
	Started func()

	// mu guards the fields below.
	mu            sync.Mutex
	rows, columns uint16
	device        *os.File // the program's end; nil: it is not open
}

// NewTerminal returns a Terminal of the given size.
func NewTerminal(rows, columns uint16) *Terminal { return &Terminal{rows: rows, columns: columns} }

// Resize changes the size. It may be called before, during and after Run.
func (t *Terminal) Resize(rows, columns uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.rows = rows
	t.columns = columns
	if t.device != nil {
		t.applySizeLocked()
	}
}
