package workdir

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
)

// restTime is how old a spare directory must be before it is lent. Some file systems store times in
// whole seconds, so only after restTime is every change certain to give the directory a new time.
const restTime = 2 * time.Second

// Spares is a pool of empty work directories that attempts reuse, as long as each attempt leaves
// its directory unchanged. Without it, a short program would spend a third of its time on creating
// and removing directories, and attempts that do so at the same time would wait for each other.
//
// A directory that was changed is removed. Changes are detected by its ctime, which the kernel
// updates on every change to a directory's contents, owner, mode or attributes, and which no
// program can set.
type Spares struct {
	root string        // constant
	user *process.User // constant; nil for the agent's user

	// mu guards the fields below. It is not held over I/O.
	mu         sync.Mutex
	idle       []*spare
	total      int // idle, lent, or about to be made
	attempts   int // attempts that run, in a spare directory or another
	lastNumber int // the number of the newest directory
}

// spare is one directory of Spares. It belongs to the goroutine that took it from idle.
type spare struct {
	of    *Spares
	dir   Dir // each attempt gets a copy
	made  time.Time
	state [2]unix.Stat_t // the state of the directory and of its TMPDIR when they were new
}

// NewSpares returns spare directories below root, which must exist. They are for attempts that
// run as u, or as the agent's own user if u is nil. They are removed with root.
func NewSpares(root string, u *process.User) *Spares { return &Spares{root: root, user: u} }

// lend returns a directory, or nil if none can be lent. If no directory is old enough, lend makes
// one for later, up to one for each attempt that runs. The caller must always call done
// afterwards.
func (s *Spares) lend() *Dir {
	var sp *spare
	s.mu.Lock()
	s.attempts++
	if i := slices.IndexFunc(s.idle, func(sp *spare) bool { return time.Since(sp.made) >= restTime }); i >= 0 {
		sp = s.idle[i]
		s.idle = slices.Delete(s.idle, i, i+1)
	}

	more := sp == nil && s.total < s.attempts
	if more {
		s.total++
		s.lastNumber++
	}
	n := s.lastNumber
	s.mu.Unlock()

	if more {
		s.addIdle(s.make(n))
	}
	if sp == nil {
		return nil
	}

	if !sp.unchanged() {
		sp.giveBack() // anything left is removed along with the root
		return nil
	}

	d := sp.dir
	d.spare = sp
	return &d
}

// make makes a spare directory, or returns nil if that fails.
func (s *Spares) make(n int) *spare {
	path := filepath.Join(s.root, "spare-"+strconv.Itoa(n))
	sp := &spare{of: s, dir: Dir{path: path, base: path}}
	err := sp.dir.make()
	if err != nil {
		return nil
	}

	if s.user != nil {
		err = sp.dir.Give(int(s.user.UID), int(s.user.GID))
	}
	if err == nil {
		sp.made = time.Now()
		sp.state, err = sp.readState()
	}

	if err != nil {
		sp.dir.Remove()
		return nil
	}

	sp.dir.Close()
	return sp
}

// addIdle adds a directory to the idle list. A nil sp stands for a directory that couldn't be
// created or was changed, and only lowers the total.
func (s *Spares) addIdle(sp *spare) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sp == nil {
		s.total--
		return
	}
	s.idle = append(s.idle, sp)
}

// done counts the end of an attempt.
func (s *Spares) done() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempts--
}

// readState returns the state of the two directories. Every change to them changes this state.
func (sp *spare) readState() (state [2]unix.Stat_t, err error) {
	for i, path := range []string{sp.dir.path, sp.dir.Tmp()} {
		if err := unix.Lstat(path, &state[i]); err != nil {
			return state, os.NewSyscallError("lstat", err)
		}
		state[i].Atim = unix.Timespec{} // reading a directory is no change
	}
	return state, nil
}

func (sp *spare) unchanged() bool {
	state, err := sp.readState()
	return err == nil && state == sp.state
}

// giveBack ends the use of the directory by an attempt.
func (sp *spare) giveBack() error {
	if sp.unchanged() {
		sp.of.addIdle(sp)
		return nil
	}

	sp.of.addIdle(nil)
	os.Remove(sp.dir.link) // fails if the directory has no link
	return taskfs.RemoveAll(sp.dir.path)
}
