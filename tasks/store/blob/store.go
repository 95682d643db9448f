package blob

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/errno"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/squeeze"
	"github.com/scagent/scagent/tasks/taskerr"
)

// Prefixes and suffixes of file names in the directory.
const (
	incoming      = "incoming-" // incomplete
	staged        = "staged-"   // see Stage
	marksOfStaged = "marks-"    // see seal
	cached        = "-cached"   // fetched
	program       = "-program"  // before cached: a file of a snapshot
)

var (
	// ErrNotFound: the store has no blob with that hash.
	ErrNotFound = taskerr.ErrBlobNotFound
	// ErrTooLarge: the blob exceeds the limit.
	ErrTooLarge = taskerr.ErrBlobTooLarge
	// ErrFull: the disk is full. The incomplete blob was removed.
	ErrFull = taskerr.ErrStoreFull
	// ErrCorrupt: the data does not have the expected hash, checksum or size.
	ErrCorrupt = taskerr.ErrBlobCorrupt
	// ErrClosed: the store is closed.
	ErrClosed = taskerr.ErrStoreClosed
)

// Store keeps blobs in a directory, which no other Store may use. It is safe for concurrent
// use.
type Store struct {
	promised promises // has its own lock

	dir    string
	grace  time.Duration
	budget *budget.Budget // removes the fetched blobs that nobody holds
	// create creates a temporary file, unlink removes a file; tests replace them.
	create   func(dir, pattern string) (*os.File, error)
	unlink   func(path string) error
	makeRoom func(bytes int64) bool  // see SetRoom; nil if no space can be freed
	repair   func(hash string) error // see SetRepair; nil if damaged blobs are removed

	freeBytes func(dir string) int64  // tests replace it
	syncFile  func(path string) error // tests replace it
	syncDir   func(path string) error // likewise

	links squeeze.Links // to the senders of downloads

	fallbacks *fallback.Log // nil without SetFallbacks

	lostTrials sync.Map // lostTrial by host

	senders  *senders   // nil without UseChunks
	families *families  // likewise
	kept     *keptBases // nil without KeepBases
	indexes  indexes
	lists    sync.Map // *description by descriptionKey: those that are being computed, or were computed within listTime

	expectsSync  atomic.Bool                   // see ExpectSync
	startWriting func(f *os.File, at, n int64) // tests replace it

	// mu guards the fields below. Except in Open, it is not held over I/O.
	mu       sync.Mutex
	blobs    map[string]*entry    // by hash; the part of a broken download has incoming before its name
	lastN    uint64               // the highest N in the name of a file, see the package comment
	fetched  int                  // downloads
	unused   list.List            // hashes of the fetched blobs that nobody holds, the most recently used one last
	fetching map[string]*transfer // by hash
	damaged  map[string]bool      // hashes of blobs that were found damaged, and have not arrived again
	removing []string             // paths from removeLaterLocked that may still exist
	removed  *sync.Cond           // on mu; signals that removing is empty, or that trimming has ended

	snapshots []*Snapshot // the open ones
	lastSyncs *syncGroup

	unusedBytes int64 // total size of the blobs in unused
	trimDue     bool  // a blob has become unused since the last check of the budget
	trimming    bool  // the goroutine of trim exists

	ctx     context.Context // ends with Close, under mu
	stop    context.CancelFunc
	wg      sync.WaitGroup // background hashing
	filling sync.Mutex     // held while a cache copy is made, so that there is one at a time
}

