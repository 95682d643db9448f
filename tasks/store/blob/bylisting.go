package blob

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/listing"
)

// minListedBytes is the size of the smallest blob whose listing is worth a round trip.
const minListedBytes = 16 << 10

// minSampledBytes is the size from which a file's samples are compared before its listing is
// requested.
const minSampledBytes = 8 << 20

// maxListingBytes limits the uncompressed size of a listing.
const maxListingBytes = 256 << 20

// errNoListing means that the sender has no listing, or that the request has failed.
var errNoListing = errors.New("the sender has sent no listing")

// planByListing requests the blob's listing, and plans how to build the blob from the files of
// related stored blobs. It returns nil if they contain too little of it. It sets d.total if that is
// still 0.
func (d *download) planByListing(ctx context.Context, k *Kin) (*assembly, error) {
	if d.total > 0 && d.total < minListedBytes {
		return nil, nil
	}

	relatives := d.s.openRelatives(ctx, k)
	if !d.mayReuse(ctx, relatives, k.Name) {
		relatives.close()
		d.decline(fallback.BlobNoBase, nil)
		return nil, nil
	}

	l, err := d.askListing(ctx)
	if err != nil {
		d.decline(fallback.BlobNotDescribed, err)
		return nil, errNoListing // if the error persists, the full download reports it
	}
	d.total = l.Size

	matching := listing.Match(ctx, l, k.Name, relatives.bases)
	matching.GuessEarlier(relatives.bases, d.guessedBytes())

	chunks := d.askChunksOfChanged(ctx, matching)
	a := &assembly{plan: matching.Plan(chunks), hash: hex.EncodeToString(l.Sum[:]), close: relatives.close}
	a.isStored = slices.ContainsFunc(relatives.members, func(m Member) bool { return m.Hash == a.hash })
	if _, missing := a.plan.Missing(); !isWorthAssembling(l, missing) {
		d.decline(fallback.BlobLittleInCommon, nil)
		relatives.close()
		return nil, nil
	}

	// Cache this blob's index and forget the blobs that it supersedes, so that the next version has
	// to read neither.
	a.done = func() {
		d.s.indexes.of(Member{a.hash, k.Name}, func() *listing.Index { return matching.Index(k.Name, chunks) })

		for i, base := range relatives.bases {
			if m := relatives.members[i]; k.Bases == nil && m.Hash != a.hash && matching.Supersedes(base) {
				d.s.families.remove(k.Family, m.Hash)
				d.s.indexes.forget(m)
			}
		}
	}
	return a, nil
}

// guessedBytes returns how many bytes of files may be split into chunks on the guess that they have
// an earlier version. The limit is low on a fast link, where downloading files is quicker than
// splitting them.
func (d *download) guessedBytes() int64 {
	const onFastLink = 16 << 20

	if d.s.senders.chunksPay(d.host(), d.total) {
		return d.total
	}
	return onFastLink
}

// mayReuse reports whether the bases might contain part of the blob, so that its listing is worth
// requesting. name is empty for a tree.
func (d *download) mayReuse(ctx context.Context, r *relativeFiles, name string) bool {
	if name == "" || d.total == 0 {
		return len(r.bases) > 0
	}

	var files []*io.SectionReader
	for _, b := range r.bases {
		for _, f := range b.Index.Resembling(name, d.total) {
			files = append(files, io.NewSectionReader(b.Data, f.At, f.Size))
		}
	}

	// For a listing, both hosts read the whole file before the first byte leaves. That matters only
	// if the file is large and the link is fast.
	isListingCheap := d.total < minSampledBytes || d.s.senders.isSlow(d.host())
	if isListingCheap || len(files) == 0 || len(files) > maxSearches {
		return len(files) > 0
	}

	o, err := d.askOutline(ctx, d.host(), func(io.Reader, int64) error { return ErrCorrupt })
	if err != nil {
		return true // the request for the listing decides
	}
	return slices.ContainsFunc(files, func(f *io.SectionReader) bool { return o.Find(f) != 0 })
}

// isWorthAssembling reports whether assembling the blob saves enough, given how many bytes would
// still be missing. A tree's entry headers count as saved, because they came with the listing.
func isWorthAssembling(l *listing.Listing, missing int64) bool {
	return l.Size-missing >= l.Size/minSavedShare
}

func (d *download) askListing(ctx context.Context) (l *listing.Listing, err error) {
	err = d.exchange(ctx, d.from, listingPath, nil, maxListingBytes, func(body io.Reader) (err error) {
		l, err = listing.Read(body)
		return err
	})
	if err == nil && d.total > 0 && l.Size != d.total {
		return nil, ErrCorrupt
	}
	return l, err
}

// askChunksOfChanged requests the chunk lists of the changed files, and returns them by offset for
// Matching.Plan. After an error, the remaining files get no list and are downloaded whole.
func (d *download) askChunksOfChanged(ctx context.Context, m *listing.Matching) map[int64][]chunk.Chunk {
	changed := m.Changed()
	if len(changed) == 0 {
		return nil
	}

	// Split the earlier versions into chunks while the sender does the same with the new ones.
	var cutting sync.WaitGroup
	defer cutting.Wait()
	cutting.Go(func() { m.CutEarlier(ctx) })

	lists := map[int64][]chunk.Chunk{}
	d.exchange(ctx, d.from, fileChunksPath, chunk.EncodeRanges(changed), 0, func(body io.Reader) error {
		r := bufio.NewReader(body)
		for _, file := range changed {
			list, err := chunk.ReadList(r, file.Size)
			if err != nil {
				return err
			}
			lists[file.At] = list
		}
		return nil
	})
	return lists
}

// Complete adds another node's blob to the cache, provided that related blobs in this store already
// contain at least half of it. A caller that only forwards the blob can then read it locally. After
// an error, the caller must transfer the whole blob.
func (s *Store) Complete(ctx context.Context, client *http.Client, from, hash string, k Kin) error {
	if !tasks.IsHash(hash) {
		return notFound(hash)
	}
	if s.Has(hash) {
		return nil
	}

	d, err := s.beginDownload(client, from, hash, 0)
	if err != nil {
		return err
	}
	defer d.discard()
	defer func() { d.noteWhole(d.total) }()

	a, _ := d.planByListing(ctx, &k)
	if a == nil {
		return notFound(hash)
	}
	if _, missing := a.plan.Missing(); missing > d.total/2 {
		d.decline(fallback.BlobLittleInCommon, nil)
		a.close()
		return notFound(hash)
	}

	if complete, _ := d.assemble(ctx, a, hash, nil); !complete {
		return notFound(hash)
	}
	if _, err := d.commit(hash, &entry{verified: true, cached: true, holds: 1}); err != nil {
		return err
	}
	s.budget.ReleaseAfter(FreshTime, func() { s.Release(hash) })
	return nil
}
