package workdir

import (
	"os"
	"path/filepath"
	"sync"

	"github.com/scagent/scagent/tasks/exec/taskfs"
)

// ballastBytes is enough for the list of a task's changes, whose files are then moved rather than copied.
const ballastBytes = 2 << 20

// ballast is a file without a name that holds some disk space, so that the changes of a task that has
// filled the disk can still be stored. The zero value holds none.
type ballast struct {
	mu   sync.Mutex
	file *os.File
}

// fill takes the space on the disk of root, unless b already has it. After an error, b holds none.
func (b *ballast) fill(root string) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.file != nil || taskfs.MakeRoot(root) != nil {
		return
	}

	name := filepath.Join(root, "ballast")
	f, err := os.Create(name)
	if err != nil {
		return
	}

	if err := os.Remove(name); err != nil { // Windows can't remove an open file
		f.Close()
		os.Remove(name)
	} else if _, err := f.Write(make([]byte, ballastBytes)); err != nil {
		f.Close()
	} else {
		b.file = f
	}
}

// drop frees the space.
func (b *ballast) drop() {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.file != nil {
		b.file.Close()
		b.file = nil
	}
}
