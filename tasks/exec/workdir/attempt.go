package workdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/opaque"
)

// Config says where attempts run, as which user, and with which limits.
type Config struct {
	// Root is the directory of the work directories, an absolute path. It is made if
	// it does not exist. With User, that user must be able to reach it.
	Root string
	// Grace is the time between asking a process to end and killing it, unless its task has one.
	// Default: process.DefaultGrace, 5 s.
	Grace time.Duration
	// Spares lends directories of User to attempts without inputs. nil: each attempt
	// gets a new directory.
	Spares *Spares
	// Layouts keeps the directories of attempts with inputs. nil: all inputs are written for each attempt.
	Layouts *laidout.Cache
	// Projects shows a project at the path of its submitter. nil: tasks see it only in their work directories.
	Projects *Projects
	// HomeCaches keeps the caches in HOME for the next task of a project. nil: they end with each task.
	HomeCaches *HomeCaches

	// Shortcut makes the path of TMPDIR short. nil: it is below Root.
	Shortcut *Shortcut
	Nets     *process.Nets  // nil: none
	User     *process.User  // nil: the agent's own
	Limits   process.Limits // of each process
	// Env has the variables that this host gives to all tasks, see HostEnv.
	Env map[string]string
	// Environments runs the attempts that have a Setup or an Image. nil: they are refused.
	Environments Environments
}

// Run makes the work directory of an attempt with its inputs, calls do, adds the
// outputs to the outcome of do, and removes the directory. do gets a spec with the task's
// command, if it has one. The spec's Dir is Task.Dir or else the work directory.
func Run(ctx context.Context, cfg *Config, a *tasks.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	if a.Task.Project != nil {
		return runInProject(ctx, cfg, a, do)
	}
	if hasEnvironment(a.Task) {
		return runInEnvironment(ctx, cfg, a, do)
	}

	if a.Task.Dir != "" {
		if err := CheckDir(a.Task.Dir); err != nil {
			out := process.Failure(ctx, err)
			out.Fault = tasks.FaultStart // other workers may have the directory
			return out
		}
	}

	if RunsInProject(a.Task) {
		return RunIn(ctx, cfg, a, View{Sub: ProjectName}, do)
	}
	if keepsModulesInTmp(a.Task) {
		return RunIn(ctx, cfg, a, View{}, do)
	}

	l, err := cfg.takeLayout(ctx, a, nil)
	if err != nil {
		return unready(ctx, err)
	}

	var d *Dir
	if s := cfg.Spares; s != nil && mayUseSpare(a.Task) {
		d = s.lend()
		defer s.done()
	}
	if d == nil {
		d, err = create(cfg.Root, a, l)
	}
	if err != nil {
		l.abandon()
		return unready(ctx, err)
	}

	remains := kept.Of(ctx, a)
	defer cleanUp(remains, d.Remove, &out)

	d.cfg = cfg
	d.link = cfg.Shortcut.link(d.base, d.link)
	if d.spare != nil {
		d.spare.dir.link = d.link
	} else {
		defer remains.CleanUp(func() { os.Remove(d.link) }) // fails if the directory has no link
	}

	return d.run(ctx, a, do)
}

func hasEnvironment(t *tasks.Task) bool { return t.Setup != nil || t.Image != nil }

// keepsModulesInTmp reports whether a task belongs to the package for Python. That writes the caller's modules to TMPDIR,
// which must then lie outside of the work directory.
func keepsModulesInTmp(t *tasks.Task) bool { return opaque.IsOfPythonPackage(t) }

// mayUseSpare reports whether a task begins in an empty directory, and gives it back at its end.
func mayUseSpare(t *tasks.Task) bool {
	return !hasInputs(t) && t.Checkpoint == nil && t.KeepFailed == 0
}

