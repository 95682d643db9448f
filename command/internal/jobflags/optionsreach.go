package jobflags

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/outside"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Reach collects the paths outside the current directory, and the environment variables, that an
// -options file makes a job use. The user is warned about them, because the file may come from a
// stranger.
type Reach struct {
	Sent, Written *outside.Paths

	// TaskDirs is a glob for the per-task subdirectories of -out-dir. It is empty if there are
	// none.
	TaskDirs string

	o         *Job
	finder    *taskbuild.Builder
	variables []string
}

// NewReach returns an empty Reach, or nil without -options.
func (o *Job) NewReach() *Reach {
	if o.preset.path == "" {
		return nil
	}
	return &Reach{o: o, finder: o.Finder(), Sent: outside.NewPaths(), Written: outside.NewPaths()}
}

// Values returns the flag values to examine. These are the values from the -options file, plus any
// from the command line whose paths the file can change, for example by setting -out-dir. Values
// that refer to the files of an earlier job are left out.
func (r *Reach) Values() []FlagValue {
	file := &r.o.preset

	var steered []string
	if file.sets("links") && r.o.links == "copy" {
		steered = append(steered, "in", "setup-in")
	}
	if file.sets("out-dir") {
		steered = append(steered, "out", "out-always", "out-temp")
	}
	if file.sets("a") { // its inputs fill the replacement strings
		steered = append(steered, "in", "stdin", "out", "out-always", "out-temp")
	}

	values := slices.Clone(file.values)
	slices.Sort(steered)
	for _, flag := range slices.Compact(steered) {
		for _, text := range file.line.values[flag] {
			values = append(values, FlagValue{flag, text})
		}
	}
	return slices.DeleteFunc(values, r.namesFilesOfJob)
}

func (r *Reach) namesFilesOfJob(v FlagValue) bool {
	job, _, found := strings.Cut(v.Text, ":")
	return found && localUses[v.Flag] == sentFiles && r.o.waitsFor(job)
}

// Add records the paths and variables that a flag value uses. The value must not contain
// replacement strings.
func (r *Reach) Add(v FlagValue) {
	copiesLinks := v.Flag == "links" && v.Text == "copy"
	if copiesLinks && r.o.HasProject() {
		r.AddInput(transfer.InputFile{Path: cmp.Or(r.o.projectRoot, "."), Name: "."})
	}

	switch localUses[v.Flag] {
	case sentFile:
		r.nameSent(v.Text)
	case sentFiles:
		var parsed Files
		parsed.AddInput(v.Text) // can't fail: the flag has already accepted this value
		r.nameInputs(parsed.Inputs)
	case sentCallee:
		file, _ := r.o.splitCallee()
		r.nameSent(file)
	case sentSource:
		if file, isFile := strings.CutPrefix(v.Text, "@"); isFile {
			r.nameSent(file)
		}
	case sentRepository:
		repository, _ := absoluteRepository(v.Text) // if this fails, no task runs
		r.nameSent(localRepository(repository))
	case sentVariable:
		r.addVariables(v.Text)
	case writtenFile:
		r.Written.Name(v.Text, v.Text)
	case results:
		r.Written.AddResults(r.o.OutDir, path.Join(r.TaskDirs, asPattern(v.Text)))
	}
}

// addVariables adds the user's variables that a value of -env or -secret-env reads.
func (r *Reach) addVariables(value string) {
	if strings.Contains(value, "=") || r.o.preset.isInConfigDir() {
		return
	}

	names := []string{value}
	if isVariablePattern(value) {
		names = slices.Sorted(maps.Keys(r.o.passedBy(value)))
	}
	for _, name := range names {
		if !slices.Contains(r.variables, name) {
			r.variables = append(r.variables, name)
		}
	}
}

func (r *Reach) nameSent(file string) { r.Sent.Name(file, file) }

func (r *Reach) nameInputs(inputs []transfer.InputFile) {
	for _, in := range inputs {
		top := in.Path
		if in.Pattern != "" {
			top, _ = transfer.SplitPattern(in.Pattern)
		}

		r.Sent.Name(top, in.Path)
		r.AddInput(in)
	}
}

// AddInput records the files that an input matches and, with -links copy, the targets of their
// symbolic links.
func (r *Reach) AddInput(in transfer.InputFile) {
	for _, file := range r.finder.Matches(in) {
		r.Sent.Add(file.Path)
		if r.o.links == "copy" {
			r.Sent.AddLinks(file.Path, r.finder.Filter.Survey(omit.Dir{Path: file.Path, Name: file.Name}).Omits)
		}
	}
}

// AddTaskFile records the paths that t got from the -task file, if it was the -options file that
// set -task.
func (r *Reach) AddTaskFile(t *tasks.Task, script string) {
	if !r.o.preset.sets("task") {
		return
	}

	r.nameSent(script)
	r.nameInputs(r.o.SentFiles())

	for _, pattern := range t.AllOutputs() {
		r.Add(FlagValue{"out", pattern})
	}
	for _, place := range t.Origin.Unescaped().Places {
		r.Written.AddResult(place)
	}
}

// Report prints a one-line warning about everything recorded since the last call, if anything. It
// prints even with -q.
func (r *Reach) Report(e *cmdutil.Env) {
	var parts []string
	if list := r.Sent.Take(); list != "" {
		parts = append(parts, "uploads "+list)
	}
	if n := len(r.variables); n > 0 {
		parts = append(parts, fmt.Sprintf("sends the %s %s", phrase.Plural(n, "variable", "variables"), strings.Join(r.variables, ", ")))
		r.variables = nil
	}
	if list := r.Written.Take(); list != "" {
		parts = append(parts, "writes "+list)
	}

	if len(parts) > 0 {
		line := fmt.Sprintf("%s reaches outside this directory: it %s", r.o.preset.path, strings.Join(parts, ", and "))
		e.Warn("%s", printable.Text(line))
	}
}
