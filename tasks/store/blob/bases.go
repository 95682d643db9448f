package blob

import (
	"cmp"
	"context"
	"io"
	"os"
	"slices"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

const (
	// maxBases is how many blobs can supply chunks to one download.
	maxBases = 4
	// maxBaseFactor limits the total size of a download's bases to this multiple of the new blob's
	// size, because splitting them into chunks takes time.
	maxBaseFactor = 4
	// The search for bases must be cheap compared with the download. So for each bytesPerGlance of
	// the new blob, it checks both ends of one candidate, and for each bytesPerSearch, it searches
	// one candidate for all of the outline's samples.
	bytesPerGlance = 16 << 10
	bytesPerSearch = 2 << 20
	minSearches    = 2
	maxSearches    = 8
)

// UseChunks lets downloads over slow links reuse chunks of blobs that came from the same host, and
// makes the store remember families (see Kin). It must be called before the store is used.
//
// The store then measures its downloads, and remembers the slow hosts and their blobs (senders.go).
// If chunks can save time, Fetch requests the blob's outline and picks bases among that host's
// blobs. It copies the chunks that the bases contain, and gets the rest in one request
// (assemble.go). Peers supply the rest if it is at least 128 KiB, and the sender otherwise. The
// whole blob is downloaded if the bases contain less than 1/32 of it, or if that is faster, as it
// is above about 150 MB/s. For a download without WithKin, the guarantees are:
//
//   - An assembled blob is compared with its hash. If it differs, or if the sender is too old to
//     support chunks, the whole blob is downloaded.
//   - A blob serves as a base only for hosts that have supplied its hash, so a sender learns
//     nothing about other hosts' blobs.
//   - A first transfer, and any transfer over a fast link, makes no extra requests and computes no
//     chunks.
func (s *Store) UseChunks() {
	s.senders = loadSenders(s.dir + sendersFile)
	s.families = loadFamilies(s.dir + familiesFile)
	s.versions = loadVersions(s.dir + versionsFile)
}

// base is an open blob that may share chunks with a blob that is being downloaded. It is not held,
// and may be damaged.
type base struct {
	*io.SectionReader
	file *os.File
}

func closeBases(bases []base) {
	for _, b := range bases {
		b.file.Close()
	}
}

// candidates returns the stored blobs that may serve as bases for a download of size bytes from
// host, the closest in size first.
func (s *Store) candidates(host string, size int64) []sentBlob {
	blobs := s.kept.list()
	if s.kept == nil {
		blobs = s.senders.blobsOf(host)
	}

	s.mu.Lock()
	blobs = slices.DeleteFunc(blobs, func(b sentBlob) bool {
		isHere := s.kept != nil || s.blobs[b.Hash] != nil || s.copyingLocked(b.Hash) != nil
		return !isHere || b.Size/maxBaseFactor > size
	})
	s.mu.Unlock()

	// Among blobs of almost the same size, the latest one is likely to be the previous version.
	distance := func(b sentBlob) int64 { return max(b.Size-size, size-b.Size, size/64) }
	slices.SortStableFunc(blobs, func(a, b sentBlob) int { return cmp.Compare(distance(a), distance(b)) })
	return blobs[:min(int64(len(blobs)), size/bytesPerGlance)]
}

// copyingLocked checks whether the cache is still copying a blob whose file was moved to a task. If
// so, it returns a channel that is closed when the copy ends. Otherwise it returns nil.
func (s *Store) copyingLocked(hash string) <-chan struct{} {
	if t := s.fetching[hash]; t != nil && t.isCopy {
		return t.done
	}
	return nil
}

// pathOfBase returns the path of a candidate base's file, or "" if there is none. If wait is true
// and the blob is still being copied into the cache, it waits for that first.
func (s *Store) pathOfBase(ctx context.Context, hash string, wait bool) string {
	s.mu.Lock()
	copied := s.copyingLocked(hash)
	s.mu.Unlock()

	if copied != nil && wait {
		select {
		case <-copied:
		case <-ctx.Done():
		}
	}

	if e := s.lookup(hash); e != nil {
		return e.path
	}
	if s.kept != nil {
		return s.kept.path(hash)
	}
	return ""
}

// openBase opens a candidate base, and reports whether it could. wait is passed to pathOfBase.
func (s *Store) openBase(ctx context.Context, b sentBlob, wait bool) (base, bool) {
	f, err := os.Open(s.pathOfBase(ctx, b.Hash, wait))
	if err != nil {
		return base{}, false
	}
	return base{io.NewSectionReader(f, 0, b.Size), f}, true
}

// shortlist opens the candidates that are worth searching for chunks. It prefers candidates that
// begin or end like the new blob.
func (s *Store) shortlist(ctx context.Context, o *chunk.Outline, candidates []sentBlob) []base {
	limit := int(min(max(o.Size/bytesPerSearch, minSearches), maxSearches))

	var likely, others []base
	for i, c := range candidates {
		b, ok := s.openBase(ctx, c, i < limit)
		switch {
		case !ok:
		case o.SharesAnEnd(b.SectionReader):
			likely = append(likely, b)
		case len(others) < limit:
			others = append(others, b)
		default:
			b.file.Close()
		}

		if len(likely) == limit {
			break
		}
	}

	all := append(likely, others...)
	limit = min(limit, len(all))
	closeBases(all[limit:])
	return all[:limit]
}

// chooseBases opens the candidates that resemble the new blob. The caller closes them.
func (s *Store) chooseBases(ctx context.Context, o *chunk.Outline, candidates []sentBlob) (chosen []base) {
	type match struct {
		base
		found chunk.Found
	}

	var matches []match
	for _, b := range s.shortlist(ctx, o, candidates) {
		matches = append(matches, match{b, o.Find(b.SectionReader)})
	}
	slices.SortStableFunc(matches, func(a, b match) int { return b.found.Count() - a.found.Count() })

	var covered chunk.Found
	var total int64
	for _, m := range matches {
		// A rename can shift all files of a tree away from the sampled positions, so a tree without
		// matches may still be useful.
		isLastResort := len(chosen) == 0 && o.IsTree && chunk.IsTree(m.SectionReader)
		isUseful := m.found&^covered != 0 || isLastResort
		fits := len(chosen) < maxBases && (total+m.Size())/maxBaseFactor <= o.Size
		if !isUseful || !fits {
			m.file.Close()
			continue
		}

		chosen = append(chosen, m.base)
		covered |= m.found
		total += m.Size()
	}
	return chosen
}
