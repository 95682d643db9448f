package frozen

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/listing"
)

// maxReaders bounds the files that are read at once, and so the memory.
const maxReaders = 8

// update brings the frozen copy of one part up to date.
type update struct {
	dir   partDir
	part  *survey.Part
	index *index // has the earlier files until the end
	packs *packWriter

	unread []unreadFile

	mu    sync.Mutex            // guards files while they are read
	files map[string]frozenFile // by path
}

// unreadFile is a file with a new stamp.
type unreadFile struct {
	path  string
	size  int64
	stamp changes.Stamp // zero if it is too new

	mayBeStored bool // an earlier version had its size; a new hard link changes only the stamp
}

func planUpdate(dir partDir, part *survey.Part, scanned time.Time) *update {
	u := &update{dir: dir, part: part, index: dir.readIndex(), files: map[string]frozenFile{}}

	part.Root.Walk("", func(dir string, e *survey.Entry) {
		if !e.Mode.IsRegular() {
			return
		}

		path := dir + "/" + e.Name
		earlier, isKnown := u.index.Files[path]
		isStored := isKnown && u.index.hasContentOf(earlier)
		if isStored && earlier.Stamp.IsUnchanged(e.Stamp) {
			u.files[path] = earlier
			return
		}

		f := unreadFile{path: path, size: e.Size, mayBeStored: isStored && earlier.Size == e.Size}
		if !isTooNew(e, scanned) {
			f.stamp = e.Stamp
		}
		u.unread = append(u.unread, f)
	})
	return u
}

func (u *update) unreadBytes() (bytes int64) {
	for _, f := range u.unread {
		bytes += f.size
	}
	return bytes
}

// run returns the new state, which it has stored. After an error the directory has the earlier one.
func (u *update) run(ctx context.Context, fingerprint string, packBytes int64, m Meter) (_ *state, err error) {
	if err := os.MkdirAll(string(u.dir), 0o700); err != nil {
		return nil, err
	}

	earlierPacks := maps.Clone(u.index.Packs)
	u.packs = &packWriter{dir: u.dir, index: u.index, packBytes: packBytes}
	defer func() {
		if err != nil {
			u.packs.abort()
			u.dir.removeOthers(earlierPacks)
		}
	}()

	if err := u.readAll(ctx, m); err != nil {
		return nil, err
	}
	if err := u.retire(ctx, packBytes); err != nil {
		return nil, err
	}

	top, err := u.describe()
	if err != nil {
		return nil, err
	}
	if err := u.packs.finish(); err != nil {
		return nil, err
	}

	st := &state{Version: version, Fingerprint: fingerprint, Digest: u.digest()}
	st.Part = catalog.Part{Path: u.part.Path, Top: catalog.Encode(top), Packs: u.index.Packs, Bytes: u.part.Root.Bytes()}
	return st, u.commit(st)
}

func (u *update) commit(st *state) error {
	u.index.Files = u.files
	if err := u.dir.writeIndex(u.index); err != nil {
		return err
	}
	if err := u.dir.writeState(st); err != nil {
		return err
	}

	u.dir.removeOthers(st.Part.Packs)
	return nil
}

func (u *update) readAll(ctx context.Context, m Meter) error {
	readers, ctx := errgroup.WithContext(ctx)
	next := make(chan *unreadFile)

	for range min(runtime.GOMAXPROCS(0)+1, maxReaders) {
		readers.Go(func() error {
			r := &reader{packs: u.packs, meter: m}
			for f := range next {
				if err := u.read(ctx, r, f); err != nil {
					return err
				}
			}
			return nil
		})
	}

	for i := 0; i < len(u.unread) && ctx.Err() == nil; i++ {
		select {
		case next <- &u.unread[i]:
		case <-ctx.Done():
		}
	}
	close(next)

	readers.Go(func() error { return context.Cause(ctx) })
	return readers.Wait()
}

func (u *update) read(ctx context.Context, r *reader, f *unreadFile) error {
	file, err := openRegular(f.path)
	if survey.IsUnavailable(err) {
		r.meter.Done(f.size)
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w; leave it out with -image-exclude", err)
	}
	defer file.Close()

	sum, size, err := r.store(ctx, file, f.mayBeStored)
	if err != nil {
		return err
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	u.files[f.path] = frozenFile{Stamp: f.stamp, Sum: sum, Size: size}
	return nil
}

// retire moves the needed contents out of the packs that must go.
func (u *update) retire(ctx context.Context, packBytes int64) error {
	needed := sumsOf(u.files)

	for _, number := range slices.Sorted(maps.Keys(u.index.packsToRetire(u.files, packBytes))) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := u.move(number, needed); err != nil {
			return err
		}
	}
	return nil
}

func (u *update) move(number int, needed map[listing.Sum]bool) error {
	pack, err := os.Open(u.dir.file(u.index.Packs[number].Hash))
	if err != nil {
		return err
	}
	defer pack.Close()

	moving := map[listing.Sum]place{}
	for sum, p := range u.index.Contents {
		if p.Pack == number && needed[sum] {
			moving[sum] = p
		}
	}
	u.index.dropPack(number)

	inOrder := func(a, b listing.Sum) int { return cmp.Compare(moving[a].At, moving[b].At) }
	for _, sum := range slices.SortedFunc(maps.Keys(moving), inOrder) {
		if err := u.packs.add(sum, io.NewSectionReader(pack, moving[sum].At, moving[sum].Stored), false); err != nil {
			return err
		}
	}
	return nil
}
