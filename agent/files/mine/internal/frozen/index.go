package frozen

import (
	"bufio"
	"bytes"
	"encoding/gob"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"syscall"

	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/listing"
)

// maxSmallPacks is how many packs below a quarter of the usual size a section may have.
const maxSmallPacks = 4

// index records the files of a section, and where their contents are stored in its packs.
type index struct {
	Version  int
	Files    map[string]frozenFile // by path
	Contents map[listing.Sum]place // for files and catalogs, including old versions
	Packs    map[int]catalog.Pack
	LastPack int // the highest pack number so far; numbers aren't reused
}

type frozenFile struct {
	Stamp changes.Stamp // if only Mode is set, the file must be read again
	Sum   listing.Sum
	Size  int64
}

// place is where a content is stored.
type place struct {
	Pack       int
	At, Stored int64
	IsCatalog  bool
}

// readIndex reads the section's index, and drops the packs that no longer exist. It returns an empty
// index if there is no usable one.
func (d sectionDir) readIndex() *index {
	x := newIndex()

	f, err := os.Open(d.file("index"))
	if err != nil {
		return x
	}
	defer f.Close()

	x.Version = 0
	if err := gob.NewDecoder(bufio.NewReader(f)).Decode(x); err != nil || x.Version != version {
		return newIndex()
	}

	for number, pack := range x.Packs {
		if !d.has(pack) {
			x.dropPack(number)
		}
	}
	return x
}

func newIndex() *index {
	return &index{Version: version, Files: map[string]frozenFile{}, Contents: map[listing.Sum]place{}, Packs: map[int]catalog.Pack{}}
}

func (d sectionDir) writeIndex(x *index) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(x); err != nil {
		return err
	}
	return d.write("index", b.Bytes())
}

func (x *index) dropPack(number int) {
	delete(x.Packs, number)
	maps.DeleteFunc(x.Contents, func(_ listing.Sum, p place) bool { return p.Pack == number })
}

// hasContentOf reports whether the data of a file is stored.
func (x *index) hasContentOf(f frozenFile) bool {
	_, isStored := x.Contents[f.Sum]
	return isStored || f.Size == 0
}

// sumsOf returns the set of the files' content hashes.
func sumsOf(files map[string]frozenFile) map[listing.Sum]bool {
	sums := make(map[listing.Sum]bool, len(files))
	for _, f := range files {
		sums[f.Sum] = true
	}
	return sums
}

// packsWithPrivateFiles returns the packs that contain a file which is no longer in the section and
// may be private, so that other hosts must not receive it.
func (x *index) packsWithPrivateFiles(files map[string]frozenFile, needed map[listing.Sum]bool, found *survey.Survey) map[int]bool {
	packs := map[int]bool{}
	isAnyWithheld := false

	for name, f := range x.Files {
		if _, isPresent := files[name]; isPresent {
			continue
		}

		p, isStored := x.Contents[f.Sum]
		switch {
		case !isRemoved(name):
			isAnyWithheld = true
		case !isStored || needed[f.Sum] || isPythonCache(name):
		case !found.WasSystemSoftware(name, f.Stamp.Mode):
			packs[p.Pack] = true
		}
	}

	// If a file still exists but is now left out, any unneeded content could be an old version of
	// it, or a catalog that contains its hash.
	if isAnyWithheld {
		for sum, p := range x.Contents {
			if !needed[sum] {
				packs[p.Pack] = true
			}
		}
	}
	return packs
}

// isRemoved reports whether there is no longer a regular file at path. A link counts as removed,
// because upgrades often replace files with links.
func isRemoved(path string) bool {
	info, err := os.Lstat(path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	}
	return !info.Mode().IsRegular()
}

// packsToRetire returns the packs to replace, now that the section consists of the given files. The
// package comment lists the reasons.
func (x *index) packsToRetire(files map[string]frozenFile, found *survey.Survey, packBytes int64) map[int]bool {
	needed := sumsOf(files)
	retired := x.packsWithPrivateFiles(files, needed, found)

	unneededBytes := map[int]int64{}
	for sum, p := range x.Contents {
		if !needed[sum] && !p.IsCatalog {
			unneededBytes[p.Pack] += p.Stored
		}
	}

	var small []int
	for number, pack := range x.Packs {
		if unneededBytes[number] > pack.Size/4 {
			retired[number] = true
		} else if pack.Size < packBytes/4 {
			small = append(small, number)
		}
	}

	if len(small) > maxSmallPacks {
		for _, number := range withoutLargest(small, x.Packs) {
			retired[number] = true
		}
	}
	return retired
}

// withoutLargest returns the pack numbers except for the largest pack, which may hold most of a
// small section and isn't worth rewriting.
func withoutLargest(numbers []int, packs map[int]catalog.Pack) (others []int) {
	largest := numbers[0]
	for _, number := range numbers[1:] {
		if packs[number].Size > packs[largest].Size {
			number, largest = largest, number
		}
		others = append(others, number)
	}
	return others
}

func isPythonCache(file string) bool { return path.Base(path.Dir(file)) == survey.PythonCache }
