//go:build integration && unix

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// enterProject enters a project in a new home directory, which it returns.
func enterProject(t *testing.T) (home string) {
	cmdtest.EnterDir(t, "secret", "f.py", "far/a", "far/b", "project/own", "project/lib/own")
	home, _ = os.Getwd()
	home, _ = filepath.EvalSymlinks(home)
	t.Setenv("HOME", home)
	t.Setenv("TOKEN", "0123456789")
	t.Chdir(filepath.Join(home, "project"))

	for link, target := range map[string]string{
		"key.txt":  "../secret",
		"lib/deep": "../../far",
		"dangling": "../new",
		"inner":    "own",
		"loop":     "loop/loop",
	} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}

	cmdtest.WriteText(t, "list", "../secret\n")
	cmdtest.WriteText(t, "task.json", `{"kind": "command", "argv": ["x"], "inputs": [{"name": "key.txt"}]}`)
	return home
}

// reachIn returns the lines about job.json in messages, with HOME for that directory.
func reachIn(said, home string) string {
	var lines []string
	for line := range strings.SplitSeq(said, "\n") {
		if rest, found := strings.CutPrefix(line, "scagent: warning: job.json reaches outside this directory: it "); found {
			lines = append(lines, strings.ReplaceAll(rest, home, "HOME"))
		}
	}
	return strings.Join(lines, "\n")
}

func TestOptionsFileNamesWhatIsOutside(t *testing.T) {
	cases := []struct{ file, line, want string }{
		{`"in": ["own", "lib", "inner"], "env": "A=~/b", "out": "*.png", "out-dir": "../project/new"`, "submit x", ""},
		{`"joblog": "../log", "env": "TOKEN"`, "map -joblog log -env TOKEN -in ../secret x ::: 1", ""},
		{`"in": "../secret", "secret-env": "TOKEN", "joblog": "../log"`, "map x ::: 1", "uploads ../secret, and sends the variable TOKEN, and writes ../log"},

		// Each flag
		{`"env": "TOKEN"`, "submit x", "sends the variable TOKEN"},
		{`"env": ["TOKE*", "TOKE?"]`, "map x ::: 1", "sends the variable TOKEN"},
		{`"env": "TOKE*"`, "submit -env TOKEN=1 x", ""},
		{`"env": "UNSET_*"`, "submit x", ""},
		{`"in": "~/secret:s"`, "submit x", "uploads HOME/secret"},
		{`"setup": "y", "setup-in": "~/far/*"`, "submit x", "uploads 'HOME/far/*'"},
		{`"file": "~/f.py"`, "submit", "uploads HOME/f.py"},
		{`"py": "~/f.py:f"`, "submit", "uploads HOME/f.py"},
		{`"node": "~/secret"`, "submit", "uploads HOME/secret"},
		{`"js": "@~/secret"`, "submit", "uploads HOME/secret"},
		{`"git": "~/far"`, "submit x", "uploads HOME/far"},
		{`"task": "task.json"`, "submit", "uploads key.txt -> HOME/secret"},
		{`"out": "x", "out-dir": "~/new"`, "submit x", "writes HOME/new"},
		{`"image": "~/secret"`, "map x ::: 1", "uploads HOME/secret"},
		{`"image": "mine", "image-in": "~/secret", "image-exclude": "/usr"`, "map x ::: 1", "uploads HOME/secret"},
		{`"stdin": "~/secret"`, "map x ::: 1", "uploads HOME/secret"},
		{`"a": "~/secret"`, "map x", "uploads HOME/secret"},

		// Links
		{`"in": "*.txt"`, "submit x", "uploads key.txt -> HOME/secret"},
		{`"in": "lib/deep/../secret"`, "submit x", "uploads lib/deep/../secret -> HOME/secret"},
		{`"links": "copy"`, "submit -in lib x", "uploads lib/deep -> HOME/far"},
		{`"links": "copy", "in": "lib", "exclude": "~/project/lib/deep"`, "submit x", ""},
		{`"joblog": "dangling"`, "map x ::: 1", "writes dangling -> HOME/new"},
		{`"joblog": "loop"`, "map x ::: 1", ""},
		{`"out": "lib"`, "submit x", "writes lib/deep -> HOME/far"},
		{`"out-always": "**/*.png"`, "submit x", "writes lib/deep -> HOME/far"},

		// Replacement strings
		{`"in": "{}", "out": "{}.gz"`, "map x ::: own", ""},
		{`"in": "~/far/{}:f"`, "map x ::: a b", "uploads 'HOME/far/*'"},
		{`"in": "{}:f"`, "map x ::: own ../far/a key.txt", "uploads ../far/a, key.txt -> HOME/secret"},
		{`"stdin": "{//}./secret"`, "map x ::: a", "uploads ../secret"},
		{`"a": "list"`, "map -in {}:f x", "uploads ../secret"},
		{`"out": "{}:~/new/{}"`, "map x ::: a", "writes 'HOME/new/*'"},
		{`"out": "{}/deep/*"`, "map x ::: lib", "writes lib/deep -> HOME/far"},
	}

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		home := enterProject(t)
		for _, c := range cases {
			cmdtest.WriteText(t, "job.json", "{"+c.file+"}")
			command, rest, _ := strings.Cut(c.line, " ")

			said := p.scagent(strings.Fields(command + " -q -dry-run -options job.json " + rest)...).stderr

			if got := reachIn(said, home); got != c.want {
				t.Errorf("%s with %s says %q, want %q", c.line, c.file, said, c.want)
			}
		}
	})
}

