// Package project defines the conventions that the submitter and the worker share for a
// tasks.Project, the directory that -project copies to workers.
//
// A project's files are stored in a tree, which is an input of the task with a reserved name. Unless
// the project is small, the tree has a manifest (filetree.Manifest), so only new files are stored
// and transferred. It lists the entries in the order of [Compare], without hard links. The task's
// other inputs override entries of the same name.
//
// A task may have several such trees, called parts, which continue each other. That is how a setup
// gets a project. Jobs from release 12 always have parts, and may have loose files too (loose.go).
//
// The result is a tree with the new and changed entries. It begins with a tree.Former for each
// uploaded entry that the task has replaced or removed, so the receiver needs no record of what it
// sent.
package project

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

const partPrefix = ".scagent-project-"

// BytecodeCache is the name of Python's bytecode directories, which are never uploaded or
// downloaded.
const BytecodeCache = "__pycache__"

// CacheTag is the file by which programs mark a directory whose files they can make again.
const CacheTag = "CACHEDIR.TAG"

// Environment is the directory, in a setup's HOME, that contains the caller's Python and its
// packages. It may take up gigabytes, so a worker's processes share it.
const Environment = ".scagent-venv"

// PartName returns the reserved input name for a part, which is one of the archives that store a
// project's files.
func PartName(index int) string { return partPrefix + strconv.Itoa(index) }

// IsPart reports whether in, an input of a task with a project, is one of the archives that store
// the project's files.
func IsPart(in tasks.Input) bool { return strings.HasPrefix(in.Name, partPrefix) }

// Divide splits the inputs of t into the parts (the archives that store its project) and the other
// inputs.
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

// AllParts returns the project archives of t, followed by the project archives of its setup.
func AllParts(t *tasks.Task) []*tasks.Content {
	parts, _ := Divide(t)
	if t.Setup == nil {
		return parts
	}

	ofSetup, _ := Divide(&tasks.Task{Added: tasks.Added{Project: t.Project}, Inputs: t.Setup.Inputs})
	return append(parts, ofSetup...)
}

// Family returns a key that is shared by all versions of t's project and by their results. A host
// searches the members of a family for the files that it needs.
func Family(t *tasks.Task) string { return t.Owner + "\n" + t.Project.Path }

// ResultName returns the path of the output f within the project. It returns "" for the tree that
// bundles the smaller files, and for KeptChanges.
func ResultName(f *tasks.OutputFile) string {
	if f.Mode == tasks.TreeMode || IsKeptChanges(*f) {
		return ""
	}
	return f.Name
}

// StartOf returns the directory in which t starts, relative to its work directory. It returns "" if
// t has no project.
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

// RepositoryOf returns the prefix of the path name up to and including its first .git element, or
// "" if there is none.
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

// RequirePath restricts t to workers that can mount the project at its original path. It is for
// tasks in which scagent can't detect the path, such as calls with a pickle.
func RequirePath(t *tasks.Task) {
	t.Notes = t.Notes.With(taskmeta.RequiresPath, "1")
}

// RequiresPath reports whether RequirePath was called.
func RequiresPath(t *tasks.Task) bool {
	return t.Project != nil && t.Notes[taskmeta.RequiresPath] != ""
}

// NeedsPath reports whether t needs its project at the original path, either because RequirePath
// was called, or because the path appears in its command, its setup or a variable.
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

// withoutQuoting strips quotes and backslashes, so that a path matches however a shell command
// quotes it.
var withoutQuoting = strings.NewReplacer(`\`, "", `'`, "", `"`, "")

func hasPath(text, path string) bool { return strings.Contains(text, withoutQuoting.Replace(path)) }
