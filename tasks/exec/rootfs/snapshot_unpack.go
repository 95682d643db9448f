package rootfs

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/taskerr"
)

// packsAtOnce is how many packs are processed concurrently, so that one can be downloaded while
// others are unpacked.
const packsAtOnce = 3

// versionsFile returns the path of the file that lists the fileVersion of every file in a section.
func versionsFile(dir string) string { return filepath.Join(dircache.Kept(dir), "versions") }

// fileVersion hashes the path, the content, the mode and the time of a file.
type fileVersion [16]byte

// sectionUnpacking is the job of unpacking one section of a snapshot. The agent can safely write the
// files itself, without a helper: the section's catalogs contain only plain names, each once, so no
// path can lead through a symbolic link.
type sectionUnpacking struct {
	cache       *Cache
	attempt     *execution.Attempt
	section     *catalog.Section
	label, step string
}

// sectionTree is the state of one try at unpacking a section.
type sectionTree struct {
	*sectionUnpacking
	root string
	used usage

	earlierRoot string               // root of the cache entry with an earlier version of the section
	earlier     map[fileVersion]bool // the files in earlierRoot
	versions    []byte

	byPack map[int][]placedEntry // the files that are still missing
	dirs   []placedEntry

	mu    sync.Mutex
	packs map[string]packFile // the open ones, by hash
}

type placedEntry struct {
	path string // from the root
	*catalog.Entry
}

type packFile interface {
	io.ReaderAt
	io.Closer
}

func (u *sectionUnpacking) run(ctx context.Context, b *dircache.Build) error {
	b.SetStep(u.step)

	t := &sectionTree{sectionUnpacking: u, root: rootDir(b.Dir()), byPack: map[int][]placedEntry{}, packs: map[string]packFile{}}
	defer t.closePacks()
	t.findEarlier()

	if t.earlier == nil && u.cache.cfg.Budget != nil && !u.cache.cfg.Budget.CanFree(u.section.Bytes) {
		return syscall.ENOSPC
	}

	top, err := catalog.Decode(u.section.Top)
	if err != nil {
		return err
	}
	if err := u.cache.makeRoot(t.root); err != nil {
		return err
	}
	if err := t.layOut(ctx, "", top); err != nil {
		return err
	}
	if err := t.extractAll(ctx); err != nil {
		return err
	}

	for _, dir := range t.dirs { // last, because each new file changes the time
		os.Chtimes(t.root+dir.path, time.Time{}, time.Unix(0, dir.Modified)) // a time that the system cannot store is dropped
	}
	return os.WriteFile(versionsFile(b.Dir()), t.versions, 0o600)
}

// findEarlier finds the most recently used cache entry with the same label, so that its unchanged
// files can be linked. It doesn't hold that entry: if the entry is evicted, the files come from the
// packs instead.
func (t *sectionTree) findEarlier() {
	var latest time.Time
	var dir string
	for _, e := range t.cache.dirs.Entries() {
		if e.Label == t.label && e.LastUse.After(latest) {
			latest, dir = e.LastUse, filepath.Join(t.cache.cfg.Dir, e.Key)
		}
	}

	versions, err := os.ReadFile(versionsFile(dir))
	if dir == "" || err != nil || len(versions)%len(fileVersion{}) != 0 {
		return
	}

	t.earlierRoot = rootDir(dir)
	t.earlier = map[fileVersion]bool{}
	for v := range slices.Chunk(versions, len(fileVersion{})) {
		t.earlier[fileVersion(v)] = true
	}
}

