package mapcmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// fileWarnings prints each warning about result files once, however many tasks cause it.
type fileWarnings struct {
	repeats  map[string][]int // for each printed warning, the later inputs that got it too
	repeated []string         // the warnings that have such inputs, in order
}

// print prints those warnings of an input that are new.
func (w *fileWarnings) print(p cmdmsg.Printer, seq int, warnings []string) {
	for _, text := range warnings {
		later, isPrinted := w.repeats[text]
		if isPrinted {
			if later == nil {
				w.repeated = append(w.repeated, text)
			}
			w.repeats[text] = append(later, seq)
			continue
		}

		if w.repeats == nil {
			w.repeats = map[string][]int{}
		}
		w.repeats[text] = nil
		p.Warn("input %d: %s", seq, text)
	}
}

// printRepeats lists the inputs whose warnings print has skipped.
func (w *fileWarnings) printRepeats(p cmdmsg.Printer) {
	const maxListed = 5

	for _, text := range w.repeated {
		seqs := slices.Sorted(slices.Values(w.repeats[text]))
		list := strings.Join(lists.Map(seqs[:min(len(seqs), maxListed)], strconv.Itoa), ", ")
		if more := len(seqs) - maxListed; more > 0 {
			list += fmt.Sprintf(" and %d more", more)
		}
		p.Warn("%s %s: %s", phrase.Plural(len(seqs), "input", "inputs"), list, cmdmsg.Summary(text))
	}
}
