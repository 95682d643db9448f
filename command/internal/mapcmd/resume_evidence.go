package mapcmd

import (
	"slices"
	"strings"
	"unicode"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// evidence decides whether the line of another command shows enough of an input to stand for it. A joblog has no
// inputs, so in case of doubt the input runs again.
type evidence struct {
	uses []inputUse // nil: the tasks depend on the whole input
}

// inputUse is a replacement string of the present command, with the letters and digits that adjoin it.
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

// shows reports whether a line has the whole input, or all parts of it that the present command uses.
func (e *evidence) shows(line string, in *replacement.Input) bool {
	if (inputUse{of: allValues}).isIn(line, in) {
		return true
	}

	missing := func(use inputUse) bool { return !use.isIn(line, in) }
	return len(e.uses) > 0 && !slices.ContainsFunc(e.uses, missing)
}

// isIn reports whether a line has each value, as a name of its own or inside the same name as in the present command.
// So data1 shows the input 1 only to a command with data{}.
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
