package mapcmd

import (
	"fmt"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
)

// sayEarlyHint warns at submission about a likely mistake in an -at or -every job. first is the
// job's first input.
func (m *mapper) sayEarlyHint(first *openJob) {
	if !hints.ComesEarly(&m.o.Job) {
		return
	}

	c := &hints.CommandWords{Outputs: first.outputs.Globs(outputs.Plain, outputs.Temp)}
	hasOwnFiles := len(m.o.each.files) > 0 || len(m.o.each.dir) > 0 || len(m.o.each.stdin) > 0
	if !hasOwnFiles {
		words, typed, how := m.hintWords(first)
		c.Words = words
		c.Typed = typed
		c.How = how
	}

	if hint := hints.Early(&m.o.Job, c); hint != "" {
		m.Env.Messages().Advise(cmdmsg.Warning, "%s", hint)
	}
}

// sayHint prints a hint if a task failed because of a mistake in the command, such as a file that
// wasn't uploaded.
func (m *mapper) sayHint(job *openJob, e *api.StreamEvent) {
	if m.Hint.Said || m.template.name != "" {
		return
	}

	if hint := hints.ForCommandLine(&m.o.Job, e.Result); hint != "" {
		m.Hint.Said = true
		m.Out.Note("%s", hint)
		return
	}

	if m.template.common.Kind == tasks.Git {
		return // the command refers to files in the repository
	}
	if len(m.o.each.files) > 0 { // assume that -in uploaded the files in the command
		m.Hint.Say(m.Out, e, nil, nil, slices.Concat(m.o.SentFiles(), job.own), nil)
		return
	}
	words, typed, how := m.hintWords(job)
	m.Hint.Say(m.Out, e, words, typed, m.o.SentFiles(), how)
}

// hintWords returns the arguments of hints.MissingFiles.Say for the task of an input.
func (m *mapper) hintWords(job *openJob) (words, typed []string, how func(i int) string) {
	words = m.template.task(&job.Input).Argv
	each := m.template.words
	typed = m.o.Operands
	if m.template.common.Shell != "" {
		words = append(shellwords.Split(m.template.line(&job.Input)), job.Text)
		each = nil
		typed = nil
	}

	return words, typed, func(i int) string {
		if words[i] != job.Text && (each == nil || !each[min(i, len(each)-1)].HasReplacement()) {
			return hints.HowToSend(words[i])
		}

		flag := "{}"
		if each != nil && i < len(m.o.Operands) {
			flag = m.o.Operands[i]
		}
		if jobflags.StaysInside(words[i]) {
			return "upload each task's file with -in " + hints.QuoteFlag(flag)
		}
		return fmt.Sprintf("upload each task's file with -in %s, and refer to it as %s in the command", hints.QuoteFlag(flag+":"+jobflags.WithBaseNames(flag)), hints.QuoteFlag(jobflags.WithBaseNames(flag)))
	}
}

// noteUnsentInput warns if there is data on standard input that neither map nor its tasks will
// read.
func (o *mapOptions) noteUnsentInput(e *cmdutil.Env) {
	mayReadIt := o.pipe.on || o.array == nil && slices.ContainsFunc(o.sources, source.isStdin)
	if mayReadIt || o.Flags.IsSet("stdin") || o.CallsFunction() {
		return
	}

	if hints.HasUnreadInput(e) {
		e.Warn("standard input isn't sent to the tasks; hint: give each task a file with: %s", e.LineWith("-stdin", "FILE"))
	}
}
