// Package project has the rules on which the submitter and the worker of a tasks.Project agree. It is not part of the stable API.
//
// The files of a project are stored as a few trees, its parts; package listing lets only their new files travel. Each is an input with a reserved name. Together they have the
// entries in the order of Compare, without hard links. So an edit changes one part, and a worker finds a sent file
// without reading the others. The other inputs of the task cover the entries of the parts.
//
// The result is a tree with the new and changed entries. It begins with a tree.Former for each sent entry that the task has
// replaced or removed. So the receiver needs no record of what it has sent.
package project

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/scagent/scagent/tasks"
)

const partPrefix = ".scagent-project-"

// BytecodeCache is the name of the directories that never travel, in either direction.
const BytecodeCache = "__pycache__"

// Environment is the directory in the HOME of a setup that has the caller's Python with its packages. It may have gigabytes, so
// the processes of a worker share it.
const Environment = ".scagent-venv"

// PartName returns the name of the input for a part.
func PartName(index int) string { return partPrefix + strconv.Itoa(index) }

// IsPart reports whether an input of a task with a project is a part.
func IsPart(in tasks.Input) bool { return strings.HasPrefix(in.Name, partPrefix) }

// Divide separates the parts of a task from its other inputs.
func Divide(t *tasks.Task) (parts []*tasks.Content, others []tasks.Input) {
	if t.Project == nil {
		return nil, t.Inputs
	}

	for i, in := range t.Inputs {
		if IsPart(in) {
			parts = append(parts, &t.Inputs[i].Content)
		} else {
			others = append(others, in)
		}
	}
	return parts, others
}

// AllParts returns the parts of a task and those of its setup.
func AllParts(t *tasks.Task) []*tasks.Content {
	parts, _ := Divide(t)
	if t.Setup == nil {
		return parts
	}

	ofSetup, _ := Divide(&tasks.Task{Project: t.Project, Inputs: t.Setup.Inputs})
	return append(parts, ofSetup...)
}

// Family names all versions of the project of a task, and their results. A host looks among these for the files that it needs.
func Family(t *tasks.Task) string { return t.Owner + "\n" + t.Project.Path }

// ResultName returns the path of an output in its project, or "" for the tree that has the smaller files.
func ResultName(f *tasks.OutputFile) string {
	if f.Mode == tasks.TreeMode || IsKeptChanges(*f) {
		return ""
	}
	return f.Name
}

// StartOf returns the directory in the work directory in which any task starts, or "".
func StartOf(t *tasks.Task) string {
	if t.Project == nil {
		return ""
	}
	return t.Project.Start
}

// Compare orders names as a walk of sorted directories does.
func Compare(a, b string) int {
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/':
			return -1
		case b[i] == '/':
			return 1
		default:
			return cmp.Compare(a[i], b[i])
		}
	}
	return cmp.Compare(len(a), len(b))
}

// RepositoryOf returns the beginning of a name up to its first .git, or "".
func RepositoryOf(name string) string {
	end := -1
	for element := range strings.SplitSeq(name, "/") {
		end += 1 + len(element)
		if spellsGit(element) {
			return name[:end]
		}
	}
	return ""
}

// spellsGit reports whether some file system reads a name as .git. HFS+ ignores format characters. NTFS ignores final dots
// and spaces, and has short names.
func spellsGit(name string) bool {
	withoutFormat := func(r rune) rune {
		if unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}

	name = strings.TrimRight(strings.Map(withoutFormat, name), ". ")
	return strings.EqualFold(name, ".git") || strings.EqualFold(name, "git~1")
}

const requiresPathKey = "scagent-project-path"

// RequirePath keeps a task from the workers that cannot show the path. Nobody can see the paths in a pickle.
func RequirePath(t *tasks.Task) {
	metadata := map[string]string{requiresPathKey: "1"}
	maps.Copy(metadata, t.Metadata)
	t.Metadata = metadata
}

// RequiresPath reports whether RequirePath was called.
func RequiresPath(t *tasks.Task) bool { return t.Project != nil && t.Metadata[requiresPathKey] != "" }

// NeedsPath reports whether a task requires the path of its project, or has it in its command, its setup or a variable.
func NeedsPath(t *tasks.Task) bool {
	if RequiresPath(t) {
		return true
	}

	texts := slices.Concat(t.Argv, []string{t.Shell, t.Interpreter})
	texts = slices.AppendSeq(texts, maps.Values(t.Env))
	texts = slices.AppendSeq(texts, maps.Values(t.SecretEnv))
	for _, arg := range t.Args {
		word, _ := tasks.Word(arg)
		texts = append(texts, word, string(arg))
	}
	if t.Setup != nil {
		texts = append(texts, t.Setup.Line)
	}

	all := withoutQuoting.Replace(strings.Join(texts, "\n"))
	return slices.ContainsFunc(t.Project.Paths(), func(path string) bool {
		withBackslashes := strings.ReplaceAll(path, "/", `\`)
		isOfWindows := !strings.HasPrefix(path, "/")
		return hasPath(all, path) || isOfWindows && hasPath(all, withBackslashes)
	})
}

// withoutQuoting lets a path match however a shell line quotes it.
var withoutQuoting = strings.NewReplacer(`\`, "", `'`, "", `"`, "")

func hasPath(text, path string) bool { return strings.Contains(text, withoutQuoting.Replace(path)) }
