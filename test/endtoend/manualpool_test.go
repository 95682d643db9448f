//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// examplePatience bounds one block of examples, which may have a thousand tasks.
const examplePatience = 10 * time.Minute

// exampleFiles are the files that the examples of the manual name.
var exampleFiles = map[string]string{
	"Makefile":     "hello: hello.c\n\t$(CC) -o hello hello.c\n",
	"benchmark.sh": "#!/bin/sh\necho 1 s\n",
	"convert":      "#!/bin/sh\necho converted \"$@\"\n",
	"data.csv":     "2,b\n1,a\n",
	"fit.py":       "print('fitted')\n",
	"hello.c":      "#include <stdio.h>\nint main(void) { puts(\"hello\"); }\n",
	"logs/1.log":   "one\n",
	"logs/2.log":   "two\n",
	"names.txt":    "ann\nbob\n",
	"node.json":    `{"rack": 4}`,
	"report.sh":    "#!/bin/sh\necho 1 >result-1.csv\n",
	"train.sh":     "#!/bin/sh\necho trained\n",
	"words.txt":    "pear\napple\nfig\nplum\nlime\n",
}

var (
	// untilInterrupted matches the commands that run until ^C.
	untilInterrupted = regexp.MustCompile(`^scagent (agent|monitor|ui)\b`)

	// namesKeepers matches a command that names keepers, and their names.
	namesKeepers = regexp.MustCompile(`^scagent keep((?: [a-z]+)+)`)

	idPlaceholder = regexp.MustCompile(`\bID\b|\$id\b`)
	printedID     = regexp.MustCompile(`(?m)^[a-z0-9]{20,}$`)
)

// examplePool is the pool that the manual assumes. The examples are typed on n1. n2 has the address 10.0.0.5, a GPU, and a
// hook that answers requests.
type examplePool struct {
	*lab
	n1    *agent
	spare *host  // runs the agents that examples start
	bin   string // the first directory of the PATH
}

// newExamplePool starts n1 and n2. If keepers are named, the pool also has masters with these names.
func newExamplePool(t *testing.T, keepers []string) *examplePool {
	t.Helper()
	need(t, "bash")
	p := &examplePool{lab: newLab(t), bin: openDir(t)}

	// Examples must neither restart a service nor open a browser.
	p.provideProgram("systemctl", "true")
	p.provideProgram("xdg-open", "true")

	all := []*host{p.host(), p.host(), p.host(), p.host(), p.host()}
	p.connect("10.0.0", all...)
	for _, h := range all {
		h.Env = append(h.Env, "PATH="+strings.Join([]string{p.bin, filepath.Dir(binary(t)), os.Getenv("PATH")}, ":"))
	}

	p.spare = all[1]
	p.n1 = all[0].agent("-name", "n1", "-slots", "4")
	n2 := all[4].agent("-name", "n2", "-slots", "4", "-data", "gpu=a100", "-resource", "gpu=1", "-resource", "memory=48GB",
		"-on-event", `gpu.usage=echo '{"percent":81}'`)

	agents := []*agent{p.n1, n2}
	for _, name := range keepers {
		agents = append(agents, all[2].agent("-name", name, "-role", "master"))
	}
	assemble(t, reunion, agents...)
	eventually(t, patience, "n1 knows the data of n2", func() (bool, any) {
		data := string(p.n1.member("n2").Data)
		return strings.Contains(data, "a100"), data
	})
	return p
}

// provideProgram puts a shell script into the PATH of all hosts.
func (p *examplePool) provideProgram(name, line string) {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.bin, name), []byte("#!/bin/sh\n"+line+"\n"), 0o755); err != nil {
		p.t.Fatal(err)
	}
}

// provideNpmPackages downloads the dependencies of a project, and makes npm use them. The hosts reach no registry.
func (p *examplePool) provideNpmPackages(project string) {
	p.t.Helper()
	npm, err := exec.LookPath("npm")
	if err != nil {
		p.t.Fatal(err)
	}

	// The download happens in a copy, so that only the workers install into the project.
	scratch := p.t.TempDir()
	if err := os.CopyFS(scratch, os.DirFS(project)); err != nil {
		p.t.Fatal(err)
	}
	cache := filepath.Join(p.dir, "npm-cache")
	download := exec.Command(npm, "ci", "--no-audit", "--no-update-notifier", "--cache", cache)
	download.Dir = scratch
	if out, err := download.CombinedOutput(); err != nil {
		lack(p.t, fmt.Sprintf("a registry for npm (%v: %s)", err, out))
	}

	p.provideProgram("npm", fmt.Sprintf(`cp -R %s "$HOME/cache" && exec %s --offline --no-audit --cache "$HOME/cache" "$@"`, cache, npm))
}

