package command

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// offered returns the words that "scagent completion words" offers for the last of args, without
// their descriptions.
func offered(t *testing.T, shell, addr string, args ...string) []string {
	t.Helper()
	c := cmdtest.NewConsole("")
	if addr != "" {
		args = slices.Insert(slices.Clone(args), 1, "-addr", addr)
	}
	if status := Run(&c.Env, append([]string{"completion", "words", shell}, args...)); status != 0 || c.Err.String() != "" {
		t.Errorf("completion of %q = %d, %s; want it silent", args, status, c.Err.String())
	}
	var list []string
	for line := range strings.Lines(c.Out.String()) {
		word, _, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		list = append(list, word)
	}
	return list
}

// split returns the words of a line. * stands for an empty word.
func split(line string) []string {
	list := strings.Fields(line)
	for i := range list {
		list[i] = strings.ReplaceAll(list[i], "*", "")
	}
	return list
}

func TestCompletionFromAgent(t *testing.T) {
	t.Parallel()
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	b.Pool = []api.Member{
		{ID: "a", Name: "n1", Status: "alive", Self: true, Data: json.RawMessage(`{"gpu":1}`)},
		{ID: "b", Name: "n2", Status: "alive", Data: json.RawMessage(`{"rack":1}`)},
		{ID: "c", Name: "n3", Status: "failed"}, {ID: "d", Name: "evil\x1b[2J", Status: "alive"},
	}
	c := cmdtest.NewConsole("")
	if status := Run(&c.Env, []string{"submit", "-detach", "-addr", addr, "hostname"}); status != 0 {
		t.Fatalf("submit = %d, %s", status, c.Err.String())
	}
	id := strings.TrimSpace(c.Out.String())
	short := id[len(id)-8:]
	for _, c := range []struct {
		shell, args string // * is an empty word
		want        string
	}{
		{"zsh", "submit -on *", "n1 n2"},
		{"zsh", "submit -on n1,*", "n1,n2"},
		{"zsh", "submit -on=*", "-on=n1 -on=n2"},
		{"bash", "submit -on = *", "n1 n2"},
		{"bash", "submit -on = n2", "n2"},
		{"fish", "submit -except n", "n1 n2"},
		{"zsh", "submit -where *", "data.gpu data.rack"},
		{"zsh", "force-leave *", "n3"},
		{"zsh", "data *", "gpu="},
		{"zsh", "status *", short},
		{"zsh", "status " + id[:20], id},
		{"zsh", "logs -f *", short},
		{"zsh", "tasks -after *", short},
	} {
		if got := strings.Join(offeredInTime(t, c.shell, addr, split(c.args)...), " "); got != c.want {
			t.Errorf("%s: scagent %s: %q, want %q", c.shell, c.args, got, c.want)
		}
	}
}

// offeredInTime is like offered, but asks again if completion may have given up on a slow agent.
func offeredInTime(t *testing.T, shell, addr string, args ...string) []string {
	t.Helper()
	for {
		began := time.Now()
		if words := offered(t, shell, addr, args...); time.Since(began) < completionTimeout || len(words) > 0 {
			return words
		}
	}
}

func TestCompletionWithoutAgent(t *testing.T) {
	for args, want := range map[string]string{
		"memb":                         "members",
		"members -wh":                  "-where",
		"members --wh":                 "--where",
		"available *":                  "on off",
		"config *":                     "check show",
		"agent -profile *":             "lan wan local",
		"agent -log-level D":           "DEBUG",
		"agent -role worker,*":         "worker,master worker,tracker",
		"agent -config *":              ":files",
		"submit -n 2 *":                ":commands",
		"submit ls -*":                 ":files",
		"submit -pref":                 "-prefer",
		"ps -state d":                  "done",
		"help targ":                    "targets",
		"nonsense *":                   "",
		"submit -on *":                 "",
		"status -addr http://x *":      "",
		"completion *":                 "bash zsh fish",
		"config check *":               ":files",
		"config show -prof":            "-profile",
		"journal check *":              ":files",
		"submit -on n1 -- tar -x -f *": ":files",
	} {
		t.Setenv("SCAGENT_ADDR", "unix:///no/such/agent")
		if got := strings.Join(offered(t, "zsh", "", split(args)...), " "); got != want {
			t.Errorf("scagent %s: %q, want %q", args, got, want)
		}
	}
}

// TestCompletionScriptsInShells skips shells that are not installed.
func TestCompletionScriptsInShells(t *testing.T) {
	dir := t.TempDir()
	stub := "#!/bin/sh\n[ \"$*\" = \"completion words $WANT_SHELL submit -on n\" ] && printf 'n1\\tone\\nn2\\ttwo\\n'\n"
	if err := os.WriteFile(filepath.Join(dir, "scagent"), []byte(stub), 0o755); err != nil {
		t.Fatal(err)
	}
	for shell, call := range map[string]string{
		"bash": "%s\nCOMP_WORDS=(scagent submit -on n) COMP_CWORD=3; _scagent; printf '%%s\\n' \"${COMPREPLY[@]}\"",
		"fish": "%s\ncomplete -C 'scagent submit -on n' | string replace -r '\\t.*' ''",
		"zsh":  "compdef() { true }; compadd() { print -l -- \"${(@P)@[-1]}\" }\n%s\nwords=(scagent submit -on n) CURRENT=4; _scagent",
	} {
		t.Run(shell, func(t *testing.T) {
			path, err := exec.LookPath(shell)
			if err != nil {
				t.Skipf("no %s here", shell)
			}
			script, err := completionFiles.ReadFile("completion/scagent." + shell)
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(path, "-c", strings.ReplaceAll(strings.Replace(call, "%s", string(script), 1), "%%", "%"))
			cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "HOME=" + dir, "WANT_SHELL=" + shell, "TERM=dumb"}
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != "n1\nn2\n" {
				t.Errorf("%s offers %q, %v; want n1 and n2", shell, out, err)
			}
		})
	}
}
