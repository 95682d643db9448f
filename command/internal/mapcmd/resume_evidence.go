package mapcmd

import (
	"slices"
	"strings"
	"unicode"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// evidence decides whether a joblog row with a different command contains enough of an input to be
// treated as that input's row. A joblog doesn't record the inputs themselves, so in case of doubt
// the input runs again.
type evidence struct {
	uses []inputUse // if nil, the tasks depend on the whole input
}

// inputUse is a replacement string in the current command, with the letters and digits directly
// before and after it.
type inputUse struct {
	of            func(*replacement.Input) []string
	before, after string
}

func newEvidence(t *taskTemplate) *evidence {
	e := &evidence{}
	if t.named {
		return e
	}

	for _, w := range t.words {
		for i, part := range w {
			if !givesInput(part, t.width) {
				continue
			}

			use := inputUse{of: part.Of}
			if i > 0 {
				text := w[i-1].Text
				use.before = text[len(strings.TrimRightFunc(text, isNameRune)):]
			}
			if i+1 < len(w) {
				text := w[i+1].Text
				use.after = strings.TrimSuffix(text, strings.TrimLeftFunc(text, isNameRune))
			}
			e.uses = append(e.uses, use)
		}
	}
	return e
}

// givesInput reports whether a part is a replacement string other than {#} and {%}.
func givesInput(part replacement.Part, width int) bool {
	if part.Of == nil {
		return false
	}

	values := part.Of(sampleInput(width, 1, 1))
	return !slices.Equal(values, []string{"1"}) && !slices.Equal(values, []string{tasks.SlotMark})
}

// shows reports whether line contains the whole input, or every part of it that the current command
// uses.
func (e *evidence) shows(line string, in *replacement.Input) bool {
	if (inputUse{of: allValues}).isIn(line, in) {
		return true
	}

	missing := func(use inputUse) bool { return !use.isIn(line, in) }
	return len(e.uses) > 0 && !slices.ContainsFunc(e.uses, missing)
}

// isIn reports whether line contains each value that u expands to, either on its own or with the
// same neighbouring text as in the current command. For example, "data1" matches the input 1 only
// if the command has data{}.
func (u inputUse) isIn(line string, in *replacement.Input) bool {
	for _, value := range u.of(in) {
		found := value == "" || containsApart(line, value, sameName) || containsApart(line, u.before+value+u.after, sameName)
		if !found {
			return false
		}
	}
	return true
}

// sameName reports whether two adjacent characters belong to one name.
func sameName(a, b rune) bool { return isNameRune(a) && isNameRune(b) }

func isNameRune(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '_' }