// entry is a blob. Store.mu guards its fields.
type entry struct {
	path     string // constant
	size     int64  // constant
	holds    int
	puts     int                    // calls of Put without a Withdraw; they expire after Grace
	since    time.Time              // last arrival
	expiry   *time.Timer            // fires Grace after that; nil if the blob is cached or staged
	cached   bool                   // fetched: it stays while the cache has space
	unused   *list.Element          // its element of Store.unused, or nil
	verified bool                   // the contents match the hash
	staged   bool                   // constant: it has a random name, see Stage
	source   string                 // constant: host that an unverified blob came from; empty: a previous agent
	marks    func() ([]byte, error) // returns the marks; set once the blob is verified
	passed   bool                   // a reader without a hold has opened the file, so no task may change it
	damaged  bool                   // it waits for repair, see SetRepair

	kind    budget.Kind // of a cached blob; empty: an input
	label   string      // see Held.SetLabel
	kin     *Kin        // of a staged blob, see Relate; may be nil
	lastUse time.Time   // the last change of its holds

	isRetained bool // it was put, and enters the cache when it expires; see PutRetained

	pins       int  // the holds of HoldTemp
	freshHolds int  // the holds for FreshTime
	lent       bool // a task got a hard link to the file, see lend
	wasLinked  bool // a task has had such a link, and may have changed the file; see vouch.go
	isMovable  bool // it is verified, but only because its sender has vouched for it; see MoveTo

	isEvicted bool // it goes with its last hold
	evictions int  // each has ended the fresh holds before it

	holdsLost bool // it was damaged or deleted, and was removed with its holds
	sealed    bool // it is staged, and its marks are in a file, see seal

	isSynced atomic.Bool // the file and its name are on the disk

	verifying sync.Mutex // held while the blob is hashed, so that concurrent callers share the work
	compared  comparison // guarded by verifying
	hashed    comparison // likewise; the last one that established the hash
}

// Open returns the Store of a directory, which it creates if needed with mode 0700. The fetched blobs that nobody holds
// take at most cacheBytes. A negative cacheBytes stands for the default of package budget.
func Open(dir string, cacheBytes int64) (*Store, error) {
	return OpenWithBudget(dir, budget.New(budget.Config{Dir: dir, Bytes: cacheBytes}))
}

// OpenWithBudget is Open for a cache that shares a budget with others.
func OpenWithBudget(dir string, b *budget.Budget) (*Store, error) {
	s := &Store{
		dir:      dir,
		grace:    Grace,
		budget:   b,
		create:   os.CreateTemp,
		unlink:   os.Remove,
		blobs:    make(map[string]*entry),
		fetching: make(map[string]*transfer),
		damaged:  make(map[string]bool),
	}
	s.startWriting = startWriting
	s.freeBytes = freeBytes
	s.syncFile = syncPath
	s.syncDir = fsutil.SyncDir
	s.removed = sync.NewCond(&s.mu)
	s.ctx, s.stop = context.WithCancel(context.Background())

	s.mu.Lock()
	err := s.loadLocked()
	s.mu.Unlock()
	s.Settle()
	if err != nil {
		s.stop()
		return nil, fmt.Errorf("blob store: %w", err)
	}

	b.Add(evictable{s})
	b.Trim()
	return s, nil
}

// loadLocked adds the blobs that a previous Store left in the directory.
func (s *Store) loadLocked() error {
	if err := journal.MakeDirs(s.dir); err != nil {
		return err
	}
	if err := os.Chmod(s.dir, 0o700); err != nil {
		return err
	}

	files, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := s.loadFileLocked(f); err != nil {
			return err
		}
	}

	s.loadTempMarkersLocked(files)

	byAge := func(a, b string) int { return s.blobs[a].since.Compare(s.blobs[b].since) }
	for _, hash := range slices.SortedFunc(maps.Keys(s.blobs), byAge) {
		if e := s.blobs[hash]; e.unused != nil {
			e.lastUse = e.since
			s.unused.MoveToBack(e.unused)
		}
	}
	return nil
}

