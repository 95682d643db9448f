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
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/exec/offered"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/shortcut"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// Config says where attempts run, as which user, and with which limits.
type Config struct {
	// Root is the absolute path of the directory that contains the work directories. It is created
	// if necessary. If User is set, that user must be able to reach it.
	Root string
	// Grace is the time between asking a process to end and killing it, unless the task sets its
	// own. The default is process.DefaultGrace, 5 s.
	Grace time.Duration
	// Spares lends reusable empty directories, owned by User, to attempts without inputs. If it is
	// nil, each attempt gets a new directory.
	Spares *Spares
	// Layouts caches the directories of attempts with inputs. If it is nil, all inputs are written
	// for each attempt.
	Layouts *laidout.Cache
	// Projects mounts a project at the path that it has on the submitter's host. If it is nil,
	// tasks see the project only in their work directories.
	Projects *Projects
	// Follow opens a tree with a manifest while execution.Attempt.Open is still downloading it. It may be nil.
	Follow func(ctx context.Context, tree string) (io.ReadCloser, error)
	// HomeCaches preserves the caches in HOME for a project's next task. If it is nil, they are
	// deleted with each task.
	HomeCaches *HomeCaches

	// Shortcut gives TMPDIR a short path. If it is nil, tasks get the full path below Root.
	Shortcut *shortcut.Links
	Nets     *process.Nets  // may be nil
	User     *process.User  // the user that tasks run as, or nil for the agent's user
	Limits   process.Limits // apply to each process
	// Env contains the variables that this host gives to all tasks. HostEnv filters them.
	Env map[string]string
	// AllowsVariable reports whether a task may inherit a variable. If it is nil, all are allowed.
	AllowsVariable func(name string) bool
	// Image describes the image in which the attempts run. It is nil if they run on the host.
	Image Image
	// Submitters supplies offered standard input. If it is nil, tasks can't read such input.
	Submitters offered.Submitters
	// Environments runs the attempts that have a Setup or an Image. If it is nil, such attempts are
	// refused.
	Environments Environments
}

// Image answers questions about the container image of an attempt.
type Image interface {
	Sets(variable string) bool
	HasPath(path string) bool
}

// Run creates an attempt's work directory with its inputs, calls do, adds the outputs to do's
// outcome, and removes the directory. do gets a spec with the task's command, if it has one. The
// spec's Dir is Task.Dir if that is set, and otherwise the work directory. In a project, it is the
// subdirectory Project.Start.
func Run(ctx context.Context, cfg *Config, a *execution.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	if err := cfg.Layouts.Claim(ctx, needOf(a)); err != nil {
		return unready(ctx, err)
	}
	if a.HasSpace != nil {
		a.HasSpace()
	}

	out := runClaimed(ctx, cfg, a, do)
	if cfg.isCrowdedOut(a, &out) {
		return handedBack(laidout.ErrNoSpace)
	}
	return out
}

