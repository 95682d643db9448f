// Package gitcmd runs the locally installed git to ask about a directory. It never lets git use the
// network.
package gitcmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// repositoryVariables would make git use a different repository from the one in the directory. They
// are set inside git hooks.
var repositoryVariables = []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_PREFIX"}

// pathspecVariables change how git reads a path, and make check-ignore fail. Editors set them for their subprocesses.
var pathspecVariables = []string{"GIT_LITERAL_PATHSPECS", "GIT_GLOB_PATHSPECS", "GIT_NOGLOB_PATHSPECS", "GIT_ICASE_PATHSPECS"}

// Command returns a git command that runs in dir, for use with Run. It can't use the network, and
// ignores the environment variables that would redirect git.
func Command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	// Disable core.fsmonitor, which would run a program that the repository chooses.
	cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.fsmonitor="}, args...)...)
	cmd.Dir = dir
	cmd.WaitDelay = time.Second
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(repositoryVariables, name) || slices.Contains(pathspecVariables, name)
	})

	// Stop a partial clone from fetching missing objects. Older versions of git know only the
	// second variable.
	cmd.Env = append(cmd.Env, "GIT_NO_LAZY_FETCH=1", "GIT_ALLOW_PROTOCOL=none")
	return cmd
}

// Run runs a command made by Command. If git exits with a status other than 0 or 1, the error
// contains the first line of its message.
func Run(ctx context.Context, cmd *exec.Cmd) error {
	var message strings.Builder
	cmd.Stderr = &message

	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return errors.New("git timed out")
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("git is not installed")
	case errors.As(err, &exit) && exit.ExitCode() != 1 && message.Len() > 0:
		line, _, _ := strings.Cut(message.String(), "\n")
		return errors.New("git: " + strings.TrimPrefix(line, "fatal: "))
	}
	return fmt.Errorf("git: %w", err)
}

// Output runs git in dir, and returns its standard output.
func Output(ctx context.Context, dir string, args ...string) (string, error) {
	var out strings.Builder
	cmd := Command(ctx, dir, args...)
	cmd.Stdout = &out

	if err := Run(ctx, cmd); err != nil {
		return "", err
	}
	return out.String(), nil
}
