package mapcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// nameLikeNumber matches valid JSON numbers that are more likely a hash or a version, and whose
// spelling is lost when they are parsed. It matches 40213e5, 1e23456 and 3.10, but not 1e6, 1e-3 or
// 0.50.
var nameLikeNumber = text.MustCompile(`^(\d{2,}[eE]\d+|\d[eE]\d{3,}|[1-9]\d*\.[1-9]\d*0)$`)

// conversionWatch warns once if a function gets a number, a boolean or null for an input that is probably meant as text.
type conversionWatch struct {
	arguments map[argumentPlace]argumentKinds
	warned    bool
}

// argumentPlace identifies a function argument by the index of its word on the command line, and
// its position among the values that the word expands to.
type argumentPlace struct{ word, column int }

// argumentKinds records which kinds of value an argument has received so far.
type argumentKinds struct {
	hadString bool
	converted string // the first value that became a number, a boolean or null
}

// check examines the next input.
func (c *conversionWatch) check(p *taskTemplate, in *replacement.Input, note func(string)) {
	if p.name == "" || p.asText || c.warned {
		return
	}

	for i, w := range p.words {
		if !w.IsReplacement() {
			continue
		}

		for column, value := range w.Arguments(in) {
			suspect := c.add(argumentPlace{i, column}, strings.TrimSpace(value), p.isJSON(value))
			if suspect == "" {
				continue
			}

			c.warned = true
			note(fmt.Sprintf("the input %s is valid JSON, so it isn't passed as a string; hint: to pass all inputs as strings, add -text",
				phrase.Shorten(suspect, 80)))
			return
		}
	}
}

// add records a value of an argument, and returns a value that was probably converted by mistake, or "".
func (c *conversionWatch) add(place argumentPlace, value string, isJSON bool) (suspect string) {
	kinds := c.arguments[place]
	switch {
	case value == "": // a missing cell
	case !isJSON:
		kinds.hadString = true
	case strings.ContainsAny(value[:1], `"[{`): // written as JSON on purpose
	case nameLikeNumber.MatchString(value):
		return value
	default:
		kinds.converted = cmp.Or(kinds.converted, value)
	}

	if c.arguments == nil {
		c.arguments = map[argumentPlace]argumentKinds{}
	}
	c.arguments[place] = kinds

	if kinds.hadString {
		return kinds.converted
	}
	return ""
}
