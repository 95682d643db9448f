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
	"github.com/scagent/scagent/tasks/store/chunk"
	"github.com/scagent/scagent/tasks/store/listing"
)

// minListedBytes is the size of the smallest blob whose listing is worth a round trip.
const minListedBytes = 16 << 10

// maxListingBytes bounds the plain bytes of a listing.
const maxListingBytes = 256 << 20

// errNoListing means that the sender is of release 7 or older, or that the request has failed.
var errNoListing = errors.New("the sender has sent no listing")

// planByListing returns the assembly of the blob from the files of its relatives, or nil if they have too few. It sets d.total
// if that is still 0.
func (d *download) planByListing(ctx context.Context, k *Kin) (*assembly, error) {
	if d.total > 0 && d.total < minListedBytes {
		return nil, nil
	}

	relatives := d.s.openRelatives(ctx, k)
	if !relatives.mayHave(k.Name, d.total) {
		d.decline(fallback.BlobNoBase, nil)
		return nil, nil
	}

	l, err := d.askListing(ctx)
	if err != nil {
		d.decline(fallback.BlobNotDescribed, err)
		return nil, errNoListing // the whole download reports a lasting error
	}
	d.total = l.Size

	matching := listing.Match(ctx, l, k.Name, relatives.bases)
	matching.GuessEarlier(relatives.bases, d.guessedBytes())

	a := &assembly{plan: matching.Plan(d.askChunksOfChanged(ctx, matching)), hash: hex.EncodeToString(l.Sum[:]), close: relatives.close}
	if _, missing := a.plan.Missing(); !isWorthAssembling(l, missing) {
		d.decline(fallback.BlobLittleInCommon, nil)
		relatives.close()
		return nil, nil
	}

	// The next version needs neither a reading of this one, nor the earlier ones.
	a.done = func() {
		d.s.indexes.of(Member{a.hash, k.Name}, func() *listing.Index { return l.Index(k.Name) })

		for i, base := range relatives.bases {
			if m := relatives.members[i]; k.Bases == nil && m.Hash != a.hash && matching.Supersedes(base) {
				d.s.families.remove(k.Family, m.Hash)
				d.s.indexes.forget(m)
			}
		}
	}
	return a, nil
}

// guessedBytes returns the size of the files that may be cut on a guess. A fast link carries them sooner than they are cut.
func (d *download) guessedBytes() int64 {
	const onFastLink = 16 << 20

	if d.s.senders.chunksPay(d.host(), d.total) {
		return d.total
	}
	return onFastLink
}

// mayHave reports whether a listing could find something. name is empty for a tree, and size is 0 if it is unknown.
func (r *relativeFiles) mayHave(name string, size int64) bool {
	if name == "" || size == 0 {
		return len(r.bases) > 0
	}
	return slices.ContainsFunc(r.bases, func(b *listing.Base) bool { return b.Index.MayResemble(name, size) })
}

// isWorthAssembling counts the heads too, which have arrived with the listing.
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

// askChunksOfChanged returns the argument of Matching.Plan. After an error, the remaining files travel whole.
func (d *download) askChunksOfChanged(ctx context.Context, m *listing.Matching) map[int64][]chunk.Chunk {
	changed := m.Changed()
	if len(changed) == 0 {
		return nil
	}

	// This node cuts the earlier versions while the sender cuts the new ones.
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

// Complete brings a blob of another node into the cache, if its relatives here have at least half of it. A caller that only
// passes the blob on can then read it here. Errors mean that the blob must travel whole.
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
