package jobs

import (
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/file"
)

// fileRunBy returns the name of the script of t, or "" for a task of another kind.
func fileRunBy(t *tasks.Task) string {
	if t.Kind != tasks.File {
		return ""
	}
	return t.Name
}

// renewInterpreter updates s.Needs after a retry has replaced the script, so that s requires the
// new script's interpreter instead of the old one's. Other needs are kept.
func (svc *Service) renewInterpreter(s *tasks.Submission, old *tasks.Task) {
	if s.Task.Content == old.Content {
		return
	}

	if before, found := svc.interpreterOf(old); found {
		s.Needs = slices.DeleteFunc(slices.Clone(s.Needs), func(name string) bool { return name == before })
	}
	if now, found := svc.interpreterOf(&s.Task); found {
		s.Needs = append(slices.Clip(s.Needs), now)
	}
}

// interpreterOf returns the interpreter that a worker needs for t's script. found is false if t
// runs no script, the script can't be read, or file.Interpreter finds none.
func (svc *Service) interpreterOf(t *tasks.Task) (name string, found bool) {
	if t.Kind != tasks.File || t.Content == nil {
		return "", false
	}

	script, err := openContent(svc.backend, t.Content)
	if err != nil {
		return "", false
	}
	defer script.Close()

	head, err := io.ReadAll(io.LimitReader(script, file.HeadBytes))
	if err != nil {
		return "", false
	}
	return file.Interpreter(t.Name, head, t.Interpreter)
}
