// Package inprocess tracks the results of function calls that are kept in the memory of the process
// that computed them.
//
// In a task graph, a value that only one other call needs stays in its Python process. Masters and
// callers see it as a temporary file with an unhashed name (see package blob). If that call runs in
// the same process, it takes the value, and no file is ever written. The value is written to the
// store when another process or host asks for it. That also happens before its process ends
// gracefully, or makes a call outside of a graph.
//
// The only call that needs such a value is free to change it, so no copy is made. A value that
// several calls need is stored as an ordinary hashed file instead. If that file is lost and
// recomputed, the hash tells the caller whether its contents have changed.
//
// A value is lost if its process crashes, or if the disk has no space for it. The caller then
// repeats the call, as it would after losing a worker.
package inprocess

import (
	"io"
	"sync"
)

// maxBytesPerProcess limits the total size of the values that one process keeps in memory. Further
// values are stored as ordinary files.
const maxBytesPerProcess = 256 << 20

// Process is a process that keeps values in its memory.
type Process interface {
	// Read calls use with the bytes of a value.
	Read(name string, size int64, use func(io.Reader) error) error
	// Free releases the memory of a value. It does not block.
	Free(name string)
}

// Files is the store to which values are written out.
type Files interface {
	KeepUnhashed(name string, r io.Reader, size int64) error
}

// Table tracks which of a worker's processes has each value in memory. It is safe for concurrent
// use.
type Table struct {
	files     Files
	freeBytes func() int64

	mu     sync.Mutex // guards the maps; it is not held over I/O
	values map[string]*value
	bytes  map[Process]int64
}

type value struct {
	process Process
	size    int64
	leaves  sync.Once // ensures that only one Take or WriteOut gets the value
}

// NewTable returns an empty table. freeBytes returns the free space on the disk of files.
func NewTable(files Files, freeBytes func() int64) *Table {
	return &Table{
		files:     files,
		freeBytes: freeBytes,
		values:    map[string]*value{},
		bytes:     map[Process]int64{},
	}
}

// FreeBytes returns the size of the largest value that p may keep in memory now. The limit also
// depends on the free disk space, because all values may have to be written out.
func (t *Table) FreeBytes(p Process) int64 {
	onDisk := t.freeBytes() / 2 // running tasks need the other half

	t.mu.Lock()
	defer t.mu.Unlock()

	for _, kept := range t.bytes {
		onDisk -= kept
	}
	return max(0, min(onDisk, maxBytesPerProcess-t.bytes[p]))
}

// Add notes that p has kept a value.
func (t *Table) Add(name string, size int64, p Process) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.values[name] = &value{process: p, size: size}
	t.bytes[p] += size
}

// ProcessOf returns the process that has a value, or nil.
func (t *Table) ProcessOf(name string) Process {
	if v := t.lookup(name); v != nil {
		return v.process
	}
	return nil
}

// IsEmpty reports whether no process has a value.
func (t *Table) IsEmpty() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.values) == 0
}

// Take hands a value to p's next call, and reports whether p had the value. That call may change
// it, so the table forgets it.
func (t *Table) Take(name string, p Process) (taken bool) {
	if t.ProcessOf(name) == p {
		t.remove(name, func(*value) { taken = true })
	}
	return taken
}

// WriteOut moves a value to the store, if a process has it. After an error the value is lost.
func (t *Table) WriteOut(name string) (err error) {
	t.remove(name, func(v *value) {
		err = v.process.Read(name, v.size, func(r io.Reader) error { return t.files.KeepUnhashed(name, r, v.size) })
		v.process.Free(name)
	})
	return err
}

// WriteOutAll moves the values of p to the store, as far as that is possible.
func (t *Table) WriteOutAll(p Process) {
	for _, name := range t.namesIn(p) {
		t.WriteOut(name) // the call that needs the value reports its loss
	}
}

// Drop frees the named values, which no call needs any more. It ignores unknown names, and does not
// wait for a running WriteOut.
func (t *Table) Drop(names []string) {
	for _, name := range names {
		if v := t.forget(name); v != nil {
			v.process.Free(name)
		}
	}
}

// remove calls last with the named value, and then forgets the value. If another caller is already
// doing that, remove only waits for it.
func (t *Table) remove(name string, last func(*value)) {
	if v := t.lookup(name); v != nil {
		v.leaves.Do(func() { last(v) })
		t.forget(name)
	}
}

// forget removes a value from the table and returns it, or returns nil if the table lacks it.
func (t *Table) forget(name string) *value {
	t.mu.Lock()
	defer t.mu.Unlock()

	v := t.values[name]
	if v == nil {
		return nil
	}

	delete(t.values, name)
	t.bytes[v.process] -= v.size
	if t.bytes[v.process] == 0 {
		delete(t.bytes, v.process)
	}
	return v
}

func (t *Table) lookup(name string) *value {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.values[name]
}

func (t *Table) namesIn(p Process) (names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for name, v := range t.values {
		if v.process == p {
			names = append(names, name)
		}
	}
	return names
}
