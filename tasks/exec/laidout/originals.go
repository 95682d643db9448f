package laidout

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
)

// File systems such as XFS and Btrfs can clone a file, which shares its blocks until one side changes. The files of a project
// arrive packed, and a task may change its own copy at any time, so neither can be the source of a clone. The first copy of a
// large file is therefore cloned into a directory that no task sees, and later copies are cloned from there.

// minCloneBytes is the size of the smallest file that is cloned. Smaller files are just as fast to
// write.
const minCloneBytes = 64 << 10

// originals stores unmodified copies of one job's large files, from which further copies are
// cloned. It is safe for concurrent use.
type originals struct {
	dir          string
	cannotClone  *atomic.Bool // points to Cache.cannotClone
	makeDir      sync.Once
	mayHaveFiles atomic.Bool

	files sync.Map // maps Entry.Content to the path of a complete file
}

// originalsOf returns the originals for the job of p, or nil if the pass has ended.
func (p *Pass) originalsOf() *originals {
	g := p.gate
	g.mu.Lock()
	defer g.mu.Unlock()

	c := g.jobs[p.job]
	if c == nil {
		return nil
	}
	if c.originals == nil {
		c.originals = &originals{dir: filepath.Join(g.cache.cfg.Dir, "originals-"+rand.Text()), cannotClone: &g.cache.cannotClone}
	}
	return c.originals
}

// Write fills the empty file f with the content of an entry of the plan. It clones an earlier copy if it can, and otherwise calls write.
func (p *Pass) Write(f *os.File, name string, write func() error) error {
	e := p.Dir.plan.entry(name)
	if e == nil || e.Bytes < minCloneBytes || e.Content == 0 || p.gate.cache.cannotClone.Load() {
		return write()
	}

	o := p.originalsOf()
	if o == nil {
		return write()
	}
	if cloned := o.cloneInto(f, e); cloned {
		return nil
	}

	if err := write(); err != nil {
		return err
	}
	o.add(f, e)
	return nil
}

func (o *originals) cloneInto(f *os.File, e *Entry) bool {
	path, exists := o.files.Load(e.Content)
	if !exists {
		return false
	}

	from, err := os.Open(path.(string))
	if err != nil {
		return false
	}
	defer from.Close()

	if err := cloneFile(f, from); err != nil {
		f.Truncate(0) // a clone can fail halfway
		return false
	}
	return true
}

// add keeps a clone of a file that no task has seen yet. After an error, later copies are simply written.
func (o *originals) add(f *os.File, e *Entry) {
	o.makeDir.Do(func() { os.MkdirAll(o.dir, 0o700) })
	o.mayHaveFiles.Store(true)

	path := filepath.Join(o.dir, strconv.FormatUint(e.Content, 16))
	to, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil { // another fill may have added it first
		return
	}
	defer to.Close()

	switch err := cloneWritten(to, f); {
	case err == nil:
		o.files.Store(e.Content, path)
	case isCloneUnsupported(err):
		o.cannotClone.Store(true)
	}
}

// remove deletes the files. o may be nil.
func (o *originals) remove() {
	if o != nil && o.mayHaveFiles.Load() {
		os.RemoveAll(o.dir) // anything left is removed along with Config.Dir
	}
}
