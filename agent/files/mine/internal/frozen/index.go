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

// maxSmallPacks is how many packs below a quarter of the usual size a part may have.
const maxSmallPacks = 4

// index says what the packs of a part have.
type index struct {
	Version  int
	Files    map[string]frozenFile // by path
	Contents map[listing.Sum]place // of files and catalogs, also earlier ones
	Packs    map[int]catalog.Pack
	LastPack int // no number is used twice
}

type frozenFile struct {
	Stamp changes.Stamp // with at most a mode: the file must be read again
	Sum   listing.Sum
	Size  int64
}

// place is where a content is stored.
type place struct {
	Pack       int
	At, Stored int64
	IsCatalog  bool
}

// readIndex returns the index of a part without the packs that are gone, or an empty one.
func (d partDir) readIndex() *index {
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

func (d partDir) writeIndex(x *index) error {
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

// sumsOf returns the contents of some files.
func sumsOf(files map[string]frozenFile) map[listing.Sum]bool {
	sums := make(map[listing.Sum]bool, len(files))
	for _, f := range files {
		sums[f.Sum] = true
	}
	return sums
}

// packsWithPrivateFiles returns the packs with a file that has left the part, and that others must not receive.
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

	// Any content without a file may be a version of an excluded or private one, or a catalog with its hash.
	if isAnyWithheld {
		for sum, p := range x.Contents {
			if !needed[sum] {
				packs[p.Pack] = true
			}
		}
	}
	return packs
}

// isRemoved reports whether a path no longer has a regular file. Upgrades also replace files with links.
func isRemoved(path string) bool {
	info, err := os.Lstat(path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	}
	return !info.Mode().IsRegular()
}

// packsToRetire returns the packs whose needed contents move to new ones, now that the part has other files.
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

// withoutLargest spares the pack that has most of a small part.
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
