package submit

import (
	"context"
	"io"
	"os"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/command/internal/submit/internal/offer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
)

// Without -stdin, a task must never mistake the user's input for an empty one. A small file is sent
// anyway. Other input can't simply be read, because a loop around this command may own it. A single
// task in the foreground is offered that input, and gets it when it reads. Any other task gets an
// error if it reads.

// maxUnaskedInputBytes is the size of the largest file on standard input that is sent without -stdin.
const maxUnaskedInputBytes = 16 << 20

// takesUnaskedInput reports whether the flags leave open what the task gets as its standard input.
func (o *Options) takesUnaskedInput() bool {
	return len(o.Flags.Given("stdin", "tty", "task")) == 0 && !o.CallsFunction()
}

// unaskedInput examines standard input, without moving its offset. It returns the contents to send,
// or else whether there may be input that the task doesn't get.
func unaskedInput(stdin io.Reader) (contents io.Reader, isUnsent bool) {
	f, _ := stdin.(*os.File)
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, false
	case hints.IsPipe(info):
		return nil, !hints.PipeHasEnded(f, info)
	case !info.Mode().IsRegular():
		return nil, false
	}

	offset, _ := f.Seek(0, io.SeekCurrent)
	if n, _ := f.ReadAt(make([]byte, 1), offset); n == 0 { // the size says nothing about a file in /proc
		return nil, false
	}

	if offset == 0 && 0 < info.Size() && info.Size() <= maxUnaskedInputBytes {
		return io.NewSectionReader(f, 0, info.Size()), false
	}
	return nil, true
}

// keepInputOffTokenHosts protects a file that is sent unasked, since the user may not know of it. The
// job is left to trusted workers if that does no harm. Otherwise it runs without the file.
func (o *Options) keepInputOffTokenHosts(ctx context.Context, s *sender.Sender, req *api.SubmitRequest) {
	b := s.Builder
	if b.Stdin == nil || o.stdin || req.Target.SecretsToAnyHost {
		return
	}

	probe := *req
	probe.Task = api.TaskSpec(b.Task)
	probe.Task.Stdin = &tasks.Content{Inline: []byte("a placeholder")}
	probe.Wait = time.Nanosecond
	choices, _ := s.Client.DryRun(ctx, probe) // the submission reports an error

	takes := func(hasOnlyToken bool) bool {
		return slices.ContainsFunc(choices.Workers, func(w api.DryRunWorker) bool { return w.Takes && w.TokenOnly == hasOnlyToken })
	}
	if needsTokenHost := takes(true) && (req.Target.Several() || !takes(false)); !needsTokenHost {
		o.skipsTokenHosts = takes(true)
		req.Target.Trusted = true
		return
	}

	b.Task.Stdin = nil
	o.leavesInputUnsent = true
	programs.MarkUnsentInput(&b.Task)
}

// offerInput lets t read the input that isn't sent, if it is the only task of a job that this command follows.
func (o *Options) offerInput(ctx context.Context, s *sender.Sender, t *tasks.Task, target tasks.Target) {
	stdin, isFile := s.Env.Stdin.(*os.File)
	isFollowed := !o.Detach && o.reuser == nil
	if !o.leavesInputUnsent || !isFile || !isFollowed || target.Several() {
		return
	}

	if o.offer = offer.Begin(ctx, s.Client, stdin); o.offer != nil {
		programs.OfferInput(t, o.offer.Name)
	}
}

// endOffer ends the offer of standard input, once the job has ended with an exit status.
func (o *Options) endOffer(e *cmdutil.Env, status int, err error) {
	wasTaken := o.offer.End()
	hasRun := err == nil && status != cmdutil.ExitCancelled

	switch {
	case o.offer == nil:
	case wasTaken && hasRun && status != cmdutil.ExitOK && !o.offer.HasBeenRead() && hints.HasUnreadInput(e):
		e.Note("the task didn't read its standard input, and scagent retry won't send it")
		fallthrough
	case wasTaken, !hasRun:
		o.leavesInputUnsent = false
	}
	o.offer = nil
}

// noteSkippedTokenHosts explains why other workers weren't tried, if a task failed for something
// that one of them might have: its program, or what its setup needs.
func (f *follower) noteSkippedTokenHosts(t *api.TaskStatus) {
	dependsOnWorker := outcome.ExitStatus(t) == cmdutil.ExitNotFound || t.Reason == tasks.SetupFailed
	if f.o.skipsTokenHosts && dependsOnWorker {
		f.Out.Flush() // the task's own message comes first
		f.Env.Note("hosts with a worker token weren't tried, because standard input is a file; "+
			"hint: add </dev/null if the task needs none, or let them have it with: %s", f.Env.LineWith("-stdin"))
	}
}

// noteUnsentInput warns if there is data on standard input that the task won't receive, and reports
// whether there was any. The shell's read takes the task's error for the end of the input.
func (o *Options) noteUnsentInput(e *cmdutil.Env) bool {
	if !o.leavesInputUnsent || !hints.HasUnreadInput(e) {
		return false
	}

	o.warnOfUnsentInput(e)
	return true
}

func (o *Options) warnOfUnsentInput(e *cmdutil.Env) {
	if !o.hasWarnedOfInput {
		o.hasWarnedOfInput = true
		e.Warn("standard input isn't sent to the task; hint: add </dev/null if the task needs none, or send it with: %s", e.LineWith("-stdin"))
	}
}
