package cmdutil

import (
	"errors"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Connect returns a client for the agent that the command should use: the one at -addr, or else the
// default one.
func (e *Env) Connect(o *Common) (*client.Client, error) {
	c, err := e.Find(o.Addr)
	if err != nil {
		return nil, err
	}
	return c.ByJob(), nil // so that a job's first ID also covers its retries
}

// Find returns a client for the agent at addr. It calls e.FindAgent if that is set, and client.Find
// otherwise.
func (e *Env) Find(addr string) (*client.Client, error) {
	if e.FindAgent != nil {
		return e.FindAgent(addr)
	}
	return client.Find(addr)
}

// MayStart reports whether a command may start a temporary agent after Connect returned err. It may
// if no agent is running and the user didn't ask for a particular one.
func (e *Env) MayStart(o *Common, err error) bool {
	return !e.HasChosenAgent(o) && errors.Is(err, home.ErrNoAgent)
}

// HasChosenAgent reports whether the user chose an agent with -addr or SCAGENT_ADDR.
func (e *Env) HasChosenAgent(o *Common) bool { return o.Addr != "" || e.Getenv("SCAGENT_ADDR") != "" }

// NoteKeepers prints the state of the keepers, except with -q.
func (e *Env) NoteKeepers(k *api.Keepers) {
	level := cmdmsg.Status
	if k.Problem != "" {
		level = cmdmsg.Warning
	}
	e.Messages().Advise(level, "%s", printable.Text(k.Summary()))
}

// NoteJoinError tells the user if the agent has not joined the pool that it was started for.
func (e *Env) NoteJoinError(info *api.Info) {
	if info.JoinError != "" {
		e.Messages().Advise(cmdmsg.Warning, "%s", printable.Text(info.JoinError))
	}
}
