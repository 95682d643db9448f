package journal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/fulldisk"
)

var (
	// ErrNone means that there is no such record.
	ErrNone = errors.New("no such record")
	// ErrFull means that the disk has no space for more records at the moment.
	ErrFull = errors.New("no disk space for the journal")
	// ErrFailed means that the disk failed. The journal rejects all records until the next Open.
	ErrFailed = errors.New("the journal's disk failed")
	// ErrDamaged means that the files differ from what was written.
	ErrDamaged = errors.New("the journal is damaged")
	// ErrOther means that the journal belongs to another node.
	ErrOther = errors.New("the journal belongs to another agent")
	// ErrVersion means that a newer program wrote the journal or the record.
	ErrVersion = errors.New("the journal has a newer format")
	// ErrClosed means that the journal is closed.
	ErrClosed = errors.New("the journal is closed")
	// ErrBad means that a call's records are invalid, and can never be stored.
	ErrBad = errors.New("invalid record")
)

// Kind distinguishes the records of one ID. Callers define the kinds, from 1.
type Kind uint8

// Record is a value to store under a Kind and an ID. A nil Value deletes the record, but an empty
// one does not. The caller must not change Value until the done function passed to Write or Try is
// called.
type Record struct {
	Kind  Kind
	ID    tasks.ID
	Value []byte
}

// Config has the settings of a Journal. Start from DefaultConfig.
type Config struct {
	// Dir is the directory, created with mode 0700 if it is missing. Nothing else may write to
	// it.
	Dir string

	// Node is the id of the node that owns the journal. Open rejects the journal of another node.
	Node string

	// MinFree is how many bytes Try leaves free on the file system. Write may use them, so that
	// running tasks can still record their end when the disk fills up. With 0, Try may use all the
	// space. The default is 16 MiB.
	MinFree int64

	// FileBytes is the length above which a value gets a file of its own. Default: 64 KiB.
	FileBytes int

	// SubmissionKind identifies job submissions: a call of Try is one if its first record has this
	// kind. While submissions come back to back, other records wait briefly to share their syncs.
	// With the default of 0, no record waits.
	SubmissionKind Kind

	// Logger receives the messages of the journal. Default: they are discarded.
	Logger *log.Logger

	shrinkBytes int64 // the database is compacted only if at least this much of it is free
	mappedBytes int64 // the database size above which Try fails, or 0 for no limit
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// DefaultConfig returns the default settings. The caller must still set Dir and Node.
func DefaultConfig() Config {
	return Config{
		MinFree:     16 << 20,
		FileBytes:   64 << 10,
		Logger:      log.New(io.Discard, "", 0),
		shrinkBytes: 32 << 20,
		mappedBytes: defaultMappedBytes(),
	}
}

// Journal is an open journal. It is safe for concurrent use.
type Journal struct {
	cfg Config // constant
	reader
	wake  chan struct{} // capacity 1: wakes the writer
	ended chan struct{} // closed when the writer has returned

	// mu guards the fields below. It is not held over I/O.
	mu      sync.Mutex
	queue   []call // limited only by the callers, who wait for done
	closing bool

	// These are the total sizes of the database's used and free pages. The writer sets them, and
	// Shortage reads them.
	usedBytes, spareBytes atomic.Int64

	writer writer // belongs to the writer goroutine
}

// Open verifies and opens the journal in cfg.Dir, or creates one. It converts a journal of an
// earlier format, and nothing is lost if that is interrupted. If anything differs from what was
// written, Open changes nothing and returns ErrDamaged, with the file and the position of the
// damage.
//
// The caller must ensure that only one process has the journal open.
func Open(cfg Config) (*Journal, error) {
	j, err := open(cfg)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}

	go j.run()
	return j, nil
}

func open(cfg Config) (*Journal, error) {
	format, err := formatOf(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	for _, dir := range []string{cfg.Dir, filepath.Join(cfg.Dir, valuesDir)} {
		if err := MakeDirs(dir); err != nil {
			return nil, err
		}
		if err := fsutil.SyncDirStrict(filepath.Dir(dir)); err != nil {
			return nil, err
		}
	}

	switch format {
	case 0:
		_, err = build(cfg.Dir, cfg.Node, func(*builder) error { return fulldisk.Check(cfg.Dir) })
	case 1:
		err = migrate(&cfg)
	}
	if err != nil {
		return nil, err
	}

	c, err := readIntact(cfg.Dir, false)
	if err != nil {
		return nil, err
	}
	if c.node != cfg.Node {
		return nil, otherNode(&cfg, c.node)
	}
	if err := finish(cfg.Dir, cfg.Node, c.files); err != nil {
		return nil, err
	}

	var db *bbolt.DB
	path := filepath.Join(cfg.Dir, dbFile)
	releasePagesWhile(path, func() { db, err = openDB(path, false) }) // bbolt reads all pages, in search of the free ones
	if err != nil {
		return nil, err
	}

	j := &Journal{
		cfg:    cfg,
		reader: reader{dir: cfg.Dir, db: db},
		wake:   make(chan struct{}, 1),
		ended:  make(chan struct{}),
	}
	j.writer = writer{Journal: j, head: c.head, files: c.files, lingering: lingering{kind: cfg.SubmissionKind}}
	j.writer.measure()
	releasePages(db)
	return j, nil
}

func otherNode(cfg *Config, node string) error {
	return fmt.Errorf("%w: the owner of %s is %s, and this agent is %s; hint: give each agent its own state directory", ErrOther, cfg.Dir, node, cfg.Node)
}

// formatOf returns the format of the journal in a directory. If there is no journal, the format is
// 0, and the error wraps fs.ErrNotExist.
func formatOf(dir string) (int, error) {
	segments, err := segmentFiles1(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}

	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	}

	switch {
	case has(dbFile) && (has(newerSegment) || len(segments) == 0): // otherwise the conversion to the database was interrupted
		return version, nil
	case has(newerSegment):
		return 0, damage(filepath.Join(dir, dbFile), "the file is missing")
	case len(segments) > 0:
		return 1, nil
	case has(aboutFile):
		return 0, damage(dir, "the journal was deleted, but its file %q is still there", aboutFile)
	}
	return 0, fmt.Errorf("no journal in %s: %w", dir, fs.ErrNotExist)
}

// finish creates any missing auxiliary files beside an intact database, and removes unused files.
// named contains the value files that records refer to.
func finish(dir, node string, named map[sum]int) error {
	for name, contents := range map[string][]byte{
		newerSegment: newerHeader(),
		aboutFile:    fmt.Appendf(nil, aboutForm+"It has the tasks of this node of scagent. Removing files here loses tasks.\n", node),
	} {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			continue
		}
		if err := writeFile(path, contents); err != nil {
			return err
		}
	}

	unused, err := leftovers(dir, named)
	if err != nil {
		return err
	}
	for _, path := range unused {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Close writes the pending records and closes the journal. It returns an error if some records
// could not be written.
func (j *Journal) Close() error {
	j.mu.Lock()
	j.closing = true
	j.mu.Unlock()

	j.signal()
	<-j.ended
	return j.writer.closeErr
}
