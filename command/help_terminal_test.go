package command

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func stdoutOf(isTerminal bool, args ...string) string {
	c := cmdtest.NewConsole("")
	c.Terminal = isTerminal
	Run(&c.Env, args)
	return c.Out.String()
}

func TestHelpFitsTheScreen(t *testing.T) {
	t.Parallel()
	if got := stdoutOf(true, "-h"); rowsOf(got) > screenRows {
		t.Errorf("scagent -h fills %d rows:\n%s", rowsOf(got), got)
	}

	for _, c := range commands() {
		got := stdoutOf(true, c.name, "-h")
		if rowsOf(got) > screenRows {
			t.Errorf("%s -h fills %d rows:\n%s", c.name, rowsOf(got), got)
		}

		isShortened := got != c.Help()
		if isShortened && !strings.Contains(got, "scagent help "+c.name) {
			t.Errorf("%s -h is shortened, and does not point to the complete help:\n%s", c.name, got)
		}
	}
}

func TestCompleteHelpStaysAvailable(t *testing.T) {
	t.Parallel()
	if stdoutOf(false, "-h") != overview() || stdoutOf(true, "help") != overview() {
		t.Error("the overview is shortened in a pipe, or by scagent help")
	}

	for _, c := range commands() {
		if stdoutOf(false, c.name, "-h") != c.Help() || !strings.HasPrefix(stdoutOf(true, "help", c.name), c.Help()) {
			t.Errorf("the help of %s is shortened in a pipe, or by scagent help", c.name)
		}
	}
}
