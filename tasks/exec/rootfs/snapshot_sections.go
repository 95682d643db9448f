package rootfs

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Without FUSE, each section of a snapshot is a layer. So a change in one installation leaves the others as they are.

// sectionKey returns the cache key of one section of a snapshot. Hashing the top catalog covers all the
// section's files, because it contains the hashes of the other catalogs.
func (c *Cache) sectionKey(p *catalog.Section) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "part 1 %d:%d\n%s", c.uid, c.gid, p.Top)))
}

// holdSections acquires a cache entry for each section of img's snapshot, unpacking it if necessary, and
// adds the entries to img as layers.
func (c *Cache) holdSections(ctx context.Context, a *execution.Attempt, img *Image) error {
	entries := c.dirs.Entries()

	missing := catalog.Listing{Sections: slices.DeleteFunc(slices.Clone(img.Listing.Sections), func(p catalog.Section) bool {
		return slices.ContainsFunc(entries, func(e budget.Entry) bool { return strings.HasPrefix(e.Key, c.sectionKey(&p)) })
	})}
	packed, unpacked := missing.Sizes()
	cost := fmt.Sprintf("%sup to %s, which take %s unpacked", phrase.WholeSnapshotStep, humanize.Bytes(uint64(packed)), humanize.Bytes(uint64(unpacked)))

	for _, p := range slices.Backward(img.Listing.Sections) { // the first section is the top layer
		u := &sectionUnpacking{cache: c, attempt: a, section: &p, label: img.Label + ", " + phrase.OneLine(p.Path, 200), step: cost}

		hold, err := c.dirs.Acquire(ctx, &dircache.Request{
			Key:     c.sectionKey(&p),
			Label:   u.label,
			Build:   u.run,
			Retries: func(err error, _ bool) bool { return isFetchError(err) },
			Report:  a.Preparing,
		})
		if err != nil {
			img.Suspect()
			img.Release()
			return explainRoom(err, img.Listing)
		}
		img.holds = append(img.holds, hold)
	}

	markAsTop(img.holds[0]) // the section with individual files, which differs most often
	return nil
}

// explainRoom replaces a "disk full" error with one that suggests remedies. The message must fit on
// one line.
func explainRoom(err error, l *catalog.Listing) error {
	if !dircache.IsFull(err) {
		return err
	}

	_, unpacked := l.Sizes()
	largest := l.Largest[:min(len(l.Largest), 1)]
	return fmt.Errorf("without FUSE, all %s must fit on the worker's disk; hint: %s", humanize.Bytes(uint64(unpacked)), catalog.Remedy(largest))
}
