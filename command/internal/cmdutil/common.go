package cmdutil

import "github.com/scagent/scagent/command/internal/cmdflag"

// Common are the options of all commands that talk to an agent.
type Common struct {
	Addr  string
	JSON  bool
	Quiet bool
	Flags *cmdflag.Set // all flags of the command
}

func (o *Common) Shared() *Common { return o }

func (o *Common) Define(f *cmdflag.Set) {
	o.DefineAddr(f)
	f.Bool(&o.JSON, "json", "print JSON")
	f.Bool(&o.Quiet, "q", "print no messages except errors and warnings about results or lost data")
}

// DefineAddr defines -addr alone, for commands without -json and -q.
func (o *Common) DefineAddr(f *cmdflag.Set) {
	o.Flags = f
	f.StartGroup("Common")
	f.Text(&o.Addr, "addr", "connect to the agent at `ADDRESS`, either unix:///PATH or http://127.0.0.1:PORT (default: SCAGENT_ADDR if set, then your own agent, then the system's agent)")
}

// Report prints the outcome of a command. With -json it prints v. Otherwise it prints a status
// message, unless -q is set.
func (o *Common) Report(e *Env, v any, format string, a ...any) error {
	if o.JSON {
		return e.WriteJSON(v)
	}
	e.Status(format, a...)
	return nil
}
