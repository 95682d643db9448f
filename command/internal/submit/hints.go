package submit

import (
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/command/internal/shellwords"
)

// sayEarlyHint prints the hint for a job of submit, if there is one.
func sayEarlyHint(s *sender.Sender, o *Options) {
	if !hints.ComesEarly(&o.Job) {
		return
	}

	c := &hints.CommandWords{Words: o.Operands, Typed: o.Operands, Outputs: slices.Concat(o.Outputs, o.Temp)}
	if o.Shell != "" {
		c.Words = shellwords.Split(o.Shell)
	}
	if o.Shell != "" || o.Script != "" {
		c.Typed = nil
	}
	c.How = func(i int) string { return hints.HowToSend(c.Words[i]) }

	if hint := hints.Early(&o.Job, c); hint != "" {
		s.Env.Messages().Advise(message.Warning, "%s", hint)
	}
}

// sayHint prints how to send a file that is missing on the worker, or to use a pattern there.
func (f *follower) sayHint(e *api.StreamEvent) {
	words, typed := f.o.Operands, f.o.Operands
	if f.o.Shell != "" {
		words = shellwords.Split(f.o.Shell)
	}
	if f.o.Shell != "" || f.o.Script != "" {
		typed = nil
	}

	namesLocalFiles := !f.o.CallsFunction() && f.o.Git == ""
	if !namesLocalFiles || hints.ForCommandLine(&f.o.Job, e.Result) != "" { // run prints that one
		return
	}
	f.Hint.Say(f.Out, e, words, typed, f.o.SentFiles(), func(i int) string { return hints.HowToSend(words[i]) })
}

// noteUnsentInput says that the task does not get the data on standard input, and reports whether there is any.
func (o *Options) noteUnsentInput(e *cmdutil.Env) bool {
	takesInput := len(o.Flags.Given("stdin", "tty", "task")) == 0 && !o.CallsFunction()
	if !takesInput || !hints.HasUnreadInput(e) {
		return false
	}

	e.Messages().Advise(message.Warning, "standard input isn't sent to the task; hint: send it with: %s", e.LineWith("-stdin"))
	return true
}
