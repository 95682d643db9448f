package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// sshOptions make ssh fail instead of waiting for a password or for a dead host. Any options in
// -ssh come first, and so take precedence.
var sshOptions = []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=15"}

const (
	sshFailed = 255 // exit status of ssh if ssh itself failed
	agentDown = 3   // exit status of a plan's script if the agent does not come up
)

// logLines is how many of the last lines of a log or of error output are shown.
const logLines = 10

// targets are the hosts of a command, and the way to reach them.
type targets struct {
	hosts []string // without duplicates; empty for this machine
	ssh   string
}

func (t *targets) define(f *cmdflag.Set) {
	t.ssh = "ssh"
	f.Text(&t.ssh, "ssh", "connect with `COMMAND`, such as 'ssh -F FILE'")
}

func (t *targets) check(hosts []string) error {
	isOdd := func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }
	for _, h := range hosts {
		if h == "" || strings.HasPrefix(h, "-") || strings.ContainsFunc(h, isOdd) {
			return fmt.Errorf("invalid host %q: expected an ssh destination, such as root@web1", phrase.Shorten(h, 80))
		}
		if !slices.Contains(t.hosts, h) {
			t.hosts = append(t.hosts, h)
		}
	}

	switch {
	case len(shellwords.Split(t.ssh)) == 0:
		return errors.New("-ssh is empty: expected a command, such as 'ssh -F FILE'")
	case len(t.hosts) == 0 && t.ssh != "ssh":
		return errors.New("missing host for -ssh: expected an ssh destination, such as root@web1")
	}
	return nil
}

// open returns the shell for the targets, and their names.
func (t *targets) open(e *cmdutil.Env) (*shell, []string, error) {
	if len(t.hosts) > 0 {
		return &shell{ssh: shellwords.Split(t.ssh)}, t.hosts, nil
	}

	if err := checkLocalSystem(runtime.GOOS); err != nil {
		return nil, nil, err
	}

	sh := &shell{dir: e.Getenv("HOME"), env: os.Environ()}
	if sh.dir == "" {
		return nil, nil, errors.New("HOME isn't set; hint: set it to your home directory")
	}
	for _, name := range append([]string{"HOME", "XDG_RUNTIME_DIR"}, serviceVariables...) {
		value := e.Getenv(name)
		if strings.ContainsFunc(value, unicode.IsControl) {
			return nil, nil, fmt.Errorf("%s contains a control character, which isn't allowed in a service file", name)
		}
		sh.env = append(sh.env, name+"="+value)
	}
	return sh, []string{localHost}, nil
}

// shell runs commands in the home directory, either on other hosts or on this machine.
type shell struct {
	ssh []string // the ssh command and its arguments; nil for this machine

	// These apply to this machine.
	dir string
	env []string
}

func (sh *shell) isLocal() bool { return sh.ssh == nil }

// loggedError is an error with the end of the agent's log, or of a failed command's errors.
type loggedError struct {
	error
	log []string
}

// logOf returns the log of err, which is empty unless that is a loggedError.
func logOf(err error) []string {
	if logged, ok := errors.AsType[*loggedError](err); ok {
		return logged.log
	}
	return []string{}
}

// run runs a command line on a host, and returns its standard output.
func (sh *shell) run(ctx context.Context, host, line string, stdin io.Reader) (string, error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}

	args := []string{"/bin/sh", "-c", line}
	if !sh.isLocal() {
		args = slices.Concat(sh.ssh, sshOptions, []string{host, line})
	}

	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = sh.dir
	cmd.Env = sh.env
	cmd.WaitDelay = time.Second // a ProxyCommand can outlive ssh

	var stdout, stderr bytes.Buffer
	cmd.Stdin = stdin
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err := cmd.Run()

	exit, isExit := errors.AsType[*exec.ExitError](err)
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case isExit:
		return "", sh.explain(host, exit.ExitCode(), stderr.String())
	case cmd.ProcessState != nil && cmd.ProcessState.Success():
		return stdout.String(), nil // err only means that the command did not read all of stdin
	}
	return "", err
}

// explain returns the error for a command that failed on a host, with the remedy. The end of stderr
// is either in its text or in its log.
func (sh *shell) explain(host string, status int, stderr string) error {
	command := "a " + render.If(!sh.isLocal(), "remote ") + "command"
	lines := slices.DeleteFunc(lists.Map(strings.Split(stderr, "\n"), strings.TrimSpace), func(line string) bool { return line == "" })
	lines = lines[max(0, len(lines)-logLines):]

	switch {
	case status == sshFailed && !sh.isLocal():
		return sh.explainSSH(host, stderr, lines)
	case status == agentDown && len(lines) == 0:
		return errors.New("the agent didn't start, and wrote no log; hint: to see why, run this on that host: scagent agent")
	case strings.Contains(stderr, "Read-only file system"):
		return fmt.Errorf("%s; hint: install in another directory, for example with -prefix /opt", lines[0])
	case status != agentDown && len(lines) < 2:
		return fmt.Errorf("%s failed with exit status %d: %s", command, status, append(lines, "no error message")[0])
	}

	if status == agentDown {
		return &loggedError{errors.New("the agent didn't start, and its log ends with"), lines}
	}
	return &loggedError{fmt.Errorf("%s failed with exit status %d", command, status), lines}
}

// explainSSH returns the error for a failure of ssh itself. lines are the last ones of stderr.
func (sh *shell) explainSSH(host, stderr string, lines []string) error {
	byHand := shellLine(append(slices.Clone(sh.ssh), host))
	for _, known := range []struct{ message, remedy string }{
		{"IDENTIFICATION HAS CHANGED", "its ssh host key has changed; hint: if the host was reinstalled, remove the old key with ssh-keygen -R, then connect once with: "},
		{"Host key verification failed", "its ssh host key is unknown; hint: check and save the key by connecting once with: "},
		{"Permission denied", "the host accepted none of your ssh keys; hint: run ssh-add if your key has a passphrase, or copy a key there with ssh-copy-id; hint: then check that this logs in without a prompt: "},
	} {
		if strings.Contains(stderr, known.message) {
			return errors.New(known.remedy + byHand)
		}
	}

	if len(lines) == 0 {
		return errors.New("ssh failed without a message; hint: try connecting with: " + byHand)
	}
	return errors.New(lines[len(lines)-1])
}
