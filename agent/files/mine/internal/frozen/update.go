package frozen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/listing"
)

// update brings the frozen copy of one section up to date.
type update struct {
	dir     sectionDir
	found   *survey.Survey
	section *survey.Section
	index   *index // its Files describe the previous version until commit
	packs   *packWriter

	unread []unreadFile

	mu     sync.Mutex            // guards the fields below while files are read
	files  map[string]frozenFile // by path
	missed []string              // files that disappeared after the scan
}

// unreadFile is a file that must be read, because it is new or its stamp has changed.
type unreadFile struct {
	path  string
	size  int64
	stamp changes.Stamp // only Mode is set if the stamp is too new to trust

	mayBeStored bool // same size as before, so maybe only the stamp changed, as after a new hard link
}

func planUpdate(dir sectionDir, found *survey.Survey, section *survey.Section) *update {
	u := &update{dir: dir, found: found, section: section, index: dir.readIndex(), files: map[string]frozenFile{}}

	section.Root.Walk("", func(dir string, e *survey.Entry) {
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

		f := unreadFile{path: path, size: e.Size, stamp: changes.Stamp{Mode: e.Mode}, mayBeStored: isStored && earlier.Size == e.Size}
		if !isTooNew(e, found.Began) {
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

// run performs the update, and stores and returns the section's new state. After an error, the
// previous state remains.
func (u *update) run(ctx context.Context, fingerprint string, packBytes int64, idle chan *reader) (_ *state, err error) {
	if err := os.MkdirAll(string(u.dir), 0o700); err != nil {
		return nil, err
	}

	keptPacks := maps.Clone(u.index.Packs)
	u.packs = &packWriter{dir: u.dir, index: u.index, packBytes: packBytes}
	defer func() {
		if err == nil {
			return
		}

		if !errno.DiskFull(err) {
			if err := u.saveProgress(); err == nil {
				maps.Copy(keptPacks, u.index.Packs)
			}
		}
		u.packs.abort()
		u.dir.removeOthers(keptPacks)
	}()

	if err := u.readAll(ctx, idle); err != nil {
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

	if len(u.missed) > 0 { // they could reappear with the same stamps
		fingerprint = ""
	}

	st := &state{Version: version, Fingerprint: fingerprint, Digest: u.digest()}
	st.Section = catalog.Section{Path: u.section.Path, Top: catalog.Encode(top), Packs: u.index.Packs, Bytes: u.section.Root.Bytes()}
	return st, u.commit(st)
}

// saveProgress records the files read so far, so that an interrupted update can resume. The index
// keeps the previous files too, so that the next update can tell which ones are gone.
func (u *update) saveProgress() error {
	if err := u.packs.finish(); err != nil {
		return err
	}

	maps.DeleteFunc(u.index.Contents, func(_ listing.Sum, p place) bool {
		_, isSealed := u.index.Packs[p.Pack]
		return !isSealed
	})
	maps.Copy(u.index.Files, u.files)
	return u.dir.writeIndex(u.index)
}

func (u *update) commit(st *state) error {
	u.index.Files = u.files
	if err := u.dir.writeIndex(u.index); err != nil {
		return err
	}
	if err := u.dir.writeState(st); err != nil {
		return err
	}

	u.dir.removeOthers(st.Section.Packs)
	return nil
}

func (u *update) readAll(ctx context.Context, idle chan *reader) error {
	readers, ctx := errgroup.WithContext(ctx)
	var begun atomic.Int64

	for range min(cap(idle), len(u.unread)) {
		readers.Go(func() error {
			r := <-idle
			defer func() { idle <- r }()
			r.packs = u.packs

			for ctx.Err() == nil {
				next := int(begun.Add(1)) - 1
				if next >= len(u.unread) {
					return nil
				}
				if err := u.read(ctx, r, &u.unread[next]); err != nil {
					return err
				}
			}
			return context.Cause(ctx)
		})
	}
	return readers.Wait()
}

func (u *update) read(ctx context.Context, r *reader, f *unreadFile) error {
	file, err := openRegular(f.path)
	if survey.IsUnavailable(err) {
		if !errors.Is(err, fs.ErrPermission) {
			u.mu.Lock()
			u.missed = append(u.missed, f.path)
			u.mu.Unlock()
		}

		r.meter.Done(f.size)
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w; hint: leave it out with -image-exclude", err)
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

// retire replaces the packs that packsToRetire selects, by moving the contents that are still
// needed to new packs.
func (u *update) retire(ctx context.Context, packBytes int64) error {
	needed := sumsOf(u.files)

	for _, number := range slices.Sorted(maps.Keys(u.index.packsToRetire(u.files, u.found, packBytes))) {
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
