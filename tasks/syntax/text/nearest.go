package text

import "github.com/hbollon/go-edlib"

// longest bounds the words that are compared. People do not type longer ones.
const longest = 64

// Nearest returns the candidate that word is most likely a misspelling of, or "" if
// none is close.
func Nearest(word string, candidates []string) string {
	best := ""
	least := max(1, len(word)/3) + 1

	for _, c := range candidates {
		if len(word) > longest || len(c) > longest {
			continue
		}

		d := edlib.OSADamerauLevenshteinDistance(word, c)
		if d < least && d < len(c) {
			best = c
			least = d
		}
	}
	return best
}
