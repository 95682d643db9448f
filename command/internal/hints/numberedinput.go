package hints

import (
	"strings"

	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// WarnOfNumberedInput prints a warning if a command has {1}, although each task has a single input. GNU parallel would replace it.
func WarnOfNumberedInput(parser *replacement.Parser, command []string, note func(string)) {
	if parser.Width > 0 {
		return
	}

	for _, word := range command {
		isFormat := strings.Contains(word, "{0") // as in Python
		if parser.LargestUnknownNumber(word) == 1 && !isFormat {
			note("{1} is left unchanged, because there is only one list of inputs; hint: use {} for the input")
			return
		}
	}
}
