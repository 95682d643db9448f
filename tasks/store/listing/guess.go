package listing

import (
	"cmp"
	"slices"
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

func largeFilesBySize(bases []*Base) (files []found) {
	for _, b := range bases {
		for i := range b.Index.files {
			if f := &b.Index.files[i]; f.Size >= minGuessedBytes/2 {
				files = append(files, found{b, f})
			}
		}
	}

	slices.SortStableFunc(files, func(a, b found) int { return cmp.Compare(a.Size, b.Size) })
	return files
}

func nearestInSize(sorted []found, size int64) (nearest found) {
	at, _ := slices.BinarySearchFunc(sorted, size, func(f found, size int64) int { return cmp.Compare(f.Size, size) })

	for _, f := range sorted[max(at-1, 0):min(at+1, len(sorted))] {
		if !nearest.exists() || distance(f.Size, size) < distance(nearest.Size, size) {
			nearest = f
		}
	}
	return nearest
}
