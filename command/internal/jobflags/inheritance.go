package jobflags

import (
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/inherit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
)

// InheritVariables gives t the user's environment variables, if the job has a project. By default it
// does so only if the pool has a secret, because others could read the values in an open pool.
func (o *Job) InheritVariables(e *cmdutil.Env, t *tasks.Task, isSecured bool) {
	isWanted := isSecured || o.Local.Private
	if o.Flags.IsSet("inherit-env") {
		isWanted = o.inheritsEnv
	}
	if !isWanted || o.located == nil {
		return
	}

	isGiven := func(name string) bool {
		_, isPlain := t.Env[name]
		_, isSecret := t.SecretEnv[name]
		return isPlain || isSecret
	}
	o.Inherited = o.shell(e).Variables(isGiven)
	if o.Local.Private { // a path means the same here, even if it doesn't exist yet
		o.Inherited.Paths = nil
	}
	inherited.Set(t, o.Inherited)
}

// Credentials lists the user's variables that may contain a credential.
func (o *Job) Credentials(e *cmdutil.Env) []string {
	return o.shell(e).Credentials()
}

func (o *Job) shell(e *cmdutil.Env) *inherit.Shell {
	var entries []string
	if e.Environ != nil {
		entries = e.Environ()
	}

	if o.located == nil {
		return inherit.NewShell(entries, nil)
	}
	return inherit.NewShell(entries, o.located.Paths())
}
