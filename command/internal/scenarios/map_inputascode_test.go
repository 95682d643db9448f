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

func TestReplacementInQuotesGetsWarning(t *testing.T) {
	for line, warns := range map[string]bool{
		`echo "{}"`:                       true,
		`echo 'a {/.} b'`:                 true,
		`echo "{//}"`:                     true,
		`echo "it's {2}"`:                 true,
		`echo "{name.}"`:                  true,
		`echo "\"{}"`:                     true,
		`echo \{}`:                        true,
		"echo `cat {}`":                   true,
		`echo "$(cat "{}")"`:              true,
		`echo "$(date) {}"`:               true,
		"cat <<END\n{}\nEND":              true,
		`echo {}`:                         false,
		`echo "a "{}' b'`:                 false,
		`echo \"{}\"`:                     false,
		`echo "$(cat {})"`:                false,
		`echo "task {#}, slot {%}" {}`:    false,
		`awk '{print}' "${x}" {}`:         false,
		"# it's safe\necho {}":            false,
		"cat <<'END'\nit's\nEND\necho {}": false,
	} {
		_, said := cmdtest.DryRunOf(t, strings.NewReader("name\tsize\na\t1\n"), "-header", "-shell", line)
		if got := strings.Contains(said, "inside quotes"); got != warns {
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
