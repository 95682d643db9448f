//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestReplacementInScriptOfShellLineGetsWarning(t *testing.T) {
	for line, warns := range map[string]bool{
		`sh -c "cat {}"`:                   true,
		`cd /; env bash -ec 'cat {name.}'`: true,
		`eval cat {2}`:                     true,
		`ssh host "cat {}"`:                true,
		"sh <<'END'\ncat {}\nEND":          true,
		`sh -c 'cat "$1"' sh "{}"`:         false,
		`sh -c "echo {#}" {}`:              false,
		`bash run.sh "{}"`:                 false,
		`ssh "{}" uptime`:                  false,
		`eval "{}"`:                        false,
		`echo "{}"`:                        false,
		"cat <<END\n{}\nEND":               false,
	} {
		_, said := cmdtest.DryRunOf(t, strings.NewReader("name\tsize\na\t1\n"), "-header", "-shell", line)
		if got := strings.Contains(said, "can run as code"); got != warns {
			t.Errorf("map -shell %q says %q, want a warning: %t", line, said, warns)
		}
	}
}

func TestReplacementInScriptGetsWarning(t *testing.T) {
	for args, want := range map[string]string{
		"sh|-c|cat {}":              "can run as code",
		"env|/bin/bash|-ec|cat {.}": "bash -c",
		`sh|-c|cat "$1"|sh|{}`:      "",
		"sh|-c|{}":                  "",
		"grep|-c|a{}":               "",
	} {
		_, said := cmdtest.DryRunOf(t, strings.NewReader("a\n"), strings.Split(args, "|")...)
		cmdtest.WantMessage(t, said, want)
	}
}

func TestRetryWarnsOfReplacementInScript(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(1, "map -detach fail ::: a")

		u.run(0, `retry %s -- sh -c "{}"`, id)
		u.wantMessage("can run as code")
	})
}

func TestHintForUnknownCommandIsQuoted(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, name := range []string{"a;$(b c)", "a;$(b c).exe"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	c := cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"a;$(b c)"})
	cmdtest.WantMessage(t, c.Err.String(), "scagent submit 'a;$(b c)'")
}
