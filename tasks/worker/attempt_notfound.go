package worker

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// noteNotFound records in the Cause of a successful outcome which programs its standard error
// reported as not found.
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
	cause.NotFound = strings.TrimSpace(strings.Join(names, " ") + " " + cause.NotFound) // keep the setup's names too
	o.Cause = &cause
}

// hasProgram reports whether the task certainly could have run the program name. If so, a "not
// found" message was about something else with that name.
func (a *attempt) hasProgram(name string) bool {
	if _, hasOwnPath := a.task.Env["PATH"]; hasOwnPath || a.task.Image != nil || strings.ContainsAny(name, `/\`) {
		return false
	}

	file, err := exec.LookPath(name)
	return err == nil && isPublic(file)
}

// isPublic reports whether every user may reach and execute file. Tasks may run as a different user
// from the agent.
func isPublic(file string) bool {
	for ; file != filepath.Dir(file); file = filepath.Dir(file) {
		if info, err := os.Stat(file); err != nil || info.Mode()&0o001 == 0 {
			return false
		}
	}
	return true
}
