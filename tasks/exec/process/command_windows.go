package process

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/windows"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/cmdline"
)

// newCommand returns the command with the program, the command line and the environment of s. Shell lines and
// batch files get a command line in the language of cmd, which package os does not know.
func newCommand(s *Spec) (*exec.Cmd, error) {
	if line, ok := shellLine(s.Argv); ok {
		parts := s.ShellParts
		if parts == nil {
			parts = []tasks.ShellPart{{Text: line}}
		}

		call, err := cmdline.ForShell(parts, s.Env)
		if err != nil {
			return nil, notForCmd(err)
		}
		return shellCommand(call, s.Env)
	}

	path, err := lookup(s)
	if err != nil {
		return nil, err
	}
	if !cmdline.IsBatchFile(path) {
		return &exec.Cmd{Path: path, Args: s.Argv, Env: s.Env, SysProcAttr: &syscall.SysProcAttr{}}, nil
	}

	call, err := cmdline.ForBatchFile(path, s.Argv[1:], s.Env)
	if err != nil {
		return nil, notForCmd(err)
	}
	return shellCommand(call, s.Env)
}

// shellLine reports whether argv has the form that Shell returns, and extracts its shell command.
func shellLine(argv []string) (line string, ok bool) {
	if len(argv) != 3 || !strings.EqualFold(argv[1], "/C") {
		return "", false
	}
	return argv[2], strings.TrimSuffix(strings.ToLower(argv[0]), ".exe") == "cmd"
}

// shellCommand returns the command that runs call with the system's own cmd.exe, regardless of the
// task's PATH.
func shellCommand(call cmdline.Command, env []string) (*exec.Cmd, error) {
	dir, err := windows.GetSystemDirectory()
	if err != nil {
		return nil, &Error{Code: tasks.Internal, Err: err, Text: "find cmd.exe: " + err.Error()}
	}

	return &exec.Cmd{
		Path:        filepath.Join(dir, "cmd.exe"),
		Env:         append(slices.Clip(env), call.Env...),
		SysProcAttr: &syscall.SysProcAttr{CmdLine: call.Line},
	}, nil
}

// notForCmd returns the error for a shell command that cmd.exe cannot run. A worker with another
// shell may still run it.
func notForCmd(err error) error {
	return &Error{Code: tasks.BadInput, Fault: tasks.FaultStart, Text: err.Error()}
}
