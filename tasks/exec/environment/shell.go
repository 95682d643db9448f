package environment

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/bashrun"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

func (l layout) shellWarningFile() string { return filepath.Join(l.kept(), "shell-warning") }

// chooseShell makes s run the setup command with bash if the command needs it. If no suitable bash
// is available, it writes a warning to the setup's output, and saves the warning for every task
// that uses the entry.
func (b *build) chooseShell(ctx context.Context, s *process.Spec) error {
	t := b.attempt.Task
	misread := bashrun.Choose(ctx, t, s, programs.BashSyntax(t))
	if misread == "" {
		return nil
	}

	warning := "the setup uses " + misread + ", which needs bash, but only sh is available; hint: rewrite the setup for sh"
	if construct, isOldBash := strings.CutSuffix(misread, shell.NewerBashMark); isOldBash {
		warning = "the setup uses " + construct + ", which macOS's old bash doesn't support; hint: on the worker, run: brew install bash"
	}
	fmt.Fprintln(s.Stderr, "scagent: warning: "+strings.Replace(warning, "; hint: ", "\nscagent: hint: ", 1))
	return os.WriteFile(b.entry.shellWarningFile(), []byte(warning), 0o600)
}

func (l layout) readShellWarning() string {
	warning, _ := os.ReadFile(l.shellWarningFile()) // most entries have none
	return string(warning)
}
