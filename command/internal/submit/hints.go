package submit

import (
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/command/internal/shellwords"
)

// sayEarlyHint warns at submission about a likely mistake in an -at or -every job.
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
		s.Env.Messages().Advise(cmdmsg.Warning, "%s", hint)
	}
}

// sayHint prints a hint if a task failed because a local file wasn't uploaded, or a glob wasn't
// expanded.
func (f *follower) sayHint(e *api.StreamEvent) {
	if f.o.leavesInputUnsent && !f.o.offer.WasTaken() && f.Hint.CouldNotRead(e) {
		f.Out.Flush() // the task's own message comes first
		f.o.warnOfUnsentInput(f.Env)
	}

	words, typed := f.o.Operands, f.o.Operands
	if f.o.Shell != "" {
		words = shellwords.Split(f.o.Shell)
	}
	if f.o.Shell != "" || f.o.Script != "" {
		typed = nil
	}

	namesLocalFiles := !f.o.CallsFunction() && f.o.Git == ""
	if !namesLocalFiles || hints.ForCommandLine(&f.o.Job, e.Result) != "" { // follower.run prints that hint
		return
	}
	f.Hint.Say(f.Out, e, words, typed, f.o.SentFiles(), func(i int) string { return hints.HowToSend(words[i]) })
}
