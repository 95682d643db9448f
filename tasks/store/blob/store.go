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
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/leftover"
	"github.com/scagent/scagent/tasks/store/squeeze"
	"github.com/scagent/scagent/tasks/store/taskerr"
)

// Prefixes and suffixes of file names in the directory.
const (
	incoming      = "incoming-" // an incomplete blob
	staged        = "staged-"   // a blob from Stage
	marksOfStaged = "marks-"    // the marks of a staged blob, written by seal
	cached        = "-cached"   // a fetched blob
	program       = "-program"  // a file of a snapshot; precedes the suffix cached
)

var (
	// ErrNotFound means that the store has no blob with that hash.
	ErrNotFound = taskerr.ErrBlobNotFound
	// ErrTooLarge means that the blob exceeds the size limit.
	ErrTooLarge = taskerr.ErrBlobTooLarge
	// ErrFull means that the disk is full. The incomplete blob was removed.
	ErrFull = taskerr.ErrStoreFull
	// ErrCorrupt means that the data does not have the expected hash, checksum or size.
	ErrCorrupt = taskerr.ErrBlobCorrupt
	// ErrClosed means that the store is closed.
	ErrClosed = taskerr.ErrStoreClosed
)

// Store keeps blobs in a directory, which no other Store may use. It is safe for concurrent
// use.
//
// Its own methods store, hold and transfer blobs. Each of its exported fields has the methods for one
// further topic.
type Store struct {
	Cache    Cache
	Disk     Disk
	Temp     Temp
	Failures Failures
	Images   Images
	Replica  Replica

	promised promises // has its own lock

	dir    string
	grace  time.Duration
	budget *budget.Budget // removes the fetched blobs that nobody holds
	// create creates a temporary file, and unlink removes a file. Tests replace them.
	create   func(dir, pattern string) (*os.File, error)
	unlink   func(path string) error
	makeRoom func(bytes int64) bool  // see Config; may be nil
	repair   func(hash string) error // see Config; may be nil

	freeBytes func(dir string) int64  // tests replace it
	syncFile  func(path string) error // tests replace it
	syncDir   func(path string) error // tests replace it

	links squeeze.Links // compression state of the links to senders

	fallbacks *fallback.Log // may be nil

	lostTrials sync.Map // lostTrial by host

	senders  *senders         // nil with NoBases
	families *families        // nil without CachedBases
	versions *projectVersions // nil without CachedBases
	kept     *keptBases       // nil without KeptBases
	indexes  indexes

	expectsSync  bool
	startWriting func(f *os.File, at, n int64) // nil except in tests; see fsutil.Writeback

	// mu guards the fields below. Except in Open, lend and breakSnapshotsLocked, it is not held over I/O.
	mu        sync.Mutex
	blobs     map[string]*entry    // by hash; a partial download's key is its name with the prefix incoming
	trees     map[string]*tree     // by name; those that were used since Open
	lastN     uint64               // the highest N used in a file name of the form HASH-N
	fetched   int                  // the number of downloads that Fetch has started
	unused    list.List            // hashes of the fetched blobs that nobody holds, the most recently used one last
	fetching  map[string]*transfer // by hash
	damaged   map[string]bool      // hashes of blobs that were found damaged, and haven't been stored again
	leftovers map[leftover.Set]*leftoverSet
	removing  []string   // paths from removeLaterLocked that may still exist
	removed   *sync.Cond // on mu; signals that removing is empty, or that trimming has ended

	snapshots []*Snapshot // the open ones
	lastSyncs *syncGroup

	unusedBytes int64 // total size of the blobs in unused
	trimDue     bool  // a blob has become unused since the last check of the budget
	trimming    bool  // the trim goroutine is running

	ctx     context.Context // cancelled by Close, while holding mu
	stop    context.CancelFunc
	wg      sync.WaitGroup // background work: marks, reports, syncs and cache copies
	filling sync.Mutex     // held while a cache copy is made, so that there is one at a time
}

