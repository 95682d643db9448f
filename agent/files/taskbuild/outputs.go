package taskbuild

import (
	"cmp"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

func hasOutputs(t *tasks.Task) bool { return len(t.Outputs)+len(t.OutputsAlways) > 0 }

// missingOutputDirs returns the parent directories of a task's outputs that its inputs don't
// create. It returns nil unless Relative is set and the task has no project.
func (b *Builder) missingOutputDirs(t *tasks.Task) (dirs []transfer.InputFile) {
	if !b.Relative || t.Project != nil {
		return nil
	}

	for _, pattern := range outputs.Collected(t) {
		dir, _ := transfer.SplitPattern(path.Clean(pattern))
		dir = path.Clean(dir)

		isListed := slices.ContainsFunc(dirs, func(other transfer.InputFile) bool { return filename.Within(other.Name, dir) })
		if dir != "." && !isListed && !b.getsDir(t, dir) {
			dirs = append(dirs, transfer.InputFile{Name: dir})
		}
	}
	return dirs
}

// getsDir reports whether the inputs of a task make a directory in the work directory.
func (b *Builder) getsDir(t *tasks.Task, dir string) bool {
	if slices.ContainsFunc(t.Inputs, func(in tasks.Input) bool { return filename.Within(in.Name, dir) }) {
		return true
	}

	return slices.ContainsFunc(b.sharedFiles(), func(in transfer.InputFile) bool {
		if filename.Within(in.Name, dir) {
			return true
		}

		source := b.sourceWithin(in, dir)
		return source != "" && transfer.IsDir(transfer.InputFile{Path: source})
	})
}

// addDirs gives a task empty directories. They are sent as inputs, and like other inputs, are
// placed in the task's own work directory even with -dir.
func addDirs(t *tasks.Task, dirs []transfer.InputFile) {
	t.Inputs = slices.Clip(t.Inputs) // other tasks may share the array
	for _, dir := range dirs {
		t.Inputs = append(t.Inputs, tasks.Input{Name: dir.Name, Mode: uint32(fs.ModeDir | filetree.ParentMode)})
	}
}

func (b *Builder) addOwnOutputDirs(t *tasks.Task) error {
	dirs := b.missingOutputDirs(t)
	addDirs(t, dirs)
	return markOwnInputs(t, dirs)
}

// RecordSources records in t where the shared files came from, provided that t has outputs. Read
// does that automatically only if Detached is set.
func (b *Builder) RecordSources(t *tasks.Task) { recordSources(t, b.Sent) }

func recordSources(t *tasks.Task, sent *tasks.Sent) {
	if hasOutputs(t) && len(sent.Sources) > 0 {
		uploaded.SetSent(t, sent)
	}
}

// places is a value for tasks.Origin.Places, which maps results to local paths. It stays nil for
// most tasks.
type places map[string]string

func (p *places) set(name, here string) {
	if *p == nil {
		*p = places{}
	}
	(*p)[name] = here
}

// addPlaces records where the results of an item belong on this host, for a later fetch or retry.
func (b *Builder) addPlaces(item *Item) {
	var all places
	switch {
	case b.OutDir == "":
	case item.Task.Project != nil:
		all = b.placesInProject(item)
	case item.Seq == 0:
		all = b.placesOfSingle(item.Task)
	default:
		all = b.placesInList(item)
	}
	if all == nil {
		return
	}

	origin := cmp.Or(copyOf(item.Task.Origin), &tasks.Origin{})
	origin.Places = all
	item.Task.Origin = origin
}

func (b *Builder) placesOfSingle(t *tasks.Task) places {
	switch {
	case b.OutDir == ".":
		return nil
	case len(t.OutputsTemp) > 0:
		return places{"": b.OutDir, delivery.TempPlace: b.OutDir}
	case b.Detached:
		return places{"": b.OutDir}
	case hasOutputs(t):
		return places{delivery.FollowedPlace: b.OutDir}
	}
	return nil
}

// placesInList returns where the results of an item in a list belong. Files that have the same name
// for every item go to a numbered subdirectory of OutDir, and other files go to OutDir itself.
func (b *Builder) placesInList(item *Item) (all places) {
	t := item.Task
	ownDir := func() string { return filepath.Join(b.OutDir, strconv.Itoa(item.Seq)) }
	sharesNames := hasOutputs(&b.Task)

	switch {
	case sharesNames:
		all.set("", ownDir())
	case item.OwnPatterns && b.OutDir != ".":
		all.set("", b.OutDir)
	}

	for _, p := range item.Places {
		if sharesNames || p.Here != filepath.FromSlash(p.Name) {
			all.set(p.Name, p.Here)
		}
	}
	if b.NumbersOnlyOutputs {
		return all
	}

	switch {
	case len(b.Task.OutputsTemp) > 0:
		all.set(delivery.TempPlace, ownDir())
	case len(t.OutputsTemp) > 0 && b.OutDir != ".":
		all.set(delivery.TempPlace, b.OutDir)
	}

	if t.Checkpoint != nil {
		all.set(outputs.CheckpointPlace, ownDir())
	}
	return all
}