func (s *Store) loadFileLocked(f fs.DirEntry) error {
	path := filepath.Join(s.dir, f.Name())
	name, fetched := strings.CutSuffix(f.Name(), cached)
	name, isProgram := strings.CutSuffix(name, program)
	name, part := strings.CutPrefix(name, incoming)
	hash, number, _ := strings.Cut(name, "-")
	n, err := strconv.ParseUint(number, 10, 63)

	if name, ok := strings.CutPrefix(name, staged); ok && tasks.IsHash(name) {
		return s.loadStagedLocked(name, f)
	}
	if name, ok := strings.CutPrefix(name, marksOfStaged); ok && tasks.IsHash(name) {
		return s.removeOrphanedMarks(name)
	}
	if part && !tasks.IsHash(hash) {
		return os.Remove(path)
	}
	if !tasks.IsHash(hash) || err != nil || !f.Type().IsRegular() {
		return nil // not a file of a Store
	}

	if IsUnhashed(hash) && (fetched || part) { // its checksum is gone, and its caller can make it again
		return os.Remove(path)
	}

	if part {
		hash = incoming + hash
		n = 0
	}
	if s.blobs[hash] != nil {
		return os.Remove(path)
	}

	st, err := f.Info()
	if err != nil {
		return err
	}

	s.lastN = max(s.lastN, n)
	e := &entry{path: path, size: st.Size(), cached: fetched}
	if isProgram {
		e.kind = budget.Program
	}
	if IsUnhashed(hash) {
		s.trustUnhashed(e)
	}
	s.startGraceLocked(hash, e)
	if fetched { // the cache removes the oldest first
		e.since = st.ModTime()
	}
	s.addLocked(hash, e)
	return nil
}

// Close stops the background work and waits for it. The store accepts no more blobs. Its files stay.
func (s *Store) Close() error {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()

	s.wg.Wait()
	s.Settle()
	s.senders.close()
	s.families.close()
	return nil
}

func (s *Store) closed() bool { return s.ctx.Err() != nil }

// Get opens a blob. The file stays readable until it is closed, even if the blob is removed.
func (s *Store) Get(hash string) (*os.File, int64, error) {
	f, e, err := s.get(hash, trustTime)
	if err != nil {
		return nil, 0, err
	}
	return f, e.size, nil
}

// open opens a blob, and verifies it first.
func (s *Store) open(hash string, trust time.Duration) (*os.File, *entry, error) {
	s.mu.Lock()
	e := s.blobs[hash]
	missing := e == nil || e.staged && e.holds == 0 // see loadStagedLocked
	if !missing {
		e.passed = true
	}
	s.mu.Unlock()
	if missing {
		return nil, nil, s.missing(hash)
	}

	f, err := os.Open(e.path)
	if errors.Is(err, fs.ErrNotExist) {
		if dropped := s.drop(hash, e); !dropped {
			return s.open(hash, trust) // the blob was removed meanwhile, and perhaps stored again
		}
		return nil, nil, notFound(hash)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("blob: %w", err)
	}

	if err := s.verify(hash, e, f, trust); err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, e, nil
}

// drop removes e from the index with its holds, and reports whether it was there.
func (s *Store) drop(hash string, e *entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.blobs[hash] != e {
		return false
	}

	e.holdsLost = true
	s.dropLocked(hash, e)
	return true
}

func (s *Store) addLocked(hash string, e *entry) {
	s.blobs[hash] = e
	delete(s.damaged, hash)
	s.holdLocked(hash, e, 0)
}

func (s *Store) dropLocked(hash string, e *entry) {
	if e.expiry != nil {
		e.expiry.Stop()
	}
	s.uncacheLocked(e)
	delete(s.blobs, hash)
}

// Stats counts the blobs of a Store.
type Stats struct {
	Blobs   int
	Bytes   int64
	Held    int // blobs that are held
	Fetched int // downloads of Fetch since Open
}

// Stats returns the current counts.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()

	st := Stats{Blobs: len(s.blobs), Fetched: s.fetched}
	for _, e := range s.blobs {
		st.Bytes += e.size
		if e.holds > 0 {
			st.Held++
		}
	}
	return st
}

func notFound(hash string) error { return fmt.Errorf("%w: %.64q", ErrNotFound, hash) }

// writeError adds the directory and a remedy to an error of writing.
func (s *Store) writeError(err error) error {
	if errno.DiskFull(err) {
		return fmt.Errorf("%w: %s; hint: free some space on that disk", ErrFull, s.dir)
	}
	return fmt.Errorf("blob store: %w", err)
}
