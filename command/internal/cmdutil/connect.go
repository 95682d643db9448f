package cmdutil

import (
	"errors"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Connect finds the agent that a command uses.
func (e *Env) Connect(o *Common) (*client.Client, error) {
	c, err := e.Find(o.Addr)
	if err != nil {
		return nil, err
	}
	return c.ByJob(), nil // for all commands, the first id of a job stands for its retries too
}

// Find returns the client of an address, as client.Find does.
func (e *Env) Find(addr string) (*client.Client, error) {
	if e.FindAgent != nil {
		return e.FindAgent(addr)
	}
	return client.Find(addr)
}

// MayStart reports whether a command may start an agent of its own after connect returned
// err: no agent runs, and the user named none.
func (e *Env) MayStart(o *Common, err error) bool {
	return !e.HasChosenAgent(o) && errors.Is(err, home.ErrNoAgent)
}

// HasChosenAgent reports whether the user chose an agent.
func (e *Env) HasChosenAgent(o *Common) bool { return o.Addr != "" || e.Getenv("SCAGENT_ADDR") != "" }

// NoteKeepers prints the state of the keepers, except with -q.
func (e *Env) NoteKeepers(k *api.Keepers) {
	level := message.Status
	if k.Problem != "" {
		level = message.Warning
	}
	e.Messages().Advise(level, "%s", printable.Text(k.Summary()))
}

// NoteJoinError tells the user if the agent has not joined the pool that it was started for.
func (e *Env) NoteJoinError(info *api.Info) {
	if info.JoinError != "" {
		e.Messages().Advise(message.Warning, "%s", printable.Text(info.JoinError))
	}
}
