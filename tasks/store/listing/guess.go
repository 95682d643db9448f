package listing

import (
	"cmp"
	"slices"
)

// A file that has a new name and a small edit, such as a rotated log, is recognized only by its size.

const (
	// minGuessedBytes is the size of the smallest file for which a wrong guess costs little beside its transfer.
	minGuessedBytes = 256 << 10
	// maxSizeShare bounds the difference of the sizes: a 16th.
	maxSizeShare = 16
)

// isNear reports whether a file of the size earlier may be an earlier version of a large file.
func isNear(earlier, size int64) bool {
	return size >= minGuessedBytes && distance(earlier, size) <= size/maxSizeShare
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// GuessEarlier gives each large file for which Match has found nothing the file with the nearest size as its earlier version.
// Both hosts must cut these files, so they have at most allowedBytes together.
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
