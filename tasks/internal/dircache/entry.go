package dircache

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

type state int

const (
	building state = iota
	ready
	dropped // its last user will remove it; its name stays reserved until the path is free
)

// entry is one directory.
type entry struct {
	// These fields are constant.
	key   string
	name  string // KEY-N
	dir   string
	label string
	turn  chan struct{} // a semaphore, taken while the files are changed or counted

	memoized sync.Once
	memo     any

	// Cache.mu guards these fields.
	state      state
	build      *Build // while it is building
	users      int    // holds, and callers that wait for its build
	occupied   bool   // it has an exclusive hold
	size       size
	used       time.Time
	staysUntil time.Time // stayTime after its last use
	suspect    bool      // files may be missing
	nextCount  time.Time // the files are not counted again before this time

	// These are only for mutable entries, see Config.Mutable.
	isUnmeasured bool          // it was used since the last call of remeasure
	needsCount   bool          // countBytes must walk it once more
	counted      chan struct{} // closed when countBytes ends; nil while it isn't running
}

// Kept returns the directory for the files of the entry in dir.
func Kept(dir string) string { return filepath.Join(dir, "kept") }

func (e *entry) marker() string     { return filepath.Join(e.dir, "ready") }
func (e *entry) aboutFile() string  { return filepath.Join(e.dir, "about") }
func (e *entry) changeMark() string { return filepath.Join(e.dir, "changing") }

func (e *entry) isUnusedLocked() bool { return e.state == ready && e.users == 0 }

func keyOf(name string) string {
	key, _, _ := strings.Cut(name, "-")
	return key
}

func (c *Cache) newEntry(name string) *entry {
	return &entry{key: keyOf(name), name: name, dir: filepath.Join(c.cfg.Dir, name), turn: make(chan struct{}, 1)}
}

// findLocked returns the entry with a name, or nil.
func (c *Cache) findLocked(name string) *entry {
	for _, e := range c.entries[keyOf(name)] {
		if e.name == name {
			return e
		}
	}
	return nil
}

// addLocked adds an entry for key, named KEY-N with the lowest unused N.
func (c *Cache) addLocked(key, label string) *entry {
	for number := 1; ; number++ {
		name := key + "-" + strconv.Itoa(number)
		if c.findLocked(name) != nil {
			continue
		}

		e := c.newEntry(name)
		e.label = label
		c.entries[key] = append(c.entries[key], e)
		return e
	}
}

func (c *Cache) forgetLocked(e *entry) {
	c.entries[e.key] = slices.DeleteFunc(c.entries[e.key], func(other *entry) bool { return other == e })
	if len(c.entries[e.key]) == 0 {
		delete(c.entries, e.key)
	}
}
