package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Blobs are copied in pieces. A second goroutine hashes them, and is at most maxQueuedPieces behind.
const (
	pieceBytes      = 256 << 10
	maxQueuedPieces = 4
)

// reserveBytes is the disk space that is allocated at once. That saves ext4 a tenth of the time of writing.
const reserveBytes = 16 << 20

// pieces is the pool of buffers for readPiece.
var pieces = sync.Pool{New: func() any { return new([]byte) }}

// Keep says for how long Put keeps a blob.
type Keep uint8

const (
	// ForGrace removes the blob after Grace, unless somebody holds it. Withdraw cancels such a Put.
	ForGrace Keep = iota
	// Retained is like ForGrace, for a file that later jobs may send again. Instead of being removed,
	// it enters the cache, where it stays only until the agent restarts.
	Retained
	// WhileHeld holds the blob once, for its only user. Discard removes it without waiting for Grace.
	WhileHeld
	// Cached holds a copy of another node's blob once. After that, it stays in the cache.
	Cached
)

// PutOptions are the choices for one Put.
type PutOptions struct {
	Keep Keep
	// SkipsHash gives the blob a name from NewUnhashedName. It is for data that nobody will look up by
	// its contents, and whose reader detects the damage that a machine crash may cause.
	SkipsHash bool
}

// Put stores up to limit bytes from r as a blob, and returns its name and size.
//
// It returns ErrTooLarge, ErrFull, ErrClosed, an error from r, or the cause of ctx, which it
// checks between reads.
func (s *Store) Put(ctx context.Context, r io.Reader, limit int64, o PutOptions) (hash string, size int64, err error) {
	e := newEntry(o.Keep)
	if o.SkipsHash {
		e.likeName = unhashedPrefix
	}

	hash, size, err = s.put(ctx, r, limit, e)
	if err == nil && o.Keep == Retained {
		s.families.add(OwnFamily, Member{Hash: hash})
	}
	return hash, size, err
}

// newEntry returns the entry for a blob that this store is about to read in full.
func newEntry(keep Keep) *entry {
	e := &entry{verified: true, isRetained: keep == Retained, cached: keep == Cached}
	if keep == ForGrace || keep == Retained {
		e.puts = 1
	} else {
		e.holds = 1
	}
	return e
}

func (s *Store) put(ctx context.Context, r io.Reader, limit int64, e *entry) (hash string, size int64, err error) {
	in, err := s.begin("")
	if err != nil {
		return "", 0, err
	}
	defer in.discard()

	in.sums = newSums(!IsUnhashed(e.likeName))
	in.source = newPutReader(r)
	in.original = !e.cached
	in.hasHoles = e.kind == budget.Temp
	if err := in.copy(ctx, in.source, limit); err != nil {
		if errors.Is(err, ErrTooLarge) {
			err = fmt.Errorf("%w: more than %d bytes", ErrTooLarge, limit)
		}
		return "", 0, err
	}

	hash = nameLike(e.likeName, in.sums.nameForStore())
	_, err = in.commit(hash, e)
	return hash, in.size, err
}

// inbound is an incomplete blob. It belongs to one goroutine.
type inbound struct {
	s    *Store
	f    *os.File // nil after commit
	path string   // empty after commit
	sums *sums
	size int64 // bytes written and added to sums

	source   *putReader // set by put; otherwise nil
	hasHoles bool       // long runs of zeros become holes
	original bool       // the blob is not just a cached copy

	ownWork atomic.Int64 // nanoseconds of writing and hashing; any goroutine may use it
}

// begin creates an incomplete blob. The name of its file starts with incoming and then prefix.
func (s *Store) begin(prefix string) (*inbound, error) {
	if s.closed() {
		return nil, ErrClosed
	}

	var f *os.File
	err := s.makeFile(1, func() (err error) {
		f, err = s.create(s.dir, incoming+prefix)
		return err
	})
	if err != nil {
		return nil, s.writeError(err)
	}
	return &inbound{s: s, f: f, path: f.Name(), sums: newSums(true)}, nil
}

// copy appends the data of r. It returns ErrTooLarge if the blob would exceed limit bytes. If r fails,
// the data before the error is written and added to in.sums.
func (in *inbound) copy(ctx context.Context, r io.Reader, limit int64) error {
	return in.pump(ctx, limit, maxQueuedPieces, func() (func(), error) { return in.copyPiece(r, pieceBytes, limit) })
}

// copyPiece appends data from r until the file's size reaches the next multiple of size. The caller
// must call the returned function add, which adds that data to in.sums.
func (in *inbound) copyPiece(r io.Reader, size, limit int64) (add func(), err error) {
	// One byte more than the limit shows whether r has more.
	b, err := readPiece(r, min(size-in.size%size, limit-in.size+1))
	defer in.noteWorkSince(time.Now())

	if in.size+int64(len(b)) > limit {
		b, err = b[:0], ErrTooLarge
	} else if failed := in.write(b, limit-in.size); failed != nil {
		b, err = b[:0], failed
	}
	in.size += int64(len(b))

	return func() {
		in.sums.add(b)
		pieces.Put(&b)
	}, err
}

func (in *inbound) noteWorkSince(began time.Time) { in.ownWork.Add(int64(time.Since(began))) }