// run fills the directory, calls do, and adds the outputs to its outcome.
func (d *Dir) run(ctx context.Context, a *tasks.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	if d.layout != nil {
		defer func() {
			d.Close() // Windows moves no open directory
			traces := d.layout.end(ctx, a, out)
			d.noteTraces(&out, a.Task, traces)
		}()
	}

	s, err := d.cfg.fill(ctx, d, a)
	if err != nil {
		return unready(ctx, err)
	}
	if c, ok := s.Stdin.(io.Closer); ok {
		defer c.Close()
	}

	if a.Task.Project != nil {
		d.linkCaches(ctx, a.Task, s)
		defer d.caches.close()

		if err := d.enterProject(ctx, a.Task, s); err != nil {
			return unready(ctx, err)
		}
		defer kept.Of(ctx, a).CleanUp(s.Box.Close)
	}
	d.Offer(kept.Of(ctx, a), s)

	var in stdinStream
	if a.Task.StdinStream != "" {
		addTerminal(s, a)
		in.ReadCloser = s.Stdin.(io.ReadCloser) // of Attempt.Open
		s.Stdin = &in
	}

	return d.RunAndExplain(ctx, a, s, func() tasks.Outcome {
		out := do(d, s)
		if err := in.broken(); err != nil && out.Code == tasks.OK {
			out.Code = tasks.Failed
			out.Text = err.Error()
			out.Cause = nil
		}

		d.ran = s
		return out
	})
}

// stdinStream is a live standard input. It remembers a read error, which a program
// cannot distinguish from the end of the input.
type stdinStream struct {
	io.ReadCloser
	end atomic.Pointer[error] // the first read error; errClosed if Close came first
}

var errClosed = errors.New("the program has ended")

func (r *stdinStream) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		broken := fmt.Errorf("standard input was interrupted: %w", err)
		r.end.CompareAndSwap(nil, &broken)
	}
	return n, err
}

// Close is called when the program has ended. Later read errors do not matter: the
// program did not want the rest.
func (r *stdinStream) Close() error {
	r.end.CompareAndSwap(nil, &errClosed)
	return r.ReadCloser.Close()
}

func (r *stdinStream) broken() error {
	if err := r.end.Load(); err != nil && *err != errClosed {
		return *err
	}
	return nil
}

// unready returns the outcome of an attempt whose directory could not be prepared. None of
// its programs ran, so another worker can try the task. This worker can try it later if it
// has run out of files, processes or memory.
func unready(ctx context.Context, err error) tasks.Outcome {
	if errors.Is(err, laidout.ErrPostponed) { // the worker ignores the outcome, and calls the runner again
		return tasks.Outcome{}
	}

	out := process.Failure(ctx, err)
	if out.Code == tasks.Internal && process.Exhausted(err) {
		out.Code = tasks.Busy
	}
	return out
}

// fill puts the inputs into the directory and returns the spec of a process in it.
func (c *Config) fill(ctx context.Context, d *Dir, a *tasks.Attempt) (*process.Spec, error) {
	env, err := d.Env(a)
	if err != nil {
		return nil, err
	}

	parts, err := shellParts(a.Task)
	if err != nil {
		return nil, err
	}

	if err := d.Place(ctx, a); err != nil {
		return nil, err
	}

	stdin, err := Stdin(ctx, a)
	if err != nil {
		return nil, err
	}

	argv := a.Task.Argv
	if line := a.Task.Shell; line != "" {
		argv = shellCall(a.Task.Interpreter, line)
	}
	return &process.Spec{
		Argv:          argv,
		ShellParts:    parts,
		Env:           env,
		Dir:           cmp.Or(a.Task.Dir, d.Shown()),
		Stdin:         stdin,
		Stdout:        a.Stdout,
		Stderr:        a.Stderr,
		Marks:         Marks(a),
		MemoryBytes:   a.MemoryBytes,
		Kill:          a.Kill,
		Nets:          c.Nets,
		User:          c.User,
		Limits:        c.Limits,
		Grace:         cmp.Or(a.Task.Grace, c.Grace),
		GraceForGroup: a.Task.Grace > 0,
	}, nil
}

// shellCall returns the command that runs a line. shell is empty for the worker's own.
func shellCall(shell, line string) []string {
	switch {
	case shell == "":
		return process.Shell(line)
	case filepath.Base(shell) == "bash": // it reads ~/.bashrc if it seems to be started by sshd
		return []string{shell, "--norc", "-c", line}
	}
	return []string{shell, "-c", line}
}

// shellParts returns the parts of the task's shell line if this worker has to quote its values, and otherwise nil.
func shellParts(t *tasks.Task) ([]tasks.ShellPart, error) {
	if t.Shell == "" || t.Interpreter != "" || runtime.GOOS != "windows" {
		return nil, nil
	}

	parts, err := t.ShellParts()
	if err != nil {
		return nil, process.BadInput("%v", err)
	}
	return parts, nil
}