// entry is the store's record of one blob. Store.mu guards its fields.
type entry struct {
	path     string // constant
	size     int64  // constant
	holds    int
	puts     int                    // calls of Put without a Withdraw; they expire after Grace
	since    time.Time              // when the blob was last stored
	expiry   *time.Timer            // fires Grace after it was stored; nil if it began in the cache or came from Stage
	cached   bool                   // it is in the cache, and stays while there is space
	unused   *list.Element          // its element of Store.unused, or nil
	verified bool                   // the contents match the hash
	staged   bool                   // constant; Stage added it under a random name
	source   string                 // constant; the host that has supplied its hash, and whose tasks may use it unverified; may be empty
	marks    func() ([]byte, error) // returns the marks; may be nil until the blob is verified
	passed   bool                   // a reader without a hold has opened the file, so no task may change it
	damaged  bool                   // it is waiting for Config.Repair to replace it

	kind    budget.Kind // the kind of a cached blob; empty means budget.Input
	label   string      // set by SetLabel, for the list of cache entries
	kin     *Kin        // set by Relate for a staged blob; may be nil
	lastUse time.Time   // when its hold count last changed

	leftovers *leftoverSet // constant; nil unless it came from Leave

	likeName   string // before commit: if not empty, the blob gets this kind of name instead of its hash
	isRetained bool   // it was put as Retained, and enters the cache when it expires

	cachedAs string // the hash that Cache.AddResult has given to a staged blob, or empty

	pins       int  // how many of the holds are from Temp.Pin
	freshHolds int  // how many of the holds end after FreshTime
	lent       bool // lend gave a task a hard link to the file
	wasLinked  bool // a task has had a hard link and may have changed the file, so the store won't vouch for it
	isMovable  bool // it is verified only because its sender vouched for it, so MoveTo may move it

	isEvicted bool // it is removed when its last hold is released
	evictions int  // counts EvictWhenUnused calls, each of which cancels the earlier fresh holds

	holdsLost bool // it was damaged or deleted, and was removed with its holds
	sealed    bool // it is staged, and seal has recorded its marks

	hasSentSum atomic.Bool // another node has got its checksum
	isSynced   atomic.Bool // the file and its name are on the disk

	verifying sync.Mutex // held while the blob is hashed, so that concurrent callers share the work
	compared  comparison // guarded by verifying
	hashed    comparison // guarded by verifying; the last comparison that confirmed the hash
}

// Open returns the Store of a directory.
func Open(cfg Config) (*Store, error) {
	b := cfg.Budget
	if b == nil {
		b = budget.New(budget.Config{Dir: cfg.Dir})
	}

	s := &Store{
		dir:         cfg.Dir,
		grace:       Grace,
		budget:      b,
		makeRoom:    cfg.MakeRoom,
		repair:      cfg.Repair,
		fallbacks:   cfg.Fallbacks,
		expectsSync: cfg.ExpectsSync,
		create:      os.CreateTemp,
		unlink:      os.Remove,
		blobs:       make(map[string]*entry),
		trees:       make(map[string]*tree),
		fetching:    make(map[string]*transfer),
		damaged:     make(map[string]bool),
		leftovers:   make(map[leftover.Set]*leftoverSet),
	}
	s.freeBytes = freeBytes
	s.syncFile = syncPath
	s.syncDir = fsutil.SyncDir
	s.removed = sync.NewCond(&s.mu)
	s.ctx, s.stop = context.WithCancel(context.Background())

	s.Cache = Cache{s}
	s.Disk = Disk{s}
	s.Temp = Temp{s}
	s.Failures = Failures{s}
	s.Images = Images{s}
	s.Replica = Replica{s}
	s.loadBases(cfg.Bases)

	s.mu.Lock()
	err := s.loadLocked()
	s.mu.Unlock()
	s.protectLoaded()
	s.Disk.Settle()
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

	s.loadLeftoversLocked(files)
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
	name, isPartial := strings.CutPrefix(name, incoming)
	hash, number, _ := strings.Cut(name, "-")
	n, err := strconv.ParseUint(number, 10, 63)

	if name, ok := strings.CutPrefix(name, staged); ok && tasks.IsHash(name) {
		return s.loadStagedLocked(name, f)
	}
	if name, ok := strings.CutPrefix(name, marksOfStaged); ok && tasks.IsHash(name) {
		return s.removeOrphanedMarks(name)
	}
	if isPartial && !tasks.IsHash(hash) {
		return os.Remove(path)
	}
	if !tasks.IsHash(hash) || err != nil || !f.Type().IsRegular() {
		return nil // not a file of a Store
	}

	if IsUnhashed(hash) && (fetched || isPartial) { // its checksum is gone, and its caller can make it again
		return os.Remove(path)
	}

	set := s.leftovers[leftover.SetOf(hash)]
	if set == nil && leftover.SetOf(hash) != "" { // see loadLeftoversLocked
		return os.Remove(path)
	}

	if isPartial {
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
	if set != nil {
		set.add(hash, e, st)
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
	s.Disk.Settle()
	s.senders.close()
	s.families.close()
	s.versions.close()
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
	missing := e == nil || e.staged && e.holds == 0 // a previous Store's staged blob is served only while held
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
	if e.leftovers != nil {
		s.forgetLeftoverLocked(hash, e.leftovers)
	}
	s.uncacheLocked(e)
	delete(s.blobs, hash)
	if filetree.IsManifestName(hash) {
		s.forgetTreeLocked(filetree.TreeName(hash))
	}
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