// pump calls next to append pieces until it returns io.EOF or fails, and adds the pieces to in.sums
// in the background. limit is the maximum size of the blob, and queued is how many pieces may wait
// to be hashed.
func (in *inbound) pump(ctx context.Context, limit int64, queued int, next func() (add func(), err error)) error {
	var summing sync.WaitGroup
	queue := make(chan func(), queued) // pump blocks while it is full
	defer summing.Wait()
	defer close(queue)
	summing.Go(func() {
		for add := range queue {
			began := time.Now()
			add()
			in.noteWorkSince(began)
		}
	})

	disk := in.newWriteback()
	defer disk.Stop()
	punchHoles := in.holePuncher()

	for ctx.Err() == nil && !in.sums.bad.Load() {
		disk.Grow(in.size)
		if in.size > 0 && in.size%reserveBytes == 0 {
			reserve(in.f, in.size, min(reserveBytes, limit-in.size))
		}

		add, err := next()
		punchHoles()
		if in.sums.sha == nil {
			add() // the checksum alone takes less time than waking another thread for it
		} else {
			queue <- add
		}

		if err == io.EOF {
			disk.Finish(in.size)
			return nil
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(context.Cause(ctx), ErrCorrupt)
}

// readPiece reads until it has size bytes, or r ends or fails. The caller returns b to pieces.
func readPiece(r io.Reader, size int64) (b []byte, err error) {
	b = slices.Grow((*pieces.Get().(*[]byte))[:0], int(size))
	for int64(len(b)) < size && err == nil {
		var n int
		n, err = r.Read(b[len(b):size])
		b = b[:len(b)+n]
	}
	return b, err
}

// commit stores the complete blob under its hash, with the holds and flags of e, and returns its entry.
// If the store already has a verified copy, commit adds the holds to that copy and drops the new file.
func (in *inbound) commit(hash string, e *entry) (*entry, error) {
	s := in.s
	truncateErr := in.f.Truncate(in.size) // frees the space that was reserved beyond the end
	closeErr := in.f.Close()
	in.f = nil
	if err := cmp.Or(truncateErr, closeErr); err != nil {
		return nil, s.writeError(err)
	}

	s.mu.Lock()
	if s.closed() {
		s.mu.Unlock()
		return nil, ErrClosed
	}
	s.lastN++
	e.path = filepath.Join(s.dir, hash+"-"+strconv.FormatUint(s.lastN, 10))
	e.size = in.size
	if e.marks == nil {
		e.marks = in.sums.known()
	}
	if e.kind == budget.Program {
		e.path += program
	}
	if e.cached {
		e.path += cached
	}
	s.mu.Unlock()

	if err := os.Rename(in.path, e.path); os.IsNotExist(err) {
		return nil, errDeleted
	} else if err != nil {
		return nil, s.writeError(err)
	}
	in.path = ""
	file, _ := os.Stat(e.path) // after an error, the first use hashes the blob
	e.compared = comparison{at: time.Now(), file: file}
	e.hashed = e.compared

	s.distrustIfDamaged(hash)

	s.mu.Lock()
	old := s.blobs[hash]
	if old != nil && old.verified {
		s.mergeLocked(hash, old, e)
		s.mu.Unlock()
		s.remove(e.path)
		return old, nil
	}

	// The new file replaces an unverified one, and inherits its holds.
	var gone []string
	if old != nil {
		e.holds += old.holds
		e.puts += old.puts
		e.cached = e.cached && old.cached
		s.dropLocked(hash, old)
		gone = append(gone, old.path)
	}
	s.startGraceLocked(hash, e)
	s.addLocked(hash, e)
	s.mu.Unlock()

	s.remove(gone...)
	return e, nil
}

// mergeLocked handles a blob that was stored a second time: it adds the holds and flags of the new
// entry e to the existing entry old.
func (s *Store) mergeLocked(hash string, old, e *entry) {
	if !e.cached {
		s.uncacheLocked(old)
		s.startGraceLocked(hash, old)
	}
	old.puts += e.puts
	old.isRetained = old.isRetained || e.isRetained
	s.holdLocked(hash, old, e.holds)
}

// discard removes the blob unless it was committed.
func (in *inbound) discard() {
	if in.f != nil {
		in.f.Close()
	}
	if in.path != "" {
		os.Remove(in.path) // if this fails, the next Open removes it
	}
}

// PutAgain has the effect of a Put with Retained on a blob or tree that the store still has, so the caller
// needn't supply the data again. It returns the same errors as Get.
func (s *Store) PutAgain(name string) (size int64, err error) {
	hashes := s.blobsOf(name)
	for _, hash := range hashes {
		f, _, err := s.Get(hash)
		if err != nil {
			return 0, err
		}
		f.Close()
	}

	size = s.SizeOf(name)

	s.mu.Lock()
	defer s.mu.Unlock()

	for _, hash := range hashes {
		if e := s.blobs[hash]; e == nil || !e.verified || e.staged {
			return 0, notFound(hash)
		}
	}
	for _, hash := range hashes {
		s.mergeLocked(hash, s.blobs[hash], &entry{isRetained: true, puts: 1})
	}

	s.families.add(OwnFamily, Member{Hash: hashes[len(hashes)-1]})
	return size, nil
}

// newWriteback returns a writeback for the incoming file if the store expects the blob to be
// synced, and nil otherwise.
func (in *inbound) newWriteback() *fsutil.Writeback {
	if !in.original || !in.s.expectsSync {
		return nil
	}
	return &fsutil.Writeback{Start: in.s.startWriting, File: in.f}
}
