package rootfs

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// Without FUSE, each part of a snapshot is a layer. So a change in one installation leaves the others as they are.

// partKey returns the cache key of one part of a snapshot. Hashing the top catalog covers all the
// part's files, because it contains the hashes of the other catalogs.
func (c *Cache) partKey(p *catalog.Part) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "part 1 %d:%d\n%s", c.uid, c.gid, p.Top)))
}

// holdParts acquires a cache entry for each part of img's snapshot, unpacking it if necessary, and
// adds the entries to img as layers.
func (c *Cache) holdParts(ctx context.Context, a *tasks.Attempt, img *Image) error {
	entries := c.dirs.Entries()

	missing := catalog.Listing{Parts: slices.DeleteFunc(slices.Clone(img.Listing.Parts), func(p catalog.Part) bool {
		return slices.ContainsFunc(entries, func(e budget.Entry) bool { return strings.HasPrefix(e.Key, c.partKey(&p)) })
	})}
	packed, unpacked := missing.Sizes()
	cost := fmt.Sprintf("%sup to %s, which take %s unpacked", tasks.WholeSnapshotStep, humanize.Bytes(uint64(packed)), humanize.Bytes(uint64(unpacked)))

	for _, p := range slices.Backward(img.Listing.Parts) { // the first part is the top layer
		u := &partUnpacking{cache: c, attempt: a, part: &p, label: img.Label + ", " + tasks.OneLine(p.Path, 200), step: cost}

		hold, err := c.dirs.Acquire(ctx, &dircache.Request{
			Key:     c.partKey(&p),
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

	markAsTop(img.holds[0]) // the part with individual files, which differs most often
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
