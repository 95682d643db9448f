package note

import (
	"fmt"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// SameFileHint is the hint for tasks that write the same file.
const SameFileHint = "give each task its own file, for example with {#} in the name"

const pointerHint = "tasks don't share your store of large files, so check out or add such files locally"

// sentence is the template of the note that reports one kind of decision. Its text is a format
// string for the list of affected files.
type sentence struct {
	action decide.Action
	reason decide.Reason
	code   Code
	text   string
}

var sentences = []sentence{
	{decide.Save, decide.Edited, Saved, "replaced files that you had changed: %s"},
	{decide.Save, decide.Unseen, Saved, "replaced local files that weren't uploaded: %s"},
	{decide.Save, decide.Open, Saved, "replaced files that another program has open, so it's now writing to the old versions: %s"},
	{decide.Save, decide.Doubted, SavedInDoubt, "replaced %s with a result that may be wrong"},
	{decide.Keep, decide.Open, StaysOpen, "kept files that the task removed, because another program is writing to them: %s"},
	{decide.Keep, decide.OfNewerJob, Superseded, "kept cache files from a newer job: %s"},
	{decide.Keep, decide.OfOtherTask, Superseded, "several tasks changed %s, and only the first change was applied; hint: to stage the other tasks' files, run git add again"},
	{decide.Keep, decide.OnlyPointer, LFSPointer, "kept your version of %s, because the task returned only a Git LFS or git-annex pointer; hint: " + pointerHint},
	{decide.Write, decide.OnlyPointer, LFSPointer, "the task created Git LFS or git-annex pointers instead of real files: %s; hint: " + pointerHint},
}

func (s sentence) decision() decide.Decision {
	return decide.Decision{Action: s.action, Reason: s.reason}
}

// Decided collects the files of a task by decision, for the decisions that the user must be told
// about. The zero value is ready to use.
type Decided struct {
	names map[decide.Decision]*filetree.NameList
}

// Add records the decision for the named file. It returns false, and records nothing, if there is
// no note for that decision.
func (d *Decided) Add(decision decide.Decision, name string) bool {
	if !slices.ContainsFunc(sentences, func(s sentence) bool { return s.decision() == decision }) {
		return false
	}

	if d.names == nil {
		d.names = map[decide.Decision]*filetree.NameList{}
	}
	if d.names[decision] == nil {
		d.names[decision] = &filetree.NameList{}
	}
	d.names[decision].Add(name)
	return true
}

// Notes returns a note for each decision. savedIn returns the directory of the saved files.
func (d *Decided) Notes(savedIn func() string) (notes []Note) {
	for _, s := range sentences {
		names := d.names[s.decision()]
		if names == nil {
			continue
		}

		text := fmt.Sprintf(s.text, names)
		if s.action == decide.Save {
			text += "; note: the old versions are kept for 7 days in " + savedIn()
		}
		notes = append(notes, Note{Code: s.code, Text: text})
	}
	return notes
}

// IsDecided reports whether a note has a code that Decided uses.
func (n Note) IsDecided() bool {
	return slices.ContainsFunc(sentences, func(s sentence) bool { return s.code == n.Code })
}
