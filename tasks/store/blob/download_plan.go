package blob

import (
	"bufio"
	"cmp"
	"context"
	"encoding/hex"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/listing"
)

const (
	// minListedBytes is the size of the smallest blob for which bases are worth a round trip.
	minListedBytes = 16 << 10

	// minSampledBytes is the size from which a file's samples are compared even with a namesake,
	// because both hosts read all of it before the first byte leaves.
	minSampledBytes = 8 << 20

	// The samples of a file are compared with one candidate for each bytesPerSearch.
	bytesPerSearch = 2 << 20
	minSearches    = 2
	maxSearches    = 8
	// Checking whether a candidate is a copy usually takes one small read, so many more are tried.
	maxCopyChecks = 256

	// A download uses bases only if they supply at least 1/minSavedShare of the blob.
	minSavedShare = 32
)

// mayUseBases reports whether the blob has relatives, and the link is one on which to use them.
func (d *download) mayUseBases() bool {
	size := d.total - d.size
	if d.total == UnknownSize {
		size = measuredBytes
	}

	isSmall := d.total != UnknownSize && d.total < minListedBytes
	isForAnyLink := d.Kin.OnAnyLink && d.Kin.Name != manifestFile

	switch {
	case isSmall, d.isMember, d.IsValue, IsUnhashed(d.Name):
	case !isForAnyLink && !d.s.senders.chunksPay(d.host, size):
		d.decline(fallback.BlobFastLink, nil)
	case len(d.s.relatives(&d.Kin, d.host)) == 0:
		d.decline(fallback.BlobNoBase, nil)
	default:
		return true
	}
	return false
}

// plan returns how to build the blob from the files of its relatives, or nil if it should be
// downloaded whole. Errors are left to that download.
func (d *download) plan(ctx context.Context) *assembly {
	if d.total == UnknownSize || d.total == d.size || !d.mayUseBases() {
		return d.assembly
	}

	relatives := d.s.openRelatives(ctx, &d.Kin, d.host)
	l, earlier := d.describe(ctx, relatives.bases)
	if l == nil {
		relatives.close()
		return nil
	}

	if !l.IsTree() {
		l.Files[0].Name = d.Kin.Name
	}
	matching := listing.Match(ctx, l.Files, relatives.bases)
	if earlier != nil && !l.IsTree() {
		matching.SetEarlier(*earlier)
	}
	d.compareChunks(ctx, matching, relatives.bases)

	a := &assembly{close: relatives.close}
	a.plan, a.index = matching.Plan(l)
	if d.IsStaged && !l.IsTree() {
		sum := matching.SameAs()
		if hash := hex.EncodeToString(sum[:]); relatives.has[indexKey{hash: hash}] {
			a.sameAs = hash
		}
	}

	_, missing := a.plan.Missing()
	isTooDifferent := d.OnlyIfSimilar && missing > d.total/2
	if isTooDifferent || !a.isWorthwhile(d.total) {
		d.decline(fallback.BlobLittleInCommon, nil)
		relatives.close()
		return nil
	}
	return a
}

