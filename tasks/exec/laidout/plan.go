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
	Content uint64 // equal only for equal contents or link targets, whatever the name; 0: the entry is made again for each attempt
	Linked  bool   // a file with several names; Content covers these names

	list   *List       // nil if it is in none
	extent tree.Extent // in the tree of that list, if there is one

	isBytecode bool // a task has made it, see bytecode.go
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
//
// The tasks of a list share most entries. These are in a base, so that a task costs only as much as its own ones.
type Plan struct {
	entries map[string]*Entry // they cover those of the base
	base    *Plan             // may be nil
	lists   []*List           // see Cache.List

	merged map[string]bool // the directories of Merge
	totals
}

// totals describes the entries of a plan with those of its base.
type totals struct {
	weight    int64
	files     int
	firstFile string
	newest    time.Time
}

func (t *totals) add(e *Entry) {
	t.weight += e.weight()
	if e.ModTime.After(t.newest) {
		t.newest = e.ModTime
	}
	if e.Mode.IsDir() {
		return
	}

	t.files++
	if t.firstFile == "" || e.Name < t.firstFile {
		t.firstFile = e.Name
	}
}

// NewPlan returns the plan of an empty directory, which will get the entries of some lists.
func NewPlan(lists []*List) *Plan {
	room := 0
	for _, l := range lists {
		room += len(l.Entries)
	}

	p := &Plan{entries: make(map[string]*Entry, room), lists: lists, merged: map[string]bool{}}
	p.put(&Entry{Name: ".", Mode: fs.ModeDir | 0o700})
	return p
}

func (p *Plan) put(e *Entry) {
	if earlier := p.entries[e.Name]; earlier != nil { // a directory
		p.weight -= earlier.weight()
	}
	p.entries[e.Name] = e
	p.totals.add(e)
}

// sharedWeight returns the weight of the entries that come from trees and prepared directories, which are on the worker by now.
func (p *Plan) sharedWeight() (weight int64) {
	if p.base != nil {
		weight = p.base.weight
	}

	for _, e := range p.entries {
		if e.list != nil {
			weight += e.weight()
		}
	}
	return weight
}

// entry returns nil for a name that the plan lacks.
func (p *Plan) entry(name string) *Entry {
	if e := p.entries[name]; e != nil || p.base == nil {
		return e
	}
	return p.base.entries[name]
}

// all yields each entry.
func (p *Plan) all(yield func(*Entry) bool) {
	for _, e := range p.entries {
		if !yield(e) {
			return
		}
	}
	if p.base == nil {
		return
	}

	for name, e := range p.base.entries {
		if p.entries[name] == nil && !yield(e) {
			return
		}
	}
}

// SetBase completes p as if the entries of base were added now, by the same methods. It reports false and changes nothing if one
// plan has a directory where the other has a file. base must have no base, and must not change afterwards.
func (p *Plan) SetBase(base *Plan) bool {
	for name, own := range p.entries {
		if below := base.entries[name]; below != nil && below.Mode.IsDir() != own.Mode.IsDir() {
			return false
		}
	}

	p.base = base
	p.totals = base.totals
	for name, own := range p.entries {
		below := base.entries[name]
		if base.merged[name] {
			own = mergeDirs(own, below)
			p.entries[name] = own
		}

		p.totals.add(own)
		if below != nil {
			p.weight -= below.weight()
		}
		if below != nil && !below.Mode.IsDir() {
			p.files--
		}
	}
	return true
}

func mergeDirs(earlier, later *Entry) *Entry {
	return &Entry{Name: later.Name, Mode: later.Mode, ModTime: cmp.Or(later.ModTime, earlier.ModTime)}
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
		p.put(mergeDirs(earlier, e))
		return nil
	}
	p.put(e)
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
	if p.entries[e.Name] != nil {
		return nil
	}

	above := parentOf(e.Name)
	for p.entries[above] == nil {
		above = parentOf(above)
	}

	switch {
	case !p.entries[above].Mode.IsDir():
		return nil
	case above != parentOf(e.Name):
		return ErrAmbiguous
	}
	return p.Add(e)
}

// Merge is AddBelow, but a directory sets the mode and the time of an earlier one.
func (p *Plan) Merge(e *Entry) error {
	if !e.Mode.IsDir() {
		return p.AddBelow(e)
	}

	add := p.AddBelow
	if earlier := p.entries[e.Name]; earlier != nil && earlier.Mode.IsDir() {
		add = p.Add
	}
	err := add(e)

	if added := p.entries[e.Name]; added != nil && added.Mode.IsDir() {
		p.merged[e.Name] = true
	}
	return err
}

// parentOf is a faster path.Dir for clean names.
func parentOf(name string) string {
	if i := strings.LastIndexByte(name, '/'); i > 0 {
		return name[:i]
	}
	return "."
}

// label describes the plan to people, by its first name.
func (p *Plan) label() string {
	first := tasks.Shorten(tasks.Line(p.firstFile), 60)
	if p.files > 1 {
		return fmt.Sprintf("%s and %d more", first, p.files-1)
	}
	return first
}