// runExamples runs blocks of command lines in order, on a new pool.
func runExamples(t *testing.T, blocks ...[]string) {
	need(t, "make", "cc")

	var keepers []string
	for _, line := range slices.Concat(blocks...) {
		if match := namesKeepers.FindStringSubmatch(line); match != nil {
			keepers = append(keepers, strings.Fields(match[1])...)
		}
	}
	slices.Sort(keepers)

	p := newExamplePool(t, slices.Compact(keepers))
	for _, lines := range blocks {
		p.runBlock(lines)
	}
}

// runBlock runs lines in a new directory with the files of the examples. Consecutive lines share a shell where possible.
func (p *examplePool) runBlock(lines []string) {
	project := newProject(p.n1.host)
	for name, content := range exampleFiles {
		project.write(name, content)
	}
	project.sh("chmod +x convert")
	setsID := strings.Contains(strings.Join(lines, "\n"), "id=")

	var pending []string
	for _, line := range lines {
		switch {
		case untilInterrupted.MatchString(line):
			p.script(project.dir, pending)
			pending = nil
			p.interrupt(project.dir, line)
		case !setsID && idPlaceholder.MatchString(line):
			pending = append(pending, p.jobFor(line), idPlaceholder.ReplaceAllLiteralString(line, "$id"))
		default:
			pending = append(pending, line)
		}
	}
	p.script(project.dir, pending)
}

// jobFor returns shell commands that set id to a new job for a line. A job for retry has failed, and would succeed now.
// Any other job waits for its time.
func (p *examplePool) jobFor(line string) string {
	if !strings.HasPrefix(line, "scagent retry ") {
		return "id=$(scagent submit -at +1h -- true)"
	}

	return fmt.Sprintf(`mended=$(mktemp -u -p %s)
id=$(scagent map -detach -in fit.py -- test -e ::: $mended)
scagent wait $id || touch $mended`, p.dir)
}

// shell starts bash in a directory of a host. The first command that fails ends it.
func (p *examplePool) shell(h *host, dir, script string) *process {
	return start(p.t, h.Command("bash", "-euo", "pipefail", "-c", "cd "+dir+"\n"+script))
}

// script runs lines on n1, and returns their output. They must succeed, and so must the detached jobs whose ids they print.
func (p *examplePool) script(dir string, lines []string) string {
	p.t.Helper()
	if len(lines) == 0 {
		return ""
	}

	text := strings.Join(lines, "\n")
	shell := p.shell(p.n1.host, dir, "set -x\n"+text)
	select {
	case <-shell.done:
	case <-time.After(examplePatience):
	}
	printed := shell.await().ok(p.t)

	detaches := strings.Contains(text, " -detach ") || strings.Contains(text, "scagent retry ")
	neverEnds := strings.Contains(text, " -every ")
	if detaches && !neverEnds {
		for _, id := range printedID.FindAllString(printed, -1) {
			if r := p.n1.call("wait", id); r.status != 0 {
				p.t.Fatalf("a job of these lines has failed:\n%s\n%s", text, r)
			}
		}
	}
	return printed
}

// interrupt starts a command that runs until ^C, waits until it works, and ends it.
func (p *examplePool) interrupt(dir, line string) {
	p.t.Helper()

	var command *process
	switch untilInterrupted.FindStringSubmatch(line)[1] {
	case "agent":
		command = p.shell(p.spare, dir, "exec "+line)
		command.err.await(p.t, " is up at ")
	case "ui":
		command = p.shell(p.n1.host, dir, "exec "+line)
		command.out.await(p.t, "http://127.0.0.1:")
	case "monitor":
		command = p.shell(p.n1.host, dir, "exec "+line)
		eventually(p.t, patience, line+" prints an event", func() (bool, any) {
			p.n1.call("event", "build.done").ok(p.t)
			return strings.Contains(command.out.String(), "build.done"), command.err
		})
	}

	command.signal(syscall.SIGINT)
	command.await().ok(p.t)
}