// runClaimed implements Run for an attempt that has claimed its disk space.
func runClaimed(ctx context.Context, cfg *Config, a *execution.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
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
	if opaque.IsOfPythonPackage(a.Task) { // it writes the caller's modules to TMPDIR, which must be outside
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
	d.useShortcut(cfg.Shortcut)
	if d.spare == nil {
		defer remains.CleanUp(func() { os.Remove(d.link) }) // fails if the directory has no link
	}

	return d.run(ctx, a, do)
}

func hasEnvironment(t *tasks.Task) bool { return t.Setup != nil || t.Image != nil }

// mayUseSpare reports whether a task begins in an empty directory, and gives it back at its end.
func mayUseSpare(t *tasks.Task) bool { return !hasInputs(t) && leavesNoDirectory(t) }

// leavesNoDirectory reports whether a task's directories are needed only while its program runs.
func leavesNoDirectory(t *tasks.Task) bool { return t.Checkpoint == nil && t.KeepFailed == 0 }

// run fills the directory, calls do, and adds the outputs to its outcome.
func (d *Dir) run(ctx context.Context, a *execution.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) (out tasks.Outcome) {
	if d.layout != nil {
		defer func() {
			d.Close() // Windows can't move an open directory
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
		defer d.caches.Close()

		if err := d.enterProject(ctx, a.Task, s); err != nil {
			return unready(ctx, err)
		}
		defer kept.Of(ctx, a).CleanUp(s.Box.Close)
	}
	defer kept.Of(ctx, a).CleanUp(d.keepKernels(ctx, a, s))

	if a.Task.Project != nil {
		if err := d.inheritVariables(a.Task, s); err != nil {
			return unready(ctx, err)
		}
	}
	d.Offer(kept.Of(ctx, a), s)

	var in stdinStream
	if a.Task.StdinStream != "" {
		addTerminal(s, a)
		in.ReadCloser = s.Stdin.(io.ReadCloser) // it comes from Attempt.Open
		s.Stdin = &in
	}

	return d.RunAndExplain(ctx, a, s, func() tasks.Outcome {
		out := d.runWithCacheDirs(ctx, a, s, func() tasks.Outcome {
			return d.runWithOfferedInput(ctx, a, s, do)
		})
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

// unready returns the outcome of an attempt whose directory couldn't be prepared. None of its
// programs ran, so another worker can try the task. If this worker merely ran out of files,
// processes or memory, the outcome is Busy, so that it can try again later too.
func unready(ctx context.Context, err error) tasks.Outcome {
	if errors.Is(err, laidout.ErrNoSpace) {
		return handedBack(err)
	}

	out := process.Failure(ctx, err)
	if out.Code == tasks.Internal && process.Exhausted(err) {
		out.Code = tasks.Busy
	}
	return out
}

// fill puts the inputs into the directory and returns the spec of a process in it.
func (c *Config) fill(ctx context.Context, d *Dir, a *execution.Attempt) (*process.Spec, error) {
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

// shellCall returns the arguments that run a command line with the given shell, or with the
// worker's default shell if shell is empty.
func shellCall(shell, line string) []string {
	switch {
	case shell == "":
		return process.Shell(line)
	case filepath.Base(shell) == "bash": // it reads ~/.bashrc if it seems to be started by sshd
		return []string{shell, "--norc", "-c", line}
	}
	return []string{shell, "-c", line}
}

// shellParts returns the parts of the task's shell command if this worker has to quote the values
// in it, which happens only on Windows. Otherwise it returns nil.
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

// CollectInto adds the task's outputs to the outcome of a program that ended by itself or was
// stopped, but not killed. If the program succeeded but outputs are missing or incomplete, it turns
// the outcome into a failure. If the program failed, its own failure is kept.
func (d *Dir) CollectInto(ctx context.Context, a *execution.Attempt, out *tasks.Outcome) {
	d.hasFailed = kept.IsFailure(out.Code)
	if a.Task.Project != nil && d.baseline == nil { // neither a setup nor a resident process returns changes
		return
	}

	changes := d.keepChanges(ctx, a, out.Code, d.Collect) // first, because collecting outputs moves files away
	collectInto(ctx, a, out, d.Collect)
	out.Outputs = append(out.Outputs, changes.Files...)
	out.Temp = append(out.Temp, changes.Temp...)
}

func collectInto(ctx context.Context, a *execution.Attempt, out *tasks.Outcome, collect collectFunc) {
	if !hasResults(a.Task, out.Code) {
		return
	}
	switch out.Code {
	case tasks.OK, tasks.Exit, tasks.Signalled, tasks.Failed: // Failed means that the program's output was cut off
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
		failed := process.Failure(ctx, cmp.Or(context.Cause(ctx), err)) // a stop can make any step fail, so report the stop
		out.Code = failed.Code
		out.Text = failed.Text
		out.Cause = failed.Cause
		out.Fault = execution.Blame(failed.Code, true)
	case len(got.Missing) > 0 || got.Incomplete:
		out.Code = tasks.Failed
		out.Text = got.Text()
		out.Cause = nil
		out.Fault = tasks.FaultTask
	case got.Text() != "":
		out.Text = strings.TrimSuffix(got.Text()+"; "+out.Text, "; ")
		out.Cause = withoutCode(out.Cause) // the CLI prints a note with a code only once, but these are per task
	}

	if out.Code == tasks.OK {
		out.Temp = got.Temp
	}
}

// hasResults reports whether any files must be collected after t's program has ended with the given
// code.
func hasResults(t *tasks.Task, code tasks.Code) bool {
	if t.Project != nil {
		return code == tasks.OK || len(t.OutputsAlways) > 0 || appliesAlways(t, code)
	}
	return len(outputs.Collected(t)) > 0
}

// withoutCode returns a copy of c with its Code cleared, or nil if no other field is set.
func withoutCode(c *tasks.Cause) *tasks.Cause {
	rest := c.OrZero()
	rest.Code = ""
	if rest == (tasks.Cause{}) {
		return nil
	}
	return &rest
}

// untilKilled returns a context for collecting the files of a stopped attempt. It outlives ctx, and
// ends when the attempt is killed.
func untilKilled(ctx context.Context, a *execution.Attempt) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))

	kill := a.Kill // the goroutine may outlive the runner, after which the worker reuses a
	go func() {
		select {
		case <-kill:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// wantsSavedFiles reports whether the files of a stopped attempt should still be sent to the
// submitter. Call it only after ctx has ended.
func wantsSavedFiles(ctx context.Context, a *execution.Attempt) bool {
	return !isKilled(ctx, a) && process.Reason(ctx) != tasks.StopSuperfluous
}

// isKilled reports whether a stopped attempt has been killed, and so has no grace period left. Call
// it only after ctx has ended.
func isKilled(ctx context.Context, a *execution.Attempt) bool {
	select {
	case <-a.Kill:
		return true
	default:
		return process.Reason(ctx) == tasks.StopKill
	}
}
