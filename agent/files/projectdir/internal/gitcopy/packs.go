package gitcopy

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Options.PackDir has a subdirectory with these two files for each packOrder. An empty subdirectory
// records that the pack would be too large.

const (
	packName  = "objects.pack"
	indexName = "objects.idx"
)

// packOrder specifies which objects to put in a pack.
type packOrder struct {
	objects string // the objects, one per line; ignored if tips is set
	tips    string // include everything reachable from these objects, one per line
	options []string

	isPartial bool // the objects may refer to missing ones
}

// addPack adds the pack for o to h. Packs are cached, so git builds each one only once.
func (r *repository) addPack(h *history, o packOrder) error {
	h.files.addDirs("objects/info", "objects/pack")
	if o.objects+o.tips == "" {
		return nil
	}

	key := fmt.Sprintf("%.20x", sha256.Sum256(fmt.Appendln(nil, r.common, readText(r.common, "shallow"), r.Limit.Bytes, o)))
	dir := filepath.Join(r.PackDir, key)
	if err := os.Chtimes(dir, time.Time{}, time.Now()); err != nil { // record the use; this fails if the pack isn't cached
		if err := r.makePack(dir, o); err != nil {
			return err
		}
	}

	name := "objects/pack/pack-" + key
	for _, file := range []string{packName, indexName} {
		info := stat(dir, file)
		if info == nil {
			return errTooLarge
		}

		h.files.put(File{Name: name + filepath.Ext(file), Source: filepath.Join(dir, file), Info: info})
		h.objects.Add(false, info.Size())
	}

	if o.isPartial {
		h.files.addText(name+".promisor", "", nil)
	}
	return nil
}

func (r *repository) makePack(dir string, o packOrder) error {
	prunePacks(r.PackDir)
	if err := os.MkdirAll(r.PackDir, 0o700); err != nil {
		return err
	}

	unfinished, err := os.MkdirTemp(r.PackDir, "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(unfinished)

	switch err := r.writePack(unfinished, o); {
	case errors.Is(err, errTooLarge):
		return os.MkdirAll(dir, 0o700)
	case err != nil:
		return err
	}

	if err := os.Rename(unfinished, dir); err != nil && stat(dir) == nil { // another command may have been faster
		return err
	}
	return nil
}

func (r *repository) writePack(dir string, o packOrder) (err error) {
	if o.tips != "" {
		args := slices.Concat([]string{"rev-list", "--objects", "--ignore-missing"}, o.options)
		if r.isPartialClone() {
			args = append(args, "--missing=allow-any")
		}
		if o.objects, err = r.ask(o.tips, append(args, "--stdin")...); err != nil {
			return err
		}
	}

	pack, err := os.Create(filepath.Join(dir, packName))
	if err != nil {
		return err
	}
	defer pack.Close()

	// With --window=0, git reuses existing deltas and doesn't search for new ones.
	if err := r.run(&limitedWriter{to: pack, left: r.Limit.Bytes}, o.objects, "pack-objects", "--stdout", "--quiet", "--window=0"); err != nil {
		return err
	}
	if err := pack.Sync(); err != nil {
		return err
	}
	if _, err := r.ask("", "index-pack", pack.Name()); err != nil { // git syncs the index
		return err
	}
	return fsutil.SyncDir(dir)
}

// prunePacks removes cached packs that haven't been used for a week, and the least recently used
// ones beyond the size limit.
func prunePacks(dir string) {
	const (
		maxBytes = 1 << 30
		maxAge   = 7 * 24 * time.Hour
		minAge   = time.Hour // another command may still be sending it
	)

	var packs []fs.FileInfo
	for _, name := range namesWithPrefix(dir, "") {
		if info := stat(dir, name); info != nil {
			packs = append(packs, info)
		}
	}
	slices.SortFunc(packs, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })

	var bytes int64
	for _, p := range packs {
		if info := stat(dir, p.Name(), packName); info != nil {
			bytes += info.Size()
		}
		if age := time.Since(p.ModTime()); age > maxAge || bytes > maxBytes && age > minAge {
			os.RemoveAll(filepath.Join(dir, p.Name())) // after an error, the next call tries again
		}
	}
}
