package text

import (
	"strings"

	"github.com/hbollon/go-edlib"
)

const (
	// longest is the maximum length of the words that are compared. People do not type longer ones.
	longest = 64

	// In a short word, one changed letter usually makes a different word, as with host and post.
	shortWord = 4
	// A word must be this long before two mistakes still leave it recognizable.
	longWord = 8
)

// Nearest returns the candidate that word is most likely a typo of, or "" if there is none.
// It errs on the side of "", because a wrong suggestion is worse than no suggestion.
func Nearest(word string, candidates []string) string {
	best := ""
	least := longest

	for _, c := range candidates {
		if word == "" || c == "" || len(word) > longest || len(c) > longest {
			continue
		}

		d := edlib.OSADamerauLevenshteinDistance(word, c)
		if d < least && isTypo(word, c, d) {
			best = c
			least = d
		}
	}
	return best
}

// isTypo reports whether someone who typed word probably meant candidate. distance is the number of edits between them.
func isTypo(word, candidate string, distance int) bool {
	sameStart := word[0] == candidate[0]
	sameLength := len(word) == len(candidate)

	switch {
	case distance == 0 || strings.EqualFold(word, candidate):
		return true
	case len(candidate) <= 2:
		return false
	case distance > 1:
		return distance == 2 && sameStart && len(word) >= longWord
	case sameLength && edlib.LevenshteinDistance(word, candidate) == 2: // two letters are swapped
		return true
	case len(word) <= shortWord:
		return sameStart && !sameLength
	}
	return sameStart || !sameLength
}
