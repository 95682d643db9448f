//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// setupPool starts an agent on each of n hosts. Without mounts, the agents lack the capability that mounts need.
func setupPool(l *lab, n, slots int, mounts bool) []*agent {
	l.t.Helper()

	var agents []*agent
	for i, h := range l.hosts(n) {
		h.Env = append(h.Env, systemPath)
		args := []string{binary(l.t), "agent", "-name", fmt.Sprint("n", i+1), "-slots", fmt.Sprint(slots)}
		if !mounts {
			args = append([]string{"setpriv", "--bounding-set", "-sys_admin"}, args...)
		}

		a := &agent{process: start(l.t, h.Command(args...)), host: h}
		agents = append(agents, a.up())
	}

	assemble(l.t, patience, agents...)
	return agents
}

// wantPrinted checks that the program of a project has printed one line for each of the inputs 1 to n, in any order.
func wantPrinted(t *testing.T, stdout, prefix string, n int) {
	t.Helper()
	if got := strings.Count(stdout, "\n"); got != n {
		t.Fatalf("%d lines, want %d:\n%s", got, n, stdout)
	}

	for i := 1; i <= n; i++ {
		if line := fmt.Sprintf("%s %d\n", prefix, i); !strings.Contains(stdout, line) {
			t.Fatalf("the output lacks %q:\n%s", line, stdout)
		}
	}
}

func TestHostsSetUpAgainOnlyAfterTheLockFileChanges(t *testing.T) {
	suite.Long(t)
	for _, tools := range []toolchain{npmToolchain, pipToolchain} {
		t.Run(tools.name+" with overlays", func(t *testing.T) { checkSetups(t, tools, true) })
		t.Run(tools.name+" without mounts", func(t *testing.T) { checkSetups(t, tools, false) })
	}
}

// checkSetups runs a project on three hosts, and counts the setups.
func checkSetups(t *testing.T, tools toolchain, mounts bool) {
	const slots, inputs = 2, 40
	need(t, append(tools.programs, "setpriv")...)

	l := newLab(t)
	agents := setupPool(l, 3, slots, mounts)
	p := newProject(agents[0].host)

	// Each setup and each task appends the name of its host and its own path to a log.
	for _, name := range []string{"setups", "tasks"} {
		if err := os.Chmod(l.file(name, ""), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	logTo := func(name string) string { return `echo "$SCAGENT_NODE $PWD" >> ` + filepath.Join(l.dir, name) }
	command := fmt.Sprintf("scagent map %s -setup '%s && %s' -in src -shell '%s; %s {}'",
		tools.setupInputs, tools.setup, logTo("setups"), logTo("tasks"), tools.command)

	perHost := slots
	if mounts {
		perHost = 1
	}

	// wantSetups checks the log after the given number of lock files. A list can end before all slots have set up, so
	// it runs again, twice as long, until no setup is missing.
	wantSetups := func(locks int, prefix string) {
		t.Helper()
		want := locks * perHost

		counts := map[string]int{}
		for round := 0; round == 0 || round < 10 && len(l.read("setups")) < want*len(agents); round++ {
			n := inputs << round
			wantPrinted(t, p.sh(fmt.Sprintf("seq %d | %s", n, command)), prefix, n)
		}
		for _, entry := range l.read("setups") {
			counts[strings.Fields(entry)[0]]++
		}

		for _, a := range agents {
			if counts[a.name] != want {
				t.Fatalf("%s: %s has set up %d times, want %d:\n%s", prefix, a.name, counts[a.name], want, strings.Join(l.read("setups"), "\n"))
			}
		}
	}

	tools.sources(p, "first")
	tools.lock(p, "1.0.0")
	wantSetups(1, "1.0.0 first")

	tools.sources(p, "edited")
	wantSetups(1, "1.0.0 edited")

	tools.lock(p, "2.0.0")
	wantSetups(2, "2.0.0 edited")

	setups := strings.Join(l.read("setups"), "\n") + "\n"
	for _, entry := range l.read("tasks") {
		if !strings.Contains(setups, entry+"\n") {
			t.Fatalf("a task ran at %q, and the setups at:\n%s", entry, setups)
		}
	}
}

// recipe returns the command line that follows a bold title in the guide.
func recipe(t *testing.T, title string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/guide/environments.md")
	if err != nil {
		t.Fatal(err)
	}

	m := regexp.MustCompile(`(?s)\*\*` + title + "\\*\\*.*?```sh\n(.*?)\n```").FindSubmatch(page)
	if m == nil {
		t.Fatalf("the guide has no recipe %q", title)
	}
	return string(m[1])
}

func TestRecipesOfTheGuideRun(t *testing.T) {
	suite.Long(t)

	// begin returns an empty project on a host with an agent. The host has no network.
	begin := func(t *testing.T, programs ...string) *project {
		need(t, programs...)
		return newProject(setupPool(newLab(t), 1, 2, true)[0].host)
	}

	for _, tools := range []toolchain{npmToolchain, pipToolchain} {
		t.Run(tools.name, func(t *testing.T) {
			p := begin(t, tools.programs...)
			tools.sources(p, "recipe")
			tools.lock(p, "1.0.0")
			wantPrinted(t, p.sh(recipe(t, tools.name)), "1.0.0 recipe", 3)
		})
	}

	t.Run("make", func(t *testing.T) {
		p := begin(t, "make", "cc")
		p.write("Makefile", "main: src/main.c\n\t$(CC) -o $@ $<\n")
		p.write("src/main.c", "#include <stdio.h>\nint main(int n, char **v) { printf(\"built %s\\n\", v[1]); }\n")
		wantPrinted(t, p.sh(recipe(t, "make")), "built", 3)
	})

	t.Run("repository", func(t *testing.T) {
		p := begin(t, "git", "node", "npm")
		npmToolchain.sources(p, "committed")
		npmToolchain.lock(p, "1.0.0")
		p.sh("git init -q -b main && git add . && git -c user.name=t -c user.email=t@localhost commit -q -m one")

		line := strings.Replace(recipe(t, "A repository"), "USER/REPO", ".", 1)
		wantPrinted(t, p.sh(line), "1.0.0 committed", 3)
	})

	t.Run("conda", func(t *testing.T) {
		p := begin(t)
		if err := p.host.Run("command -v micromamba"); err != nil {
			t.Skip("micromamba is not installed")
		}

		p.write("environment.yml", fmt.Sprintf("channels: [\"file://%s\", nodefaults]\ndependencies: [dep]\n", condaChannel(p.host)))
		p.write("src/main.py", "import os, sys\nprint(os.environ['DEP'], sys.argv[1])\n")
		wantPrinted(t, p.sh(recipe(t, "conda")), "conda", 3)
	})
}

// condaChannel returns the directory of a channel with the package dep. Its python sets DEP, and calls that of the host.
func condaChannel(h *host) string {
	const record = `"name":"dep","version":"1","build":"0","build_number":0,"depends":[],"noarch":"generic","subdir":"noarch"`

	c := newProject(h)
	c.write("info/index.json", "{"+record+"}")
	c.write("info/files", "bin/python\n")
	c.write("bin/python", "#!/bin/sh\nDEP=conda exec /usr/bin/python3 \"$@\"\n")
	c.write("noarch/repodata.json", `{"info":{"subdir":"noarch"},"packages":{"dep-1-0.tar.bz2":{`+record+`}}}`)
	c.sh(`chmod +x bin/python && /usr/bin/python3 -m tarfile -c noarch/dep-1-0.tar.bz2 info bin`)
	return c.dir
}
