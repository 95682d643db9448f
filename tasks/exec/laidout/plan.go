package laidout

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/tree"
)

// Entry is a file, a directory or a symbolic link of a plan.
type Entry struct {
	Name    string // clean, with slashes
	Mode    fs.FileMode
	ModTime time.Time // zero: the start of the attempt
	Bytes   int64
	Content uint64 // equal for equal contents or targets; 0: the entry is made again for each attempt
	Linked  bool   // a file with several names; Content covers these names
}

// weight estimates both the space of an entry and the work of making it.
func (e *Entry) weight() int64 { return budget.OnDisk(max(1, e.Bytes)) }

// serves reports whether e can become wanted, which may be nil, without a write.
func (e *Entry) serves(wanted *Entry) bool {
	switch {
	case wanted == nil:
		return false
	case e.Mode.IsDir():
		return wanted.Mode.IsDir()
	case e.Content == 0 || e.Content != wanted.Content || e.Mode != wanted.Mode || e.Linked != wanted.Linked:
		return false
	}
	return e.takesNewTime() || e.ModTime.Equal(wanted.ModTime)
}

func (e *Entry) takesNewTime() bool { return e.Mode.Type() != fs.ModeSymlink && !e.Linked }

// ErrAmbiguous is the error for entries whose result may depend on their order, on the system or on the rights of the agent.
var ErrAmbiguous = errors.New("the entries are ambiguous")

// Plan has the entries of a work directory. It keeps the pointers that it gets, and does not change their entries.
type Plan struct {
	entries map[string]*Entry
	lists   []*List // see Cache.List
}

// NewPlan returns the plan of an empty directory, which will get the entries of some lists.
func NewPlan(lists []*List) *Plan {
	room := 0
	for _, l := range lists {
		room += len(l.Entries)
	}

	p := &Plan{entries: make(map[string]*Entry, room), lists: lists}
	p.entries["."] = &Entry{Name: ".", Mode: fs.ModeDir | 0o700}
	return p
}

// Add adds an entry and the directories above it. Only a directory may occur twice, and the later one counts.
func (p *Plan) Add(e *Entry) error {
	hasUsualTime := e.ModTime.IsZero() || time.Unix(0, e.ModTime.UnixNano()).Equal(e.ModTime)
	isClosedDir := e.Mode.IsDir() && e.Mode&0o500 != 0o500
	if !hasUsualTime || isClosedDir {
		return ErrAmbiguous
	}

	if earlier := p.entries[e.Name]; earlier != nil {
		if !earlier.Mode.IsDir() || !e.Mode.IsDir() {
			return ErrAmbiguous
		}
		p.entries[e.Name] = &Entry{Name: e.Name, Mode: e.Mode, ModTime: cmp.Or(e.ModTime, earlier.ModTime)}
		return nil
	}
	p.entries[e.Name] = e

	switch parent := p.entries[parentOf(e.Name)]; {
	case parent == nil:
		return p.Add(&Entry{Name: parentOf(e.Name), Mode: fs.ModeDir | tree.ParentMode})
	case !parent.Mode.IsDir():
		return ErrAmbiguous
	}
	return nil
}

// AddBelow adds an entry unless an earlier one covers it. Its directory must come first.
func (p *Plan) AddBelow(e *Entry) error {
	parent := p.entries[parentOf(e.Name)]
	if p.entries[e.Name] != nil || parent == nil || !parent.Mode.IsDir() {
		return nil
	}
	return p.Add(e)
}

// Merge is AddBelow, but a directory sets the mode and the time of an earlier one.
func (p *Plan) Merge(e *Entry) error {
	if earlier := p.entries[e.Name]; earlier != nil && earlier.Mode.IsDir() && e.Mode.IsDir() {
		return p.Add(e)
	}
	return p.AddBelow(e)
}

// parentOf is a faster path.Dir for clean names.
func parentOf(name string) string {
	if i := strings.LastIndexByte(name, '/'); i > 0 {
		return name[:i]
	}
	return "."
}

func weightOf(entries map[string]*Entry) (bytes int64) {
	for _, e := range entries {
		bytes += e.weight()
	}
	return bytes
}

// label describes the plan to people, by its first name.
func (p *Plan) label() string {
	first, files := "", 0
	for name, e := range p.entries {
		if e.Mode.IsDir() {
			continue
		}

		files++
		if first == "" || name < first {
			first = name
		}
	}

	first = tasks.Shorten(tasks.Line(first), 60)
	if files > 1 {
		return fmt.Sprintf("%s and %d more", first, files-1)
	}
	return first
}
