// Package reuse decides which tasks are equal, so that tasks.Options.Reuse can return a stored
// result instead of running a task again.
package reuse

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/wire"
)

// ReadTree is a function that reads a packed tree and returns its description. It is never called
// for a placeholder.
type ReadTree func(*tasks.Content) (*digest.Tree, error)

// Sum returns a hash of everything that a task is given, except for its occurrence number (see
// SetOccurrence) and the contents of files from earlier jobs. The hash covers secrets, so only a
// keyed hash of it may be stored or sent.
func Sum(s *tasks.Submission, read ReadTree) (none digest.Sum, err error) {
	t := withoutIncidentals(s.Task)
	t.Content = bySum(t.Content)
	t.Stdin = bySum(t.Stdin)

	if t.Inputs, t.Tree, err = filesBySum(t.Inputs, t.Tree, read); err != nil {
		return none, err
	}
	if t.Setup != nil {
		if t.Setup.Inputs, t.Setup.Tree, err = filesBySum(t.Setup.Inputs, t.Setup.Tree, read); err != nil {
			return none, err
		}
	}

	on := s.Target.On
	if origin := s.Task.Origin; origin != nil && origin.On != "" {
		on = []string{origin.On}
	}

	text := fmt.Appendf(nil, "%q %q %q %t ", sorted(on), sorted(s.Target.Except), s.Target.Where, s.Target.Trusted)
	text = fmt.Appendf(text, "%q %q %d\n", ownership.InKeys(&s.Options), s.Options.Need, s.Options.Slots)
	if programs.NeedsBash(&s.Task) { // a key without this mark belongs to a result of running the command with sh
		text = append(text, "bash\n"...)
	}
	return sha256.Sum256(wire.AppendTask(text, &t)), nil
}

// SumOfFiles returns the sum of the names, modes and contents of files.
func SumOfFiles(files []tasks.Input) digest.Sum {
	files, _, _ = filesBySum(files, nil, nil) // only a tree can fail
	return sha256.Sum256(wire.AppendTask(nil, &tasks.Task{Inputs: files}))
}

func sorted(texts []string) []string { return slices.Sorted(slices.Values(texts)) }

var incidentalNotes = []taskmeta.Key{
	taskmeta.Sent, taskmeta.GitRefs, taskmeta.UnsentStdin, taskmeta.OfferedStdin, taskmeta.Inherited,
	taskmeta.ReuseKey, taskmeta.Occurrence, taskmeta.NotReused, taskmeta.ResultHere,
	taskmeta.Programs, taskmeta.ReportBuilds, taskmeta.NeedsUnix, taskmeta.BashSyntax,
	taskmeta.OutsideArguments, taskmeta.OutsideDependencies, taskmeta.WorkTree, taskmeta.OutsideIsWorkers,
	taskmeta.Activated, taskmeta.BuiltOnWorker,
}

// withoutIncidentals returns t without the fields that only affect how it is named, scheduled or
// delivered. Because it lists the exceptions, a new field is part of the key by default.
func withoutIncidentals(t tasks.Task) tasks.Task {
	DropResultFiles(&t)

	t.InputText = ""
	t.Origin = nil
	t.Draft = nil
	t.By = ""
	t.RunName = ""
	t.Grace = 0
	t.KeepFailed = 0
	t.FileValue = false
	t.Awaited = false
	t.Depth = 0
	t.Bound = false

	// Sum takes these two from the options.
	t.Owner = ""
	t.Need = ""

	t.Metadata = maps.Clone(t.Metadata)
	delete(t.Metadata, tasks.TraceParent)
	delete(t.Metadata, tasks.TraceState)
	t.Notes = t.Notes.Without(incidentalNotes...)

	t.JobInputs = slices.Clone(t.JobInputs)
	for i := range t.JobInputs {
		t.JobInputs[i].Job = tasks.ID{}
	}

	if t.Callee != nil {
		callee := *t.Callee
		callee.OwnInputs = nil
		callee.OwnEnv = nil
		t.Callee = &callee
		t.Notes = t.Notes.Without(taskmeta.KeepsChanges) // stored keys have it only for commands
	}
	if t.Setup != nil {
		setup := *t.Setup
		setup.Timeout = 0
		t.Setup = &setup
	}
	if t.Checkpoint != nil {
		t.Checkpoint = &tasks.Checkpoint{Paths: t.Checkpoint.Paths}
	}
	if t.Image != nil && t.Image.Digest != "" { // its variants depend on the platforms in the pool
		t.Image = &tasks.Image{Digest: t.Image.Digest}
	}
	return t
}

func bySum(c *tasks.Content) *tasks.Content {
	if c == nil {
		return nil
	}

	placeholder := digest.Placeholder(digest.OfContent(c))
	return &placeholder
}

// filesBySum returns files and the tree packed with their contents replaced by placeholders, and
// with modification times cleared.
func filesBySum(files []tasks.Input, packed *tasks.Content, read ReadTree) ([]tasks.Input, *tasks.Content, error) {
	if packed != nil && !digest.IsPlaceholder(packed) {
		described, err := read(packed)
		if err != nil {
			return nil, nil, fmt.Errorf("%w: its tree: %w", tasks.ErrBadTask, err)
		}

		var sum digest.Sum
		sum, files = described.Sum(files)

		placeholder := digest.Placeholder(sum)
		packed = &placeholder
	}

	files = slices.Clone(files)
	for i := range files {
		files[i].ModTime = time.Time{}
		files[i].Mode &^= absentMode
		files[i].Content = *bySum(&files[i].Content)
	}

	slices.SortStableFunc(files, func(a, b tasks.Input) int { return strings.Compare(a.Name, b.Name) })
	return files, packed, nil
}

// Copy returns a deep copy of t. The copy keeps its placeholders when the real files are later
// filled into t.
func Copy(t *tasks.Task) (tasks.Task, error) { return wire.DecodeTask(wire.AppendTask(nil, t)) }