// describe returns the blob's listing, or nil if the bases are unlikely to help. It returns earlier
// if it has found the earlier version of a single file by its samples.
func (d *download) describe(ctx context.Context, bases []*listing.Base) (_ *listing.Listing, earlier *listing.Found) {
	name := d.Kin.Name
	candidates, isNamesake := listing.Candidates(bases, name, d.total)
	mayBeTree := name == "" && (d.Kin.OnAnyLink || slices.ContainsFunc(bases, (*listing.Base).IsTree))
	if len(bases) == 0 || len(candidates) == 0 && !mayBeTree {
		d.decline(fallback.BlobNoBase, nil)
		return nil, nil
	}

	isTree := name == "" && d.Kin.OnAnyLink
	isGuessCheap := isNamesake && (d.total < minSampledBytes || d.s.senders.isSlow(d.host))
	mayBeCopy := d.IsStaged && len(candidates) > 1 // without a hash, only samples reveal a copy of another file
	needsSamples := !isTree && (!isGuessCheap || mayBeCopy) && d.total >= chunk.MinBytes
	if needsSamples && d.outline == nil {
		if err := d.askOutline(ctx); err != nil {
			d.decline(fallback.BlobNotDescribed, err)
			return nil, nil
		}
	}

	if d.outline != nil && !isTree {
		if isTree = mayBeTree && d.outline.IsTree; !isTree {
			if earlier = mostSimilar(d.outline, candidates); earlier == nil && !isGuessCheap {
				d.decline(fallback.BlobLittleInCommon, nil)
				return nil, nil
			}
		}
	}
	switch {
	case isTree:
	case d.IsStaged:
		return listing.OfFile(d.total, listing.Sum{}), earlier
	default:
		return listing.OfFile(d.total, sumOfHash(d.Name)), earlier
	}

	var l *listing.Listing
	err := d.exchange(ctx, d.from, listingPath, nil, filetree.MaxManifestBytes, func(body io.Reader) (err error) {
		l, err = listing.Read(body, d.total)
		return err
	})
	if err != nil {
		d.decline(fallback.BlobNotDescribed, err)
		return nil, nil
	}
	return l, earlier
}

// mostSimilar returns the candidate that contains most samples of o, or nil if none has any.
func mostSimilar(o *chunk.Outline, candidates []listing.Found) (best *listing.Found) {
	for i := range min(maxCopyChecks, len(candidates)) {
		if o.LooksLike(candidates[i].Data()) {
			return &candidates[i]
		}
	}

	most := 0
	searches := min(max(o.Size/bytesPerSearch, minSearches), maxSearches)

	for i := range min(int(searches), len(candidates)) {
		if n := o.Find(candidates[i].Data()).Count(); n > most {
			best, most = &candidates[i], n
		}
		if most > chunk.Samples/2 {
			break
		}
	}
	return best
}

// askOutline requests the blob's size and samples. For a blob below chunk.MinBytes, the sender
// returns the data instead, which askOutline writes to the file.
func (d *download) askOutline(ctx context.Context) error {
	began := time.Now()
	return d.exchange(ctx, d.from, outlinePath, nil, 2*chunk.MinBytes, func(body io.Reader) error {
		d.s.senders.noteRoundTrip(d.host, time.Since(began))

		r := bufio.NewReader(body)
		size, err := chunk.ReadSize(r)
		switch {
		case err != nil:
			return err
		case d.total != UnknownSize && size != d.total:
			return ErrCorrupt
		case size >= chunk.MinBytes:
			d.outline, err = chunk.ReadOutline(r, size)
		default:
			err = cmp.Or(d.restart(), d.copy(ctx, r, size))
			d.sums = d.sums.empty() // resume reads the file again
		}

		if err == nil {
			d.total = size
		}
		return err
	})
}

// compareChunks prepares m to reuse the unchanged chunks of changed files. The bases are split into
// chunks while the sender does the same with the new files.
func (d *download) compareChunks(ctx context.Context, m *listing.Matching, bases []*listing.Base) {
	// On a fast link, downloading a file is quicker than splitting it on a guess.
	guessedBytes := int64(16 << 20)
	if d.s.senders.chunksPay(d.host, d.total) {
		guessedBytes = d.total
	}
	m.GuessEarlier(bases, guessedBytes)

	changed := m.Changed()
	if len(changed) == 0 {
		return
	}

	var cutting sync.WaitGroup
	defer cutting.Wait()
	cutting.Go(func() { m.CutEarlier(ctx) })

	if err := d.exchange(ctx, d.from, fileChunksPath, chunk.EncodeRanges(changed), 0, m.ReadChunks); err != nil {
		d.decline(fallback.BlobNotDescribed, err)
	}
}
