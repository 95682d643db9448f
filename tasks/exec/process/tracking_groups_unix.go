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

// groupTable gives each program that runs a number, from 1, and stores its process group in the
// entry of a file with that number. 0 is a free entry. The file has no name. The supervisor
// process has it open, and reads it when the agent is dead. A pipe would wake that process for
// each program. A nil *groupTable gives number 0 to all programs.
type groupTable struct {
	file *os.File // constant

	mu   sync.Mutex // guards the fields below
	free []int      // numbers below last that are not in use
	last int
}

// openGroups makes the groupTable of the nets.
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

// set stores the process group of a program, or 0.
func (g *groupTable) set(n, pgid int) {
	if n > 0 {
		b := binary.LittleEndian.AppendUint64(nil, uint64(pgid))
		g.file.WriteAt(b, int64(n-1)*groupBytes) // an error: the group is not killed with the agent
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
