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
				Text: fmt.Sprintf("%s: permission denied: the file is not executable", file),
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

// startError explains err, the result of starting the program at path.
func startError(s *Spec, path string, err error) error {
	e := &Error{Err: err}
	if st, err := os.Stat(s.Dir); s.Dir != "" && (err != nil || !st.IsDir()) {
		e.Fault = tasks.FaultStart
		e.Code = tasks.BadInput
		e.Text = fmt.Sprintf("directory %s: there is no such directory here", s.Dir)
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
		e.Text = fmt.Sprintf("start %s: this agent may not limit processes of another user (%v); give it CAP_SYS_RESOURCE, or run it as that user", path, err)
	case errors.As(err, &call) && call.Syscall == "ptrace":
		e.Code = tasks.Internal
		e.Text = fmt.Sprintf("start %s: limits cannot be set where programs may not be traced (%v)", path, err)
	case errors.Is(err, syscall.ENOENT) && serr == nil:
		e.Code = tasks.NotExecutable
		e.Text, e.Cause = explainMissingInterpreter(path, InterpreterOf(at))
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR):
		e.Code = tasks.NotFound
		e.Text = path + ": no such program"
		e.Cause = noProgram(path)
	case serr == nil && st.IsDir():
		e.Code = tasks.NotExecutable
		e.Text = path + ": is a directory, not a program"
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		e.Code = tasks.NotExecutable
		e.Text = path + ": permission denied: the file, its directory or the file system does not allow to execute it"
	case errors.Is(err, syscall.ENOEXEC):
		e.Code = tasks.NotExecutable
		e.Text = path + ": neither a program for this machine nor a script with a #! line"
	case errors.Is(err, syscall.E2BIG):
		e.Fault = tasks.FaultTask
		e.Code = tasks.NotExecutable
		e.Text = path + ": the arguments and environment are too long for this system; send them as standard input or a file"
	case errors.Is(err, syscall.EINVAL), errors.Is(err, syscall.ELOOP), errors.Is(err, syscall.ENAMETOOLONG),
		errors.Is(err, syscall.ETXTBSY):
		e.Code = tasks.NotExecutable
		e.Text = fmt.Sprintf("%s: %v", path, err)
	case Exhausted(err):
		e.Code = tasks.Busy
		e.Text = fmt.Sprintf("start %s: %v: this machine is out of processes, files or memory", path, err)
	default:
		e.Code = tasks.Internal
		e.Text = fmt.Sprintf("start %s: %v", path, err)
	}
	return e
}

// explainMissingInterpreter returns the text and the cause for the file at path. interpreter is "" if it is not known.
func explainMissingInterpreter(path, interpreter string) (string, *tasks.Cause) {
	text := path + ": the interpreter that it names is not here"
	switch {
	case interpreter == "":
		return text, nil
	case strings.HasSuffix(interpreter, "\r"):
		return text + ", because its #! line ends with CRLF; save the file with LF", nil
	}
	return fmt.Sprintf("%s: %q", text, interpreter), &tasks.Cause{Code: tasks.CauseNoInterpreter, Program: interpreter}
}
