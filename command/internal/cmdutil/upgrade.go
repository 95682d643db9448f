package cmdutil

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/store/release"
)

// CheckRelease returns an error with the code too_old if this command can't work with the agent
// that info describes, or can't give it the task t.
func CheckRelease(info *api.Info, t *tasks.Task) error {
	n := release.Number(info.Release)
	err := release.Check(info.Name, n)
	if err == nil && inherited.AreRequired(t) {
		err = release.CheckInheritance(info.Name, n)
	}

	if err != nil {
		return &api.Error{Code: api.CodeTooOld, Message: err.Error(), Status: http.StatusConflict}
	}
	return nil
}

// HasUnknownField reports whether an agent has rejected a request because it doesn't know one of
// its fields. During an upgrade, a command can be newer than the agent that it calls.
func HasUnknownField(err error) bool {
	var rejected *api.Error
	return errors.As(err, &rejected) && rejected.UnknownField != ""
}

// WithUpgradeHint adds a hint to err if HasUnknownField applies. It returns other errors unchanged.
func WithUpgradeHint(err error) error {
	if !HasUnknownField(err) {
		return err
	}
	return fmt.Errorf("%w; hint: upgrade and restart this host's agent and the agent that stores the job", err)
}
