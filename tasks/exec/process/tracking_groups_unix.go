//go:build unix

package process

import (
	"encoding/binary"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

const groupBytes = 8 // size of an entry in the file

// groupTable records the process groups of running programs in an unlinked file. The supervisor
// process has the file open, and reads it if the agent dies. (A pipe would wake the supervisor for
// every program.)
//
// Each running program gets a number, starting at 1, which selects its entry in the file. An entry
// of 0 is free. A nil *groupTable gives every program the number 0.
type groupTable struct {
	file *os.File // constant

	mu   sync.Mutex // guards the fields below
	free []int      // numbers up to last that are not in use
	last int
}

// openGroups creates n.groups and its file.
func (n *Nets) openGroups() error {
	f, err := os.CreateTemp(n.brood.Dir, ".groups-")
	if err != nil {
		return err
	}

	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return err
	}

	n.groups = &groupTable{file: f}
	n.brood.Groups = f
	return nil
}

func (g *groupTable) acquire() int {
	if g == nil {
		return 0
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	if len(g.free) == 0 {
		g.last++
		return g.last
	}

	n := g.free[len(g.free)-1]
	g.free = g.free[:len(g.free)-1]
	return n
}

func (g *groupTable) release(n int) {
	if n == 0 {
		return
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.free = append(g.free, n)
}

// set stores pgid in the entry of program number n. A pgid of 0 clears the entry.
func (g *groupTable) set(n, pgid int) {
	if n > 0 {
		b := binary.LittleEndian.AppendUint64(nil, uint64(pgid))
		g.file.WriteAt(b, int64(n-1)*groupBytes) // if this fails, the group isn't killed when the agent dies
	}
}

// killGroups kills the process groups in the file of a groupTable.
func killGroups(f *os.File) {
	if f == nil {
		return
	}

	b, _ := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	for ; len(b) >= groupBytes; b = b[groupBytes:] {
		if pgid := int(binary.LittleEndian.Uint64(b)); pgid > 1 {
			unix.Kill(-pgid, unix.SIGKILL)
		}
	}
}
