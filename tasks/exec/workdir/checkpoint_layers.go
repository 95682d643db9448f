package workdir

import (
	"cmp"
	"context"
	"io"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/carried"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// maxLayers limits the number of layers. Once it is reached, the smaller half of them are merged
// into one.
const maxLayers = 32

// layers are the packed trees in which a checkpoint stores the task's output files
// (tasks.CheckpointResults.Layers), oldest first. Later layers override earlier ones.
type layers []layer

type layer struct {
	content tasks.Content
	files   madeFiles
}

// record stores the layers in r, with the names of the wanted files that each one supplies. Wanted
// files that no layer supplies are recorded as lost.
func (ls layers) record(r *tasks.CheckpointResults, wanted madeFiles) {
	var lost []string
	given := make([][]string, len(ls))

	for _, name := range wanted.names() {
		if i, found := ls.find(wanted[name]); found {
			given[i] = append(given[i], name)
		} else {
			lost = append(lost, name)
		}
	}

	r.Layers = nil
	for _, l := range ls {
		r.Layers = append(r.Layers, l.content)
	}
	r.LayerFiles = carried.NamesOfLayers(given)
	carried.AddLost(r, carried.Names(lost))
}

// find returns the index of the latest layer that contains f's name, and whether it has this
// version of the file.
func (ls layers) find(f madeFile) (i int, found bool) {
	for i, l := range slices.Backward(ls) {
		if packed, exists := l.files[f.name]; exists {
			return i, packed.equal(f.scannedFile)
		}
	}
	return 0, false
}

// names returns the names of the files that are not directories, in any order.
func (files madeFiles) names() (names []string) {
	for name, f := range files {
		if !f.Mode.IsDir() {
			names = append(names, name)
		}
	}
	return names
}

// bytes estimates the size of the files when they are packed into a tree.
func (files madeFiles) bytes() (n int64) {
	const entryBytes = 100
	for _, f := range files {
		n += entryBytes
		if f.Mode.IsRegular() {
			n += f.Size
		}
	}
	return n
}

// update changes the layers so that together they contain exactly the wanted files. It keeps the
// layers that are still mostly current, and adds at most one new layer.
func (ls *layers) update(ctx context.Context, saver ResultSaver, wanted madeFiles, last bool) error {
	var kept layers
	missing := maps.Clone(wanted)
	covered := madeFiles{} // the files in the later layers that are kept

	for _, l := range slices.Backward(ls.withoutSmallest()) {
		current := l.current(wanted, covered)
		if 2*current.bytes() < l.files.bytes() || !saver.HasBlob(l.content) {
			continue
		}

		kept = slices.Insert(kept, 0, l)
		maps.Copy(covered, l.files)
		for name := range current {
			delete(missing, name)
		}
	}

	if len(missing) > 0 {
		added := layer{files: missing}
		err := piped(missing.pack, func(r io.Reader) (err error) {
			added.content, err = saver.KeepBlob(ctx, r, missing.bytes(), last)
			return err
		})
		if err != nil {
			return err
		}
		kept = append(kept, added)
	}

	*ls = kept
	return nil
}

func (ls layers) withoutSmallest() layers {
	if len(ls) < maxLayers {
		return ls
	}

	bySize := slices.SortedStableFunc(slices.Values(ls), func(a, b layer) int { return cmp.Compare(a.content.Size, b.content.Size) })
	return slices.DeleteFunc(slices.Clone(ls), func(l layer) bool { return l.content.Size <= bySize[len(ls)/2].content.Size })
}

// current returns the wanted files for which l has the current version and no later layer has an
// entry. It returns nil if l contains a file that a later layer can't override, because it was
// deleted or has changed its type.
func (l layer) current(wanted, covered madeFiles) madeFiles {
	current := madeFiles{}
	for name, f := range l.files {
		now, exists := wanted[name]
		if !exists || now.Mode.Type() != f.Mode.Type() {
			return nil
		}

		if _, isCovered := covered[name]; !isCovered && f.equal(now.scannedFile) {
			current[name] = f
		}
	}
	return current
}

func (files madeFiles) pack(to io.Writer) error {
	w := filetree.NewWriter(to)
	links := filetree.Links{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		f := files[name]
		if err := f.from.packEntry(w, links, f.scannedFile); err != nil {
			return err
		}
	}
	return w.Close()
}
