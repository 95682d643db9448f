package process

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

type boxInit = sandbox.Init

// boxedProgram is the part of a Spec that the helper process of a Box needs.
type boxedProgram struct {
	Argv, Env  []string
	Path, Dir  string
	Limits     Limits
	BrandLimit uint64
	OnTerminal bool

	ExtraFiles int // the number of Spec.ExtraFiles
}

// boxedError is the form in which the helper process sends an Error to the agent.
type boxedError struct {
	Code  tasks.Code
	Text  string
	Fault tasks.Fault
	Errno syscall.Errno
	Cause *tasks.Cause
}

func isPipe(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// startBoxed starts the program in Spec.Box.
//
// A helper process makes the mounts (package sandbox), and then searches the PATH and sets the
// limits, so the errors are the same as without a Box. A failure to mount is an Error with
// tasks.FaultStart. In an image, the helper stays as process 1. Run signals and kills the helper,
// but reports the exit status and CPU time of the program.
func (p *proc) startBoxed(ctx context.Context) error {
	// In an image, pass a file on stdin through a pipe. Otherwise the program could reopen the
	// host's file through /proc/self/fd, even for writing.
	if file, ok := p.s.Stdin.(*os.File); ok && p.s.Box.Image != nil && file.Name() != os.DevNull && !isPipe(file) {
		piped := *p.s
		piped.Stdin = struct{ io.Reader }{file}
		p.s = &piped
	}

	err := p.start(func(attr *syscall.ProcAttr) (int, error) { return p.launchBoxed(ctx, attr) })
	if err == nil {
		return nil
	}
	if errors.Is(err, sandbox.ErrInterrupted) {
		return context.Cause(ctx)
	}

	var e boxedError
	if refused, ok := errors.AsType[*sandbox.Refused](err); ok && decode(refused.Reason, &e) == nil {
		text, cause := p.s.explainInBox(&e)
		return &Error{Code: e.Code, Text: text, Fault: e.Fault, Err: e.Errno, Cause: cause}
	}

	if notMounted, ok := errors.AsType[*sandbox.HostDirError](err); ok {
		return MountFailure(notMounted)
	}

	if Exhausted(err) {
		return startError(&Spec{}, p.s.Argv[0], errnoOf(err))
	}

	what := "mount the task's directory"
	if p.s.Box.Image != nil {
		what = "enter the image"
	}
	return &Error{Code: tasks.Internal, Fault: tasks.FaultStart, Err: err, Text: fmt.Sprintf("%s: %v", what, err)}
}

// explainInBox returns the text and cause for an error from the helper process. If the program is
// missing from the image, both mention the image's name.
func (s *Spec) explainInBox(e *boxedError) (string, *tasks.Cause) {
	image := s.Box.Image
	program := cmp.Or(s.Path, s.Argv[0])
	isInWorkDir := strings.Contains(program, "/") && !strings.HasPrefix(program, "/")
	hasNamedImage := image != nil && image.Name != ""
	if e.Code != tasks.NotFound || !hasNamedImage || isInWorkDir {
		return e.Text, e.Cause
	}

	text := program + phrase.NotInImageText + image.Name
	switch {
	case slices.Equal(s.Argv, defaultShell()):
		text += "; hint: run one of the image's programs with: scagent exec ID -- COMMAND"
	case program == Shell("")[0]:
		text += "; hint: -shell and -setup need this shell, so use an image that includes it"
	case !strings.HasPrefix(program, "/"):
		text += fmt.Sprintf("; note: the PATH is %q", lastValue(s.Env, "PATH"))
	}
	return text, &tasks.Cause{Code: tasks.CauseNoProgram, Program: program, Image: image.Name}
}

// launchBoxed starts the helper process, and returns its id when the program runs.
func (p *proc) launchBoxed(ctx context.Context, attr *syscall.ProcAttr) (pid int, err error) {
	s := p.s
	r := &sandbox.Request{Files: attr.Files, Sys: *attr.Sys, Home: lastValue(s.Env, "HOME")}
	r.Joinable = s.Door != nil
	r.Interrupt = ctx.Done()
	r.Program = encode(&boxedProgram{
		Argv:       s.Argv,
		Env:        s.Env,
		ExtraFiles: len(s.ExtraFiles),
		Path:       s.Path,
		Dir:        cmp.Or(s.Dir, s.Box.Inside()),
		Limits:     p.limits(),
		BrandLimit: p.tracking.brand.limit,
		OnTerminal: s.Terminal != nil,
	})

	// The helper process changes the user after the mounts. The groups may include a brand.
	if c := r.Sys.Credential; c != nil {
		r.User = &sandbox.User{Name: s.User.Name, UID: c.Uid, GID: c.Gid, Groups: c.Groups}
		r.Sys.Credential = nil
	}

	if pid, err := p.launchByStarter(r); !errors.Is(err, sandbox.ErrNotStarted) {
		return pid, err
	}

	r.Spawn = func(path string, argv []string, attr *syscall.ProcAttr) (int, error) {
		started, err := startMain(path, argv, attr, &Limits{}, brand{})
		pid = started
		if guest := p.tracking.nets.guest; guest != nil && err == nil {
			// The helper process waits for its request, so the program inherits both.
			guest.lowerSession(pid)
			preferAsVictim(pid)
		}
		return started, err
	}

	p.init, err = s.Box.Start(r)
	if err != nil && pid != 0 {
		reapChild(pid, nil)
		forgetMain(pid)
	}

	if s.Terminal != nil && p.init != nil && p.init.Program != 0 {
		p.tracking.nets.guest.lowerSession(p.init.Program) // the program has left the session of the helper
	}
	return pid, err
}

// program returns the pid of the program's main process, which is also the id of its process group.
// It differs from p.pid if a helper process stays as the program's parent.
func (p *proc) program() int {
	if p.init != nil {
		return cmp.Or(p.init.Program, p.pid)
	}
	return p.pid
}

// awaitMain returns when the program's main process has exited.
func (p *proc) awaitMain() {
	if p.init != nil {
		p.init.Wait()
		return
	}
	waitExit(p.pid)
}

// killInImage kills only the main process of a program in an image, so that process 1 survives to
// report its exit status and CPU time.
func (p *proc) killInImage() {
	if p.init != nil {
		p.init.KillProgram()
	}
}

// readEndInImage replaces ws and ru, which come from reaping process 1 of an image, with the status
// and usage that process 1 reported for the program. Without such a helper, it does nothing.
func (p *proc) readEndInImage(ws *syscall.WaitStatus, ru *syscall.Rusage) {
	if p.init == nil {
		return
	}

	if status, usage, ok := p.init.Wait(); ok {
		*ws = status
		*ru = usage
	}

	p.init.Close()
	p.init = nil
}

// SandboxMain is the main function of the helper process sandbox.Name.
func SandboxMain() int {
	if sandbox.IsStarter() {
		return sandbox.StarterMain(findInBox)
	}
	return sandbox.Main(launchInBox)
}

// launchInBox is the sandbox.Launcher for a boxedProgram.
func launchInBox(program []byte, asChild bool) (pid int, refusal []byte) {
	var b boxedProgram
	err := decode(program, &b)
	if err == nil {
		pid, err = b.launch(asChild)
	}
	if err == nil {
		return pid, nil
	}

	e := &Error{Code: tasks.Internal, Text: err.Error()}
	errors.As(err, &e)
	return 0, encode(&boxedError{Code: e.Code, Text: e.Text, Fault: e.Fault, Errno: errnoOf(err), Cause: e.Cause})
}

// launch finds the program and starts it, with the same errors as outside of a Box.
func (b *boxedProgram) launch(asChild bool) (pid int, err error) {
	b.addLoginVariables()

	s := &Spec{Argv: b.Argv, Path: b.Path, Env: b.Env, Dir: b.Dir}
	if err := syscall.Chdir(b.Dir); err != nil {
		return 0, startError(s, cmp.Or(b.Path, b.Argv[0]), err)
	}

	brand{limit: b.BrandLimit}.set(0)

	// The program inherits the priority from this thread.
	if b.Limits.LowPriority {
		lowerPriority(0) // fails only if a sandbox around the agent forbids it
		b.Limits.LowPriority = false
	}

	start := b.execute
	if asChild {
		start = b.startChild
	}

	err = s.startFromPath(func(path string, argv []string) (err error) {
		if pid, err = whenNotBusy(func() (int, error) { return start(path, argv) }); err != nil {
			return startError(s, path, err)
		}
		return nil
	})
	return pid, err
}

// addLoginVariables adds HOME, USER and LOGNAME of the image's user to the environment, except
// where the program sets them itself.
func (b *boxedProgram) addLoginVariables() {
	for _, name := range sandbox.LoginVariables {
		hasOwn := slices.ContainsFunc(b.Env, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
		if value := os.Getenv(name); value != "" && !hasOwn {
			b.Env = append(b.Env, name+"="+value)
		}
	}
}

// execute replaces this process with the program. It returns only with an error.
func (b *boxedProgram) execute(path string, argv []string) (int, error) {
	if err := b.Limits.apply(0, brand{}); err != nil {
		return 0, err
	}

	inheritExtraFiles(b.ExtraFiles)
	return 0, syscall.Exec(path, argv, b.Env)
}

// startChild starts the program as a child of this helper process, which stays as process 1. The
// limits apply only to the child.
func (b *boxedProgram) startChild(path string, argv []string) (int, error) {
	attr := &syscall.ProcAttr{Dir: b.Dir, Env: b.Env, Files: []uintptr{0, 1, 2}, Sys: &syscall.SysProcAttr{Setpgid: true}}
	if b.OnTerminal {
		attr.Sys = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	}
	for _, fd := range inheritExtraFiles(b.ExtraFiles) {
		attr.Files = helper.WithFile(attr.Files, int(fd), fd)
	}

	pid, err := startLimited(path, argv, attr, &b.Limits, brand{})
	if err != nil {
		return 0, err
	}

	// Close the helper's copies, so that the streams end when the task closes them.
	for _, stream := range []*os.File{os.Stdin, os.Stdout, os.Stderr} {
		stream.Close()
	}
	return pid, nil
}

// errnoOf returns the syscall.Errno that err wraps, or 0.
func errnoOf(err error) (errno syscall.Errno) {
	errors.As(err, &errno)
	return errno
}

func encode(v any) []byte {
	var b bytes.Buffer
	gob.NewEncoder(&b).Encode(v) // can't fail for the types in this file
	return b.Bytes()
}

func decode(data []byte, v any) error { return gob.NewDecoder(bytes.NewReader(data)).Decode(v) }
