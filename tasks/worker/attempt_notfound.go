package worker

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// noteNotFound sets tasks.Cause.NotFound.
func (a *attempt) noteNotFound(o *tasks.Outcome) {
	out := a.out.Load()
	if out == nil || o.Code != tasks.OK {
		return
	}

	names := slices.DeleteFunc(out.complaints.Names(), a.hasProgram)
	if len(names) == 0 {
		return
	}

	cause := o.Cause.OrZero()
	cause.NotFound = strings.TrimSpace(strings.Join(names, " ") + " " + cause.NotFound) // those of its setup
	o.Cause = &cause
}

// hasProgram reports whether the task certainly could start a program. Its message was then about something else of that name.
func (a *attempt) hasProgram(name string) bool {
	if _, hasOwnPath := a.task.Env["PATH"]; hasOwnPath || a.task.Image != nil || strings.ContainsAny(name, `/\`) {
		return false
	}

	file, err := exec.LookPath(name)
	return err == nil && isPublic(file)
}

// isPublic reports whether any user may reach and run a file. Tasks may have another user than the agent.
func isPublic(file string) bool {
	for ; file != filepath.Dir(file); file = filepath.Dir(file) {
		if info, err := os.Stat(file); err != nil || info.Mode()&0o001 == 0 {
			return false
		}
	}
	return true
}
