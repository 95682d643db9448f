package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/windows"

	"github.com/scagent/scagent/tasks"
)

// run starts the program and waits for it. To stop the program, run kills the main process, since
// windows has no signal that asks it to end. Processes that it started are not killed.
func run(ctx context.Context, s *Spec) (Exit, error) {
	path, err := lookup(s)
	if err != nil {
		return Exit{}, err
	}

	stdout := &output{w: s.Stdout, limit: s.Limits.Output}
	stderr := &output{w: s.Stderr, limit: s.Limits.Output}
	cmd := &exec.Cmd{
		Path:        path,
		Args:        s.Argv,
		Env:         s.Env,
		Dir:         s.Dir,
		Stdin:       s.Stdin,
		Stdout:      stdout,
		Stderr:      stderr,
		WaitDelay:   cmp.Or(s.Linger, DefaultLinger),
		SysProcAttr: &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP},
	}

	if s.Nets != nil && s.Nets.guest {
		cmd.SysProcAttr.CreationFlags |= windows.IDLE_PRIORITY_CLASS
	}

	ex := Exit{Started: time.Now()}
	if err := cmd.Start(); err != nil {
		return Exit{}, &Error{Code: tasks.NotExecutable, Err: err, Text: fmt.Sprintf("%s: %v", path, err)}
	}

	exited := make(chan struct{})
	go func() {
		defer close(exited)
		cmd.Wait() // cmd.ProcessState has the result
	}()

	select {
	case <-exited:
	case <-ctx.Done():
		ex.Stopped = Reason(ctx)
	case <-s.Kill:
		ex.Stopped = tasks.StopKill
	}
	if ex.Stopped != 0 {
		cmd.Process.Kill() // an error: it has just exited
		<-exited
	}

	s.closeStdin()
	ex.Finished = time.Now()

	st := cmd.ProcessState
	ex.Status = st.ExitCode()
	ex.User = st.UserTime()
	ex.System = st.SystemTime()
	ex.StdoutBytes = stdout.written
	ex.StderrBytes = stderr.written
	ex.OutputCut = stdout.cut || stderr.cut
	return ex, nil
}

func lookup(s *Spec) (string, error) {
	name := cmp.Or(s.Path, s.Argv[0])
	dirs := []string{s.Dir}
	if !strings.ContainsAny(name, `/\:`) {
		for _, e := range s.Env {
			if k, v, _ := strings.Cut(e, "="); strings.EqualFold(k, "PATH") {
				dirs = filepath.SplitList(v)
			}
		}
	} else if filepath.IsAbs(name) {
		dirs = []string{""}
	}

	var err error
	for _, dir := range dirs {
		var path string
		if path, err = exec.LookPath(filepath.Join(dir, name)); err == nil || errors.Is(err, exec.ErrDot) {
			return path, nil
		}
	}
	return "", &Error{Code: tasks.NotFound, Err: err, Text: name + ": no such program in the PATH of the task"}
}

// MayPass returns true: windows has no numeric user ids, so there is no User.
func (u *User) MayPass(fs.FileInfo) bool { return true }

// Nets keep track of nothing here: Run kills the main process itself.
type Nets struct {
	brood Brood
	guest bool
}

// Yield gives all further programs the lowest priority. It must be called before the first Run.
func (n *Nets) Yield(*slog.Logger) { n.guest = true }

// SetContended does nothing: only linux divides the processor among sessions.
func (n *Nets) SetContended(bool) {}

// LowerNewSessions does nothing, as SetContended.
func (n *Nets) LowerNewSessions() {}

// CPUTime returns 0: the processor time of running tasks is not known here.
func (n *Nets) CPUTime() (used time.Duration, complete bool) { return 0, false }

func (n *Nets) awaitTurn(context.Context, <-chan struct{}) {}

// OpenNets returns empty nets.
func OpenNets(b Brood, _ *User, _ *slog.Logger) (*Nets, error) { return &Nets{brood: b}, nil }

// Brood returns the brood that OpenNets was given.
func (n *Nets) Brood() Brood { return n.brood }

// Close does nothing.
func (n *Nets) Close() error { return nil }

// Kill does nothing.
func (b *Brood) Kill() {}
