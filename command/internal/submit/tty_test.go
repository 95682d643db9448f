package submit

import (
	"errors"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

func TestTTYConflictsOnlyOnTerminal(t *testing.T) {
	for _, flag := range []string{"-renew", "-detach", "-json", "-stdin", "-retry=1", "-limit=api=1", "-all"} {
		t.Run(flag, func(t *testing.T) {
			o, err := cmdtest.Parsed(Flags, []string{"-tty", flag, "x"})
			if err != nil {
				t.Fatal(err)
			}

			err = o.checkTTY()
			if !errors.As(err, &cmdutil.UsageError{}) || !strings.Contains(err.Error(), "add -tty=false") {
				t.Errorf("on a terminal, the error is %v, want a usage error that offers -tty=false", err)
			}

			session, err := o.openTTY(&cmdtest.NewConsole("").Env)
			if session != nil || err != nil {
				t.Errorf("without a terminal, openTTY = %v, %v; want neither a session nor an error", session, err)
			}
			if o.checkTTY() != nil || o.Flags.IsSet("tty") {
				t.Error("without a terminal, -tty still counts as given")
			}
		})
	}
}
