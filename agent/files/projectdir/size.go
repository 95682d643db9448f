package projectdir

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks/project"
)

// maxNamed is how many of the largest entries a TooLargeError lists.
const maxNamed = 5

// maxScanned is the number of entries after which the scan gives up on a project that is far too
// large.
const maxScanned = 5 * project.MaxFiles

// TooLargeError is the error for a project above a limit.
type TooLargeError struct {
	project.Size

	// Exclude has patterns that would make the project fit if their matches were left out. It is
	// empty if a few patterns are not enough.
	Exclude []string

	text string
}

func (e *TooLargeError) Error() string { return e.text }

// share is the total size of one entry and everything below it.
type share struct {
	name string
	project.Size
}

// tally adds up the entries of a project in constant memory. They must be added in depth-first
// order, each directory before its contents.
type tally struct {
	start    string // the directory in which tasks start (tasks.Project.Start)
	maxBytes int64

	total   project.Size
	current share
	largest []share // the largest shares before current, in descending order
}

// add counts an entry. The directories that lead to t.start can't be excluded, so their entries are
// counted as separate shares.
func (t *tally) add(e *entry) {
	t.total.Add(e.mode.IsDir(), e.stamp.Size)
	if strings.HasPrefix(t.start+"/", e.name+"/") {
		return
	}

	if !strings.HasPrefix(e.name, t.current.name+"/") {
		t.rankCurrent()
		t.current = share{name: e.name}
	}
	t.current.Add(e.mode.IsDir(), e.stamp.Size)
}

func (t *tally) rankCurrent() {
	if t.current.name == "" {
		return
	}

	t.largest = append(t.largest, t.current)
	slices.SortStableFunc(t.largest, func(a, b share) int { return cmp.Compare(b.Load(t.maxBytes), a.Load(t.maxBytes)) })
	t.largest = t.largest[:min(len(t.largest), maxNamed)]
}

func (t *tally) fits(s project.Size) bool { return s.Load(t.maxBytes) <= 1 }

func (t *tally) hasSeenEnough() bool { return t.total.Files+t.total.Dirs >= maxScanned }

// check returns a *TooLargeError if the entries exceed a limit.
func (t *tally) check() error {
	if t.fits(t.total) {
		return nil
	}
	t.rankCurrent()

	e := &TooLargeError{Size: t.total}
	rest := t.total
	var largest []string
	for _, s := range t.largest {
		largest = append(largest, fmt.Sprintf("%.80s (%s)", s.name, s.Size))
		if !t.fits(rest) {
			e.Exclude = append(e.Exclude, "/"+omit.PatternQuoter.Replace(s.name))
			rest = rest.Without(s.Size)
		}
	}
	if !t.fits(rest) {
		e.Exclude = nil
	}

	size := t.total.String()
	if t.hasSeenEnough() {
		size = "at least " + size
	}
	e.text = fmt.Sprintf("the project is too large: it contains %s, and the limit is %s; note: the largest parts are %s", size, t.total.Limit(t.maxBytes), strings.Join(largest, ", "))
	return e
}
