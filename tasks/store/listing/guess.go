package listing

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// A file that was both renamed and slightly edited, such as a rotated log, can be recognized only
// by its size.

const (
	// minGuessedBytes is the size of the smallest file whose earlier version is guessed. From this
	// size on, a wrong guess costs little compared with the transfer.
	minGuessedBytes = 256 << 10
	// A file is guessed to be an earlier version only if the sizes differ by at most
	// 1/maxSizeShare.
	maxSizeShare = 16
)

// isNear reports whether a file of size bytes is large enough for guessing, and close enough to the
// size earlier to be a later version of that file.
func isNear(earlier, size int64) bool {
	return size >= minGuessedBytes && distance(earlier, size) <= size/maxSizeShare
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// GuessEarlier guesses an earlier version for each large file for which Match found nothing: the
// file in bases that is closest in size. Both hosts must then split these files into chunks, so
// their total size is limited to allowedBytes.
func (m *Matching) GuessEarlier(bases []*Base, allowedBytes int64) {
	candidates := largeFilesBySize(bases)

	for i := range m.files {
		w := &m.files[i]
		if w.equal.exists() || w.earlier.exists() || w.Size > allowedBytes {
			continue
		}

		if nearest := nearestInSize(candidates, w.Size); nearest.exists() && isNear(nearest.Size, w.Size) {
			w.earlier = nearest
			allowedBytes -= w.Size
		}
	}
}

func largeFilesBySize(bases []*Base) (files []Found) {
	for f := range filesOf(bases) {
		if f.Size >= minGuessedBytes/2 {
			files = append(files, f)
		}
	}

	slices.SortStableFunc(files, func(a, b Found) int { return cmp.Compare(a.Size, b.Size) })
	return files
}

func nearestInSize(sorted []Found, size int64) (nearest Found) {
	at, _ := slices.BinarySearchFunc(sorted, size, func(f Found, size int64) int { return cmp.Compare(f.Size, size) })

	for _, f := range sorted[max(at-1, 0):min(at+1, len(sorted))] {
		if !nearest.exists() || distance(f.Size, size) < distance(nearest.Size, size) {
			nearest = f
		}
	}
	return nearest
}

// Candidates returns the files in bases that may be earlier versions of a single file, the most
// likely first: those with its path, with its base name, and then with a similar size. name may be
// empty. isNamesake reports that the first has at least the same base name.
func Candidates(bases []*Base, name string, size int64) (files []Found, isNamesake bool) {
	wanted := namesOf(name)
	rank := func(f Found) int64 {
		switch has := f.name(); {
		case name != "" && has.path == wanted.path:
			return -2
		case name != "" && has.base == wanted.base:
			return -1
		}
		return max(distance(f.Size, size), size/64) // among nearly equal sizes, the order of the bases decides
	}

	for f := range filesOf(bases) {
		if rank(f) < 0 || f.Size == size || size >= chunk.MinBytes && f.Size/2 <= size && size/2 <= f.Size {
			files = append(files, f)
		}
	}

	slices.SortStableFunc(files, func(a, b Found) int { return cmp.Compare(rank(a), rank(b)) })
	return files, len(files) > 0 && rank(files[0]) < 0
}

// SetEarlier chooses the earlier version of the only file that was matched.
func (m *Matching) SetEarlier(f Found) { m.files[0].earlier = f }