// CollectInto adds the task's outputs to the outcome of a program that has ended by
// itself or was stopped, but not killed. If the program succeeded but outputs are missing or incomplete, the attempt
// has failed. A program that failed keeps its own failure.
func (d *Dir) CollectInto(ctx context.Context, a *tasks.Attempt, out *tasks.Outcome) {
	d.hasFailed = kept.IsFailure(out.Code)
	if a.Task.Project != nil && d.baseline == nil { // neither a setup nor a resident process returns changes
		return
	}

	changes := d.keepChanges(ctx, a, out.Code) // first, because it moves no file away
	collectInto(ctx, a, out, d.Collect)
	out.Outputs = append(out.Outputs, changes...)
}

func collectInto(ctx context.Context, a *tasks.Attempt, out *tasks.Outcome, collect func(context.Context, *tasks.Attempt) (Collected, error)) {
	if !hasResults(a.Task, out.Code) {
		return
	}
	switch out.Code {
	case tasks.OK, tasks.Exit, tasks.Signalled, tasks.Failed: // Failed: the output was cut
	case tasks.Timeout, tasks.Cancelled: // ctx has ended too
		if !wantsSavedFiles(ctx, a) {
			return
		}

		var cancel context.CancelFunc
		ctx, cancel = untilKilled(ctx, a)
		defer cancel()
	default:
		return
	}

	if out.Code != tasks.OK {
		a = afterFailure(a, appliesAlways(a.Task, out.Code))
	}

	got, err := collect(ctx, a)
	out.Outputs = got.Files
	if out.Code != tasks.OK {
		return
	}

	if a.Task.Entrypoint && a.Task.Project == nil && len(got.Missing) > 0 {
		got.Notes = append(got.Notes, "hint: write outputs to /task, because the program ran in the image's WORKDIR")
	}

	switch {
	case err != nil:
		failed := process.Failure(ctx, cmp.Or(context.Cause(ctx), err)) // a stop can break any step
		out.Code = failed.Code
		out.Text = failed.Text
		out.Cause = failed.Cause
		out.Fault = tasks.Blame(failed.Code, true)
	case len(got.Missing) > 0 || got.Incomplete:
		out.Code = tasks.Failed
		out.Text = got.Text()
		out.Cause = nil
		out.Fault = tasks.FaultTask
	case got.Text() != "":
		out.Text = strings.TrimSuffix(got.Text()+"; "+out.Text, "; ")
		out.Cause = withoutCode(out.Cause) // commands print a remark with a code once, but these notes for each task
	}

	if out.Code == tasks.OK {
		out.Temp = got.Temp
	}
}

// hasResults reports whether files are collected after a program has ended with a code.
func hasResults(t *tasks.Task, code tasks.Code) bool {
	if t.Project != nil {
		return code == tasks.OK || len(t.OutputsAlways) > 0 || appliesAlways(t, code)
	}
	return len(t.CollectedOutputs()) > 0
}

// withoutCode returns the other facts of c, or nil.
func withoutCode(c *tasks.Cause) *tasks.Cause {
	rest := c.OrZero()
	rest.Code = ""
	if rest == (tasks.Cause{}) {
		return nil
	}
	return &rest
}

// untilKilled returns a context for the files of a stopped attempt. It ends when the attempt is killed, and not with ctx.
func untilKilled(ctx context.Context, a *tasks.Attempt) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))

	kill := a.Kill // the goroutine may outlive the runner, and the worker uses a again
	go func() {
		select {
		case <-kill:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// wantsSavedFiles reports whether the submitter of a stopped attempt gets its files. ctx has ended.
func wantsSavedFiles(ctx context.Context, a *tasks.Attempt) bool {
	return !isKilled(ctx, a) && process.Reason(ctx) != tasks.StopSuperfluous
}

// isKilled reports whether a stopped attempt has lost its grace. ctx has ended.
func isKilled(ctx context.Context, a *tasks.Attempt) bool {
	select {
	case <-a.Kill:
		return true
	default:
		return process.Reason(ctx) == tasks.StopKill
	}
}
