package laidout

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Entry is a file, a directory or a symbolic link of a plan.
type Entry struct {
	Name    string // clean, with slashes
	Mode    fs.FileMode
	ModTime time.Time // zero means the time at which the attempt starts
	Bytes   int64
	Content uint64 // identifies the contents or link target, whatever the name; if 0, a file or link is never reused
	Linked  bool   // the file has several hard links, and Content covers their names too

	// IsFixture marks an entry that the worker adds of its own accord, which isn't an input.
	IsFixture bool

	list   *List           // the List that contains the entry, or nil
	extent filetree.Extent // position in that list's packed tree, if it has one

	isBytecode bool // compiled by Python during a task, and kept (bytecode.go)
}

// weight estimates both the space of an entry and the work of making it.
func (e *Entry) weight() int64 { return budget.OnDisk(max(1, e.Bytes)) }

// serves reports whether the existing entry e can be reused as wanted without rewriting it. wanted
// may be nil.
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

// ErrAmbiguous means that entries can't be planned, because the result of writing them may depend
// on their order, the operating system or the agent's permissions.
var ErrAmbiguous = errors.New("the entries are ambiguous")

// Plan lists the entries that a work directory must contain. It keeps the pointers that are passed
// to it, and never modifies the entries.
//
// The tasks of a job share most of their entries. The shared entries go in a base plan (SetBase),
// so that planning a task costs only as much as its own entries.
type Plan struct {
	entries map[string]*Entry // these override the entries of the base
	base    *Plan             // may be nil
	lists   []*List           // keeps the lists alive for Cache.List

	merged map[string]bool // the directories that were added with Merge
	totals
}

// totals summarizes the entries of a plan, including its base.
type totals struct {
	weight    int64
	files     int
	firstFile string
	newest    time.Time
}

func (t *totals) add(e *Entry) {
	t.weight += e.weight()
	if e.IsFixture {
		return
	}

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

// NewPlan returns a plan for an empty directory. lists are the lists whose entries the caller is
// going to add.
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

// sharedWeight returns the weight of the entries that come from trees and prepared directories.
// Their contents are already on the worker.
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

// entry returns the entry with the given name from the plan or its base, or nil if there is none.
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

// SetBase extends p with the entries of base, with the same result as adding them now through the
// methods that built base. If one plan has a directory where the other has a file, it returns false
// and changes nothing. base must not have a base itself, and must not change afterwards.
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

// Add adds an entry and its missing parent directories. Only a directory may be added twice, and
// the later entry wins. Conflicting entries cause ErrAmbiguous.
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
		return p.Add(&Entry{Name: parentOf(e.Name), Mode: fs.ModeDir | filetree.ParentMode})
	case !parent.Mode.IsDir():
		return ErrAmbiguous
	}
	return nil
}

// AddBelow adds an entry from a lower layer: it does nothing if an earlier entry has the same name
// or replaces one of its parent directories. The entry's directory must have been added first.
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

// Merge adds an entry as AddBelow does, except that a directory updates the mode and time of an
// earlier directory with the same name.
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

// label describes the plan to people, using the alphabetically first file name.
func (p *Plan) label() string {
	first := phrase.Shorten(phrase.Line(p.firstFile), 60)
	if p.files > 1 {
		return fmt.Sprintf("%s and %d more", first, p.files-1)
	}
	return first
}
