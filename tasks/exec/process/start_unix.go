//go:build unix

package process

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
)

// startFromPath calls start for the first program in the task's PATH that the task's user may
// execute. The agent may execute more programs than that user, so each match is tried,
// as execvp(3) does.
func (s *Spec) startFromPath(start func(path string, argv []string) error) error {
	name := cmp.Or(s.Path, s.Argv[0])
	if strings.Contains(name, "/") {
		return s.startFile(name, start)
	}

	path := lastValue(s.Env, "PATH")
	var denied, notExecutable error
	for dir := range strings.SplitSeq(path, ":") {
		file := cmp.Or(dir, ".") + "/" + name
		at := absolute(s.Dir, file)
		if found := fileExists(at); !found {
			continue
		}
		if unix.Access(at, unix.X_OK) != nil {
			notExecutable = &Error{
				Code: tasks.NotExecutable,
				Err:  unix.EACCES,
				Text: file + " isn't executable; hint: check its permissions, and look for a noexec mount",
			}
			continue
		}

		err := s.startFile(file, start)
		if !errors.Is(err, unix.EACCES) {
			return err
		}
		denied = cmp.Or(denied, err)
	}

	var notFound error = &Error{
		Code:  tasks.NotFound,
		Err:   unix.ENOENT,
		Text:  fmt.Sprintf("%s: no such program in the PATH of the task, %q", name, path),
		Cause: noProgram(name),
	}
	return cmp.Or(denied, notExecutable, notFound)
}

// fileExists reports whether path exists and is not a directory. Unlike os.Stat, it allocates no result and no error.
func fileExists(path string) bool {
	var info unix.Stat_t
	err := uninterrupted(func() error { return unix.Stat(path, &info) })
	return err == nil && info.Mode&unix.S_IFMT != unix.S_IFDIR
}

// absolute returns the absolute form of a path that is relative to dir.
func absolute(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// Credential returns u in the form that the kernel needs, or nil for the agent's own user.
func (u *User) Credential() *syscall.Credential {
	if u == nil {
		return nil
	}
	return &syscall.Credential{Uid: u.UID, Gid: u.GID, Groups: u.Groups}
}

// startError turns err, from a failed attempt to start the program at path, into an *Error that
// explains the failure to the user.
func startError(s *Spec, path string, err error) error {
	e := &Error{Err: err}
	if st, err := os.Stat(s.Dir); s.Dir != "" && (err != nil || !st.IsDir()) {
		e.Fault = tasks.FaultStart
		e.Code = tasks.BadInput
		e.Text = fmt.Sprintf("directory %s doesn't exist on this worker", s.Dir)
		return e
	}

	at := absolute(s.Dir, path)
	st, serr := os.Stat(at)
	noExecuteBits := serr == nil && st.Mode()&0o111 == 0
	isRelative := at != path
	if errors.Is(err, syscall.EACCES) && isRelative && noExecuteBits {
		e.Fault = tasks.FaultTask // the file came with the task, and is executable on no worker
	}

	var call *os.SyscallError
	switch {
	case errors.As(err, &call) && call.Syscall == "prlimit":
		e.Code = tasks.Internal
		e.Text = fmt.Sprintf("can't start %s: the agent can't set limits for another user (%v); hint: give the agent CAP_SYS_RESOURCE, or run it as that user", path, err)
	case errors.As(err, &call) && call.Syscall == "ptrace":
		e.Code = tasks.Internal
		e.Text = fmt.Sprintf("can't start %s: setting limits needs ptrace, which this worker forbids (%v)", path, err)
	case errors.Is(err, syscall.ENOENT) && serr == nil:
		e.Code = tasks.NotExecutable
		e.Text, e.Cause = explainMissingInterpreter(path, InterpreterOf(at))
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR):
		e.Code = tasks.NotFound
		e.Text = path + ": no such program"
		e.Cause = noProgram(path)
	case serr == nil && st.IsDir():
		e.Code = tasks.NotExecutable
		e.Text = path + " is a directory, not a program"
	case errors.Is(err, syscall.EACCES) && noExecuteBits:
		e.Code = tasks.NotExecutable
		e.Text = explainNotExecutable(path)
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		e.Code = tasks.NotExecutable
		e.Text = "can't run " + path + ": permission denied; hint: check the permissions of the file and its directories, and look for a noexec mount"
	case errors.Is(err, syscall.ENOEXEC):
		e.Code = tasks.NotExecutable
		e.Text = "can't run " + path + ": it isn't a binary for this worker's platform, and has no #! line"
	case errors.Is(err, syscall.E2BIG):
		e.Fault = tasks.FaultTask
		e.Code = tasks.NotExecutable
		e.Text = "can't run " + path + ": the arguments and environment are too long; hint: pass the data on stdin or in a file"
	case errors.Is(err, syscall.EINVAL), errors.Is(err, syscall.ELOOP), errors.Is(err, syscall.ENAMETOOLONG),
		errors.Is(err, syscall.ETXTBSY):
		e.Code = tasks.NotExecutable
		e.Text = fmt.Sprintf("%s: %v", path, err)
	case Exhausted(err):
		e.Code = tasks.Busy
		e.Text = fmt.Sprintf("can't start %s: this worker is out of processes, file descriptors or memory (%v)", path, err)
	default:
		e.Code = tasks.Internal
		e.Text = fmt.Sprintf("can't start %s: %v", path, err)
	}
	return e
}

// explainNotExecutable returns the text for a file that lacks execute permission.
func explainNotExecutable(path string) string {
	return path + " isn't executable; hint: make it executable with: chmod +x " + tasks.QuoteWord(path)
}

// explainMissingInterpreter returns the error text and cause for a file whose interpreter doesn't
// exist. interpreter is "" if its name is unknown.
func explainMissingInterpreter(path, interpreter string) (string, *tasks.Cause) {
	text := "can't run " + path
	switch {
	case interpreter == "":
		return text + ": its interpreter wasn't found", nil
	case strings.HasSuffix(interpreter, "\r"):
		return text + ": its #! line ends with CRLF; hint: save the file with LF line endings", nil
	}
	return fmt.Sprintf("%s: its interpreter %q wasn't found", text, interpreter), &tasks.Cause{Code: tasks.CauseNoInterpreter, Program: interpreter}
}
