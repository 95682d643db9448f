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
	"time"

	"golang.org/x/sys/windows"

	"github.com/scagent/scagent/tasks"
)

// run starts the program in a job object, and waits for it. To stop the program, run kills all processes of the
// job, since windows has no signal that asks them to end.
func run(ctx context.Context, s *Spec) (Exit, error) {
	if s.Terminal != nil {
		s.closeStdin()
		return Exit{}, errNoTerminals
	}

	cmd, err := newCommand(s)
	if err != nil {
		return Exit{}, err
	}

	stdout := &output{w: s.Stdout, limit: s.Limits.Output}
	stderr := &output{w: s.Stderr, limit: s.Limits.Output}
	cmd.Dir = s.Dir
	cmd.Stdin = s.Stdin
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	if s.Resident {
		cmd.Stdout = s.Stdout
		cmd.Stderr = s.Stderr
	}

	cmd.SysProcAttr.CreationFlags = windows.CREATE_NEW_PROCESS_GROUP | windows.CREATE_SUSPENDED
	if s.Nets != nil && s.Nets.guest {
		cmd.SysProcAttr.CreationFlags |= windows.IDLE_PRIORITY_CLASS
	}

	j, err := newJob()
	if err != nil {
		return Exit{}, jobError(err)
	}
	defer j.close()

	ex := Exit{Started: time.Now()}
	if err := cmd.Start(); err != nil {
		return Exit{}, &Error{Code: tasks.NotExecutable, Err: err, Text: fmt.Sprintf("%s: %v", cmd.Path, err)}
	}
	if err := j.adopt(cmd.Process.Pid); err != nil {
		cmd.Process.Kill() // it has not run any code
		s.closeStdin()
		cmd.Wait()
		return Exit{}, jobError(err)
	}

	shutDoor := s.openDoor("")
	ex.Stopped = awaitEnd(ctx, s, j)
	shutDoor()

	if ex.Stopped == 0 {
		j.awaitEmpty(leftWait)
		ex.Left = j.programs()
	}
	j.kill()

	// No process has the pipes any more, so Wait only copies the rest of the output.
	s.closeStdin()
	cmd.Wait() // cmd.ProcessState has the result
	ex.Finished = time.Now()

	st := cmd.ProcessState
	ex.Status = int(int32(st.ExitCode())) // signed, as in cmd, so that it fits an int on a 32-bit host
	ex.User = st.UserTime()
	ex.System = st.SystemTime()
	ex.StdoutBytes = stdout.written
	ex.StderrBytes = stderr.written
	ex.OutputCut = stdout.cut || stderr.cut
	return ex, nil
}

// awaitEnd waits until the main process has exited. If ctx ends or s.Kill is closed first, it kills
// the job and returns the reason. Otherwise it returns 0.
func awaitEnd(ctx context.Context, s *Spec, j *job) (stopped tasks.StopReason) {
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		j.awaitMain()
	}()

	select {
	case <-exited:
		return 0
	case <-ctx.Done():
		stopped = Reason(ctx)
	case <-s.Kill:
		stopped = tasks.StopKill
	}

	s.announceSignal(Killing)
	j.kill()
	<-exited
	return stopped
}

func jobError(err error) error {
	return &Error{Code: tasks.Internal, Fault: tasks.FaultStart, Err: err, Text: "put the task into a job object: " + err.Error()}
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
	return "", &Error{Code: tasks.NotFound, Err: err, Text: name + ": no such program in the PATH of the task", Cause: noProgram(name)}
}

// MayPass returns true: windows has no numeric user ids, so there is no User.
func (u *User) MayPass(fs.FileInfo) bool { return true }

// Nets tracks nothing on Windows, because each task's job object already contains all of its
// processes.
type Nets struct {
	brood Brood
	guest bool
}

// Yield gives all further programs the lowest priority. It must be called before the first Run.
func (n *Nets) Yield(*slog.Logger) { n.guest = true }

// SetContended does nothing: only linux divides the processor among sessions.
func (n *Nets) SetContended(bool) {}

// LowerNewSessions does nothing, because only Linux divides the processor among sessions.
func (n *Nets) LowerNewSessions() {}

// CPUTime returns 0: the processor time of running tasks is not known here.
func (n *Nets) CPUTime() (used time.Duration, complete bool) { return 0, false }

// NoMemoryLimit returns why Spec.MemoryBytes has no effect.
func (n *Nets) NoMemoryLimit() error { return errors.New("only Linux has cgroups") }

func (n *Nets) awaitTurn(context.Context, <-chan struct{}) {}

// OpenNets returns empty nets.
func OpenNets(b Brood, _ *User, _ *slog.Logger) (*Nets, error) { return &Nets{brood: b}, nil }

// Brood returns the brood that OpenNets was given.
func (n *Nets) Brood() Brood { return n.brood }

// Close does nothing.
func (n *Nets) Close() error { return nil }

// Kill does nothing.
func (b *Brood) Kill() {}
