package schedule

import (
	"hash/maphash"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
)

// This file matches Python and Node tasks, and remembers which workers have a warm process for them.

// calleeKey is the part of a class key that applies to Python and Node tasks.
type calleeKey struct {
	inRepository bool
	fromPath     bool   // the interpreter is the usual one in the worker's PATH
	version      string // the interpreter's version; empty accepts any
}

func calleeKeyOf(t *tasks.Task) calleeKey {
	if t.Callee == nil {
		return calleeKey{}
	}

	mayBringInterpreter := t.Setup != nil || t.Image != nil
	choosesInterpreter := t.Interpreter != "" || t.Env["PATH"] != ""
	return calleeKey{
		inRepository: t.URL != "",
		fromPath:     !mayBringInterpreter && !choosesInterpreter,
		version:      t.Callee.Version,
	}
}

// calleeMismatch returns why w can't call c's Python or Node function, judging by what w
// advertises. The worker detects any other problems when it starts the interpreter.
func (c *Class) calleeMismatch(w *Worker) tasks.Mismatch {
	k := &c.key.callee
	switch {
	case k.inRepository && !slices.Contains(w.Info.Kinds, tasks.Git):
		return tasks.Mismatch{Code: tasks.MismatchKind, Needs: string(tasks.Git)}
	case !k.fromPath:
		return tasks.Mismatch{}
	case c.key.kind == tasks.Python:
		return pythonMismatch(&w.Info, k.version)
	case !slices.Contains(w.Info.Interpreters, "node"):
		return tasks.Mismatch{Code: tasks.MismatchInterpreter, Needs: "node"}
	}
	return tasks.Mismatch{}
}

// pythonMismatch returns a mismatch if w has no Python of the given version. An empty version
// accepts any.
func pythonMismatch(w *dispatch.Worker, version string) tasks.Mismatch {
	if version == "" || len(w.Pythons) == 0 {
		if slices.Contains(w.Interpreters, "python3") || slices.Contains(w.Interpreters, "python") {
			return tasks.Mismatch{}
		}
		return tasks.Mismatch{Code: tasks.MismatchInterpreter, Needs: "python3"}
	}

	for _, has := range w.Pythons { // 3.12 may fit both 3 and 3.12.1
		if strings.HasPrefix(has+".", version+".") || strings.HasPrefix(version, has+".") {
			return tasks.Mismatch{}
		}
	}
	return tasks.Mismatch{Code: tasks.MismatchInterpreter, Needs: "python" + version, Has: strings.Join(w.Pythons, ", ")}
}

// processOf returns an id for the interpreter process that would serve a task, or 0 if the task
// needs none. The id only guides a preference, so it is less exact than the key that the worker
// itself uses.
func processOf(sub *tasks.Submission) environmentID {
	t := &sub.Task
	if t.Callee == nil {
		return 0
	}

	var h maphash.Hash
	h.SetSeed(environmentSeed)
	maphash.WriteComparable(&h, environmentOf(t))
	for _, text := range []string{sub.Options.Owner, t.Callee.File, t.Callee.Version, t.Interpreter, t.URL} {
		h.WriteString(text)
	}

	for i := range t.Inputs {
		if in := &t.Inputs[i]; !slices.Contains(t.Callee.OwnInputs, in.Name) {
			h.WriteString(in.Blob)
			h.Write(in.Inline)
		}
	}
	if t.Tree != nil && len(t.Callee.OwnInputs) == 0 { // otherwise it may differ between the calls
		h.WriteString(t.Tree.Blob)
		h.Write(t.Tree.Inline)
	}
	return environmentID(h.Sum64() | 1)
}
