package render

import (
	"slices"
	"strings"
	"unicode"
)

// stateColors has the ANSI colors of the states of tasks, jobs and members. Others, such as "queued", stay plain.
var stateColors = map[string]string{
	"done": "32", "alive": "32",
	"running":   "36",
	"cancelled": "33", "suspect": "33", "left": "33",
	"failed": "31", "lost": "31",
}

// ColorStates colors the states in rendered tables and fields: the first word in each cell of a column
// STATE or STATUS, and in the value of a field State. It works on the finished text, because escapes
// would otherwise count toward the width of a column.
func ColorStates(text string) string {
	var b strings.Builder
	column := -1 // where the state column of the current table starts

	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		isHeader := line == strings.ToUpper(line)

		switch {
		case len(words) == 0:
			column = -1
		case len(words) > 1 && words[0] == "State:":
			line = colorWord(line, strings.Index(line, words[1]))
		case isHeader && (slices.Contains(words, "STATE") || slices.Contains(words, "STATUS")):
			column = strings.Index(line, "STAT")
		case column >= 0:
			line = colorWord(line, column)
		}
		b.WriteString(line)
	}
	return b.String()
}

// colorWord colors the word that begins at a column, if it is a state.
func colorWord(line string, column int) string {
	runes := []rune(line)
	if column >= len(runes) {
		return line
	}

	end := column
	for end < len(runes) && unicode.IsLetter(runes[end]) {
		end++
	}

	word := string(runes[column:end])
	if stateColors[word] == "" {
		return line
	}
	return string(runes[:column]) + "\x1b[" + stateColors[word] + "m" + word + "\x1b[0m" + string(runes[end:])
}