func TestOptionsFileInConfigDirMayReadVariables(t *testing.T) {
	home := enterProject(t)
	t.Setenv("XDG_CONFIG_HOME", "")
	if err := os.MkdirAll("../.config/scagent", 0o700); err != nil {
		t.Fatal(err)
	}

	own := filepath.Join(home, ".config/scagent/desk.json")
	for path, warns := range map[string]bool{own: false, "../.config/scagent/desk.json": false, "../.config/scagent/../other.json": true} {
		cmdtest.WriteText(t, path, `{"env": "TOKE*", "in": "~/secret"}`)

		_, said := cmdtest.DryRunOf(t, nil, "-options", path, "x", ":::", "1")
		if strings.Contains(said, "TOKEN") != warns || !strings.Contains(said, "uploads") {
			t.Errorf("with %s, map says %q; want a warning about the upload, and about the variable: %t", path, said, warns)
		}
	}
}

func TestOptionsFileSendsFileFromHome(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		enterProject(t)
		cmdtest.WriteText(t, "../secret", "at home")
		cmdtest.WriteText(t, "job.json", `{"q": true, "in": "~/{}:state"}`)

		p.wantSaid(0, "map -detach -options job.json train ::: secret", "reaches outside")
		p.next("at home").exit <- 0
	})
}

func TestManyOutsidePathsAreNamedByTheirDirectory(t *testing.T) {
	home := enterProject(t)
	cmdtest.WriteText(t, "job.json", `{"in": "{}:f"}`)

	var list strings.Builder
	for i := range 100 {
		fmt.Fprintf(&list, "../far/%d\n", i)
	}
	cmdtest.WriteText(t, "list", list.String())

	_, said := cmdtest.DryRunOf(t, nil, "-options", "job.json", "-a", "list", "x")
	if got := reachIn(said, home); !strings.HasSuffix(got, "../far/9, files below HOME/far") || strings.Contains(got, "\n") {
		t.Errorf("for a file, map says %q; want one line with ten paths and their directory", got)
	}

	_, said = cmdtest.DryRunOf(t, strings.NewReader(list.String()), "-options", "job.json", "x")
	if got, want := reachIn(said, home), "uploads ../far/0\nuploads files below HOME/far"; got != want {
		t.Errorf("for a pipe, map says %q, want %q", got, want)
	}
}
