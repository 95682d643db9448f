package frozen

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"

	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/listing"
)

// These sizes balance two costs: fetching a catalog takes a round trip, and each entry in it takes
// about 50 bytes.
const (
	usualCatalogEntries = 1000
	minCatalogEntries   = 20
)

// described is a catalog entry with its weight, which is the number of entries that it adds to its
// catalog.
type described struct {
	catalog.Entry
	weight int
}

// describe stores the catalogs of the section, and returns the entries of its root directory.
func (u *update) describe() ([]catalog.Entry, error) {
	root, err := u.describeDir(&reader{packs: u.packs}, "", u.section.Root)
	return root.Children, err
}

func (u *update) describeDir(r *reader, at string, dir *survey.Entry) (described, error) {
	var children []*described
	for _, e := range dir.Children {
		child, isTaken := u.describeFile(at+"/"+e.Name, e)
		if e.Mode.IsDir() {
			var err error
			if child, err = u.describeDir(r, at+"/"+e.Name, e); err != nil {
				return child, err
			}
		}
		if isTaken {
			children = append(children, &child)
		}
	}

	// The listing is uploaded with every new snapshot, so large directories in it always get their
	// own catalogs.
	limit := usualCatalogEntries
	if isInListing := len(at) < len(u.section.Path); isInListing {
		limit = 0
	}
	if err := u.nestLargest(r, children, limit); err != nil {
		return described{}, err
	}

	d := described{Entry: catalog.Entry{Name: dir.Name, Mode: dir.Mode, Modified: dir.Modified}, weight: 1}
	if dir.Name == survey.PythonCache {
		d.Modified = 0
	}
	for _, child := range children {
		d.Children = append(d.Children, child.Entry)
		d.weight += child.weight
	}
	return d, nil
}

// describeFile returns the catalog entry for e. The bool is false for a regular file that could not
// be read.
func (u *update) describeFile(at string, e *survey.Entry) (described, bool) {
	d := described{Entry: catalog.Entry{Name: e.Name, Mode: e.Mode, Modified: e.Modified, Target: e.Target}, weight: 1}
	if !e.Mode.IsRegular() {
		return d, true
	}

	f, wasRead := u.files[at]
	d.Content = u.contentOf(f.Sum, f.Size)
	return d, wasRead
}

func (u *update) contentOf(sum listing.Sum, size int64) catalog.Content {
	if size == 0 {
		return catalog.Content{}
	}

	p := u.index.Contents[sum]
	return catalog.Content{Sum: sum, Size: size, Pack: p.Pack, At: p.At, Stored: p.Stored}
}

// nestLargest moves the largest directories among children into separate catalogs, until at most
// limit entries remain in this one. Directories with fewer than minCatalogEntries entries stay
// inline.
func (u *update) nestLargest(r *reader, children []*described, limit int) error {
	weight := 0
	for _, child := range children {
		weight += child.weight
	}

	byWeight := func(a, b *described) int { return cmp.Compare(b.weight, a.weight) }
	for _, child := range slices.SortedStableFunc(slices.Values(children), byWeight) {
		if weight <= limit || child.weight < minCatalogEntries {
			break
		}

		encoded := catalog.Encode(child.Children)
		sum, err := r.storeBytes(encoded, true)
		if err != nil {
			return err
		}

		weight -= child.weight - 1
		child.weight = 1
		child.Children = nil
		child.Content = u.contentOf(sum, int64(len(encoded)))
	}
	return nil
}

// digest returns a hash of the section's names, modes, link targets and contents. It ignores times and
// Python's bytecode caches, because they change even when no software does.
func (u *update) digest() string {
	h := sha256.New()
	buffered := bufio.NewWriter(h)

	u.section.Root.Walk("", func(dir string, e *survey.Entry) {
		if e.Name == survey.PythonCache || path.Base(dir) == survey.PythonCache {
			return
		}

		at := dir + "/" + e.Name
		sum := u.files[at].Sum
		fmt.Fprintf(buffered, "%s\x00%o\x00%s\x00%s", at, uint32(e.Mode), e.Target, sum[:])
	})

	buffered.Flush()
	return fmt.Sprintf("%x", h.Sum(nil))
}