// layOut creates the directories and symbolic links below dir, and passes each regular file to
// noteFile.
func (t *sectionTree) layOut(ctx context.Context, dir string, entries []catalog.Entry) error {
	for i := range entries {
		e := placedEntry{dir + "/" + entries[i].Name, &entries[i]}
		if err := cmp.Or(context.Cause(ctx), t.count(e.Entry)); err != nil {
			return err
		}

		var err error
		switch {
		case e.Mode.IsDir():
			err = t.makeDir(ctx, e)
		case e.Mode.IsRegular():
			t.noteFile(e)
		default:
			err = t.give(e.path, os.Symlink(e.Target, t.root+e.path))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *sectionTree) count(e *catalog.Entry) error {
	t.used.Files++
	t.used.Bytes += e.Content.Size

	if cfg := &t.cache.cfg; t.used.Files > cfg.ImageFiles || t.used.Bytes > cfg.ImageBytes {
		return fmt.Errorf("%.200s is too large for a worker without FUSE; hint: leave out directories with -image-exclude", t.section.Path)
	}
	return nil
}

// give changes the owner of a new entry to the user who owns images. made is the error from
// creating the entry, and is returned if it isn't nil.
func (t *sectionTree) give(path string, made error) error {
	if made != nil || t.cache.uid == os.Geteuid() {
		return made
	}
	return os.Lchown(t.root+path, t.cache.uid, t.cache.gid)
}

func (t *sectionTree) makeDir(ctx context.Context, dir placedEntry) error {
	if err := t.give(dir.path, os.Mkdir(t.root+dir.path, 0o700)); err != nil {
		return err
	}
	if err := os.Chmod(t.root+dir.path, dir.Mode.Perm()|0o700); err != nil {
		return err
	}
	t.dirs = append(t.dirs, dir)

	entries, err := t.section.EntriesOf(dir.Entry, func(c catalog.Packed) ([]byte, error) {
		var b bytes.Buffer
		err := t.extract(ctx, &b, dir.Content.Pack, &c)
		return b.Bytes(), err
	})
	if err != nil {
		return err
	}
	return t.layOut(ctx, dir.path, entries)
}

// noteFile hard-links a file from the earlier cache entry if it is unchanged, and otherwise queues
// it for extractAll.
func (t *sectionTree) noteFile(e placedEntry) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d:%d %x %o %d %s", t.cache.uid, t.cache.gid, e.Content.Sum, e.Mode, e.Modified, e.path))
	version := fileVersion(sum[:])
	t.versions = append(t.versions, version[:]...)

	if t.earlier[version] && isUnchanged(t.earlierRoot+e.path, e.Entry) && os.Link(t.earlierRoot+e.path, t.root+e.path) == nil {
		return
	}
	t.byPack[e.Content.Pack] = append(t.byPack[e.Content.Pack], e)
}

func isUnchanged(path string, e *catalog.Entry) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().IsRegular() && info.Size() == e.Content.Size && info.ModTime().UnixNano() == e.Modified
}

func (t *sectionTree) extractAll(ctx context.Context) error {
	packs, ctx := errgroup.WithContext(ctx)
	packs.SetLimit(packsAtOnce)

	for number, files := range t.byPack {
		packs.Go(func() error {
			defer t.closePack(t.section.Packs[number].Hash)

			buffered := bufio.NewWriterSize(nil, 256<<10)
			for _, e := range files {
				if err := t.writeFile(ctx, e, buffered); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return packs.Wait()
}

func (t *sectionTree) writeFile(ctx context.Context, e placedEntry, buffered *bufio.Writer) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	f, err := os.OpenFile(t.root+e.path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}

	buffered.Reset(f)
	if c := t.section.Locate(&e.Content); c.Size > 0 {
		err = t.extract(ctx, buffered, e.Content.Pack, &c)
	}
	if err := cmp.Or(err, buffered.Flush(), f.Chmod(e.Mode.Perm()|0o400), f.Close()); err != nil {
		return err
	}

	os.Chtimes(t.root+e.path, time.Time{}, time.Unix(0, e.Modified)) // a time that the system cannot store is dropped
	return t.give(e.path, nil)
}

func (t *sectionTree) extract(ctx context.Context, to io.Writer, number int, c *catalog.Packed) error {
	pack, err := t.openPack(ctx, number)
	if err != nil {
		return err
	}
	return catalog.Extract(to, pack, c)
}

// openPack downloads a pack if necessary. One goroutine at a time uses each pack.
func (t *sectionTree) openPack(ctx context.Context, number int) (packFile, error) {
	pack, isListed := t.section.Packs[number]
	if !isListed {
		return nil, fmt.Errorf("%w: it lacks pack %d", catalog.ErrBad, number)
	}

	t.mu.Lock()
	f := t.packs[pack.Hash]
	t.mu.Unlock()
	if f != nil {
		return f, nil
	}

	r, err := t.attempt.Open(ctx, &tasks.Content{Blob: pack.Hash, Size: pack.Size})
	if errors.Is(err, taskerr.ErrBlobNotFound) {
		return nil, fetchError{errors.New(`the snapshot is lost or damaged; hint: run "scagent cache -clear" on the submitting host, then resubmit the job`)}
	}
	if err != nil {
		return nil, fetchError{fmt.Errorf("download part of the image: %w", err)}
	}
	f, isFile := r.(packFile)
	if !isFile {
		r.Close()
		return nil, errors.New("a pack of the image is not a file")
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.packs[pack.Hash] = f
	return f, nil
}

func (t *sectionTree) closePack(hash string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if f := t.packs[hash]; f != nil {
		f.Close()
		delete(t.packs, hash)
	}
}

func (t *sectionTree) closePacks() {
	for hash := range t.packs {
		t.closePack(hash)
	}
}
