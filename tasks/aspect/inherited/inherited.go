// Package inherited carries the environment variables that a project's task inherits from its
// submitter's shell.
//
// The submitter chooses them (command/internal/inherit), and stores them in a note of the task. The
// worker then decides which of them apply there. They rank below all other variables, and affect
// neither where a task runs nor the key of anything that is cached.
//
// The values are as private as secret variables. No route of the API returns them, a worker gets
// them only with an offer, and the master removes them when the job's retention ends.
package inherited

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Variables is what a task inherits.
type Variables struct {
	Values map[string]string `json:"values,omitempty"`

	// Paths lists, by variable, the paths in its value that only the submitter's host may have. A name
	// without a directory is a program in PATH.
	Paths map[string][]string `json:"paths,omitempty"`

	// Withheld lists the variables whose values aren't sent, such as credentials.
	Withheld []string `json:"withheld,omitempty"`

	// Project lists the project's paths as they may appear in the values.
	Project []string `json:"project,omitempty"`
}

// Set stores v in t. It does not change other copies of t.
func Set(t *tasks.Task, v Variables) {
	if len(v.Values)+len(v.Withheld) > 0 {
		encoded, _ := json.Marshal(v) // cannot fail for these fields
		t.Notes = t.Notes.With(taskmeta.Inherited, string(encoded))
	}
}

// Of returns what t inherits.
func Of(t *tasks.Task) (v Variables) {
	if note := t.Notes[taskmeta.Inherited]; note != "" {
		json.Unmarshal([]byte(note), &v) // a damaged note gives fewer variables
	}
	return v
}

// AreRequired reports whether t must stay away from agents that ignore inherited variables. That holds
// for Python calls, which had their variables in those releases too. Commands did not.
func AreRequired(t *tasks.Task) bool {
	return t.Kind == tasks.Python && t.Notes[taskmeta.Inherited] != ""
}

// Copy makes to inherit what from does, which may be nothing. It does not change other copies of to.
func Copy(to, from *tasks.Task) {
	if note := from.Notes[taskmeta.Inherited]; note != to.Notes[taskmeta.Inherited] {
		to.Notes = to.Notes.WithOrWithout(taskmeta.Inherited, note)
	}
}

// RemoveValues keeps only the names of t's variables, and reports whether there were values. A retry
// can then say which variables it lacks.
func RemoveValues(t *tasks.Task) (hadValues bool) {
	v := Of(t)
	if len(v.Values) == 0 {
		return false
	}

	Set(t, Variables{Withheld: slices.AppendSeq(v.Withheld, maps.Keys(v.Values))})
	return true
}

// Worker answers questions about the place where a task runs.
type Worker interface {
	// Sets reports whether the task already has a value for the variable that takes precedence.
	Sets(name string) bool
	// Allows reports whether tasks may set the variable.
	Allows(name string) bool
	HasPath(path string) bool
	HasLocale(name string) bool
	// ProjectAt returns the path under which the task sees what is at one of Variables.Project.
	ProjectAt(path string) string
}

// IsName reports whether a task can have a variable with this name.
func IsName(name string) bool {
	return validName.MatchString(name) && !strings.HasPrefix(name, "SCAGENT_")
}

var validName = text.MustCompile(`^[A-Za-z_]\w*$`)

// Apply returns the NAME=VALUE entries to add on a worker, and the sorted names of the variables
// that the task lacks although its submitter has them.
func (v Variables) Apply(w Worker) (entries, missing []string) {
	for _, name := range v.Withheld {
		if IsName(name) && !w.Sets(name) {
			missing = append(missing, name)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(v.Values)) {
		switch {
		case !IsName(name) || w.Sets(name):
		case v.appliesOn(w, name):
			entries = append(entries, name+"="+v.valueOn(w, name))
		default:
			missing = append(missing, name)
		}
	}

	slices.Sort(missing)
	return entries, missing
}

func (v Variables) appliesOn(w Worker, name string) bool {
	value := v.Values[name]
	switch {
	case !w.Allows(name), strings.ContainsRune(value, 0):
		return false
	case strings.HasPrefix(name, "LC_"):
		return value == "" || w.HasLocale(value)
	}
	return !slices.ContainsFunc(v.Paths[name], func(path string) bool { return !w.HasPath(path) })
}

func (v Variables) valueOn(w Worker, name string) string {
	value := v.Values[name]

	// One pass, because the copy's path may itself contain one of the project's.
	var changed strings.Builder
	for {
		at, path := FindPath(value, v.Project)
		if at < 0 {
			return changed.String() + value
		}

		changed.WriteString(value[:at] + w.ProjectAt(path))
		value = value[at+len(path):]
	}
}

// FindPath returns the first place in value at which a path in one of the directories begins, and
// that directory. For /home/ann it finds "-I/home/ann/include", but neither /home/anna nor
// /mnt/home/ann. at is -1 if there is none.
func FindPath(value string, dirs []string) (at int, dir string) {
	for at := range len(value) {
		for _, dir := range dirs {
			rest, isThere := strings.CutPrefix(value[at:], dir)
			if isThere && dir != "" && endsName(rest) && beginsPath(value[:at]) {
				return at, dir
			}
		}
	}
	return -1, ""
}

// Separators end a path in a list or in a command line.
const Separators = ":;, \t\n'\"="

func endsName(rest string) bool { return rest == "" || strings.ContainsAny(rest[:1], `/\`+Separators) }

// beginsPath reports whether a path can begin after this text: at the start of a word, after an
// option such as -I, or in a file URL.
func beginsPath(before string) bool {
	word := before[strings.LastIndexAny(before, Separators)+1:]
	return word == "//" || !strings.ContainsAny(word, `/\.`)
}
