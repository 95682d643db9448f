package hints

import (
	"regexp"
	"strings"
)

// usualSeparators are the characters that separate the columns of most tables.
const usualSeparators = ",;|\t"

// ColsepFlag returns the flag that splits rows at a character.
func ColsepFlag(separator string) string {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(separator), "\t", `\t`)
	return "-colsep '" + strings.ReplaceAll(pattern, "'", `'\''`) + "'"
}

// FindUnsplit looks for a cell that should have been split into columns. It returns the first cell,
// and the common separator, for which wanted accepts the parts. If there is none, both are "".
func FindUnsplit(cells []string, wanted func(parts []string) bool) (cell, separator string) {
	for _, cell := range cells {
		for separator := range strings.SplitSeq(usualSeparators, "") {
			if parts := strings.Split(cell, separator); len(parts) > 1 && wanted(parts) {
				return cell, separator
			}
		}
	}
	return "", ""
}
