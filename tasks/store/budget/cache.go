package budget

import "time"

// Kind says what an entry holds.
type Kind string

// The kinds of entries.
const (
	Input  Kind = "input"  // a file that a task has received
	Result Kind = "result" // a file that a task has returned
	Temp   Kind = "temp"   // a file that a task has left for later jobs
	Setup  Kind = "setup"  // the directory of a setup
	Image  Kind = "image"  // an unpacked image, or a layer of one
	Mirror Kind = "mirror" // a copy of a git repository
	Failed Kind = "failed" // the directory of a failed task
	Home   Kind = "home"   // the caches in HOME of the tasks of a project, or of all projects of an owner

	Directory Kind = "directory" // a work directory with its inputs, for the next task
	CacheDir  Kind = "cache-dir" // one of a project's tasks.Project.CacheDirs
	Program   Kind = "program"   // a file of a snapshot that a task has read
)

// Entry is a file or a directory of a cache.
type Entry struct {
	Kind    Kind
	Key     string // for Cache.Remove; never shown
	Label   string // for display; contains no hash or credential, and may be empty
	Bytes   int64
	LastUse time.Time
	InUse   bool
	Brief   bool // it is in use only because of ReleaseAfter

	// StaysUntil protects the entry from the size limit until the given time. A full disk or Clear
	// can still remove it.
	StaysUntil time.Time
}

// Cache is a set of entries on the disk. It must be comparable, and safe for concurrent use.
type Cache interface {
	// Entries returns all entries, in any order.
	Entries() []Entry
	// Remove removes an entry unless it is in use, and returns its size once the space is free. It may call
	// Budget.Trim, but no other method that removes entries.
	Remove(key string) (freed int64)
	// UnusedBytes returns the size of the entries that are not in use. It does no I/O.
	UnusedBytes() int64
}

// blockBytes is the unit in which common file systems store data.
const blockBytes = 4 << 10

// OnDisk returns the space that a file of a size occupies.
func OnDisk(size int64) int64 { return (size + blockBytes - 1) / blockBytes * blockBytes }
