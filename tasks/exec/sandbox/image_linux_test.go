package sandbox_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestImageShowsOnlyItsOwnFilesAndProcesses(t *testing.T) {
	p := newPlace(t)
	b := p.image()

	p.prints(tool(b, "ls /*", "ls /tmp/*", "ls /dev/shm/*"), "[/bin /dev /etc /proc /sys /task /tmp]\n[]\n[]\n")
	p.prints(tool(b, "write /tmp/a 1", "write /dev/shm/a 2", "write /dev/null 3", "write /a 4"), "")
	p.has(p.dir+"/scratch/tmp/a", "1\n")
	p.has(p.dir+"/layer/a", "")

	p.mentions(tool(b, "cat /proc/self/status"), "PPid: 1 ", "NoNewPrivs: 1", "CapBnd: 0000000000000000")
	p.mentions(tool(b, "cat /proc/self/mounts"), " /sys sysfs ro,")

	hosts, _ := os.ReadFile("/etc/hosts")
	p.mentions(tool(b, "cat /etc/hosts"), strings.Join(strings.Fields(string(hosts)), " "))
}

func TestProcessOneRevealsNothing(t *testing.T) {
	p := newPlace(t)
	p.prints(tool(p.image(), "cat /proc/1/exe", "ls /proc/1/fd/*", "ls /proc/1/root/*"), "open /proc/1/exe: permission denied\n[]\n[]\n")
}

func TestAgentsBinaryIsReadOnlyInAnImage(t *testing.T) {
	p := newPlace(t)
	s := tool(p.image(), "chmod /proc/self/exe")
	s.Path = "/proc/self/exe"
	p.prints(s, "chmod /proc/self/exe: read-only file system\n")
}

func TestFileAsStdinBecomesAPipe(t *testing.T) {
	p := newPlace(t)
	p.write("input", "text", 0o644)
	input, err := os.Open(p.dir + "/input")
	must(t, err)
	defer input.Close()

	s := tool(p.image(), "stdin")
	s.Stdin = input
	p.prints(s, "p--------- text\n")
}

func TestLinksOfAnImageAreNotFollowedToTheHost(t *testing.T) {
	p := newPlace(t)
	b := p.image()
	p.mkdir("host")
	p.write("host/passwd", "of the host\n", 0o644)
	for _, name := range []string{"dev", "proc", "sys", "tmp", "task", "etc"} {
		must(t, os.Symlink(p.dir+"/host", p.dir+"/layer/"+name))
		p.own("layer/" + name)
	}

	if _, out := p.run(tool(b, "write /tmp/a 1", "write /task/b 1", "cat /etc/passwd"), nil); strings.Count(out, "\n") != 1 {
		t.Errorf("printed %q; want one entry", out)
	}

	p.has(p.dir+"/host/passwd", "of the host\n")
	if files, _ := os.ReadDir(p.dir + "/host"); len(files) != 1 {
		t.Errorf("the host's directory has %v", files)
	}
}

func TestAccountsOfTheImageAreKept(t *testing.T) {
	p := newPlace(t)
	b := p.image()
	p.mkdir("layer/etc")
	p.write("layer/accounts", "root:x:0:0::/root:/bin/sh\nworker:x:7:7::/:/bin/sh", 0o644)
	must(t, os.Symlink("/accounts", p.dir+"/layer/etc/passwd"))

	s := tool(b, "cat /etc/passwd", "cat /etc/group")
	if s.User == nil {
		p.mentions(s, "root:x:0:0", "/bin/sh task:x:")
		return
	}
	p.prints(s, "root:x:0:0::/root:/bin/sh\nworker:x:65534:65534::/tmp:/bin/sh\nworker:x:65534:\n")
}

func TestChangesOfTheRootCanBeALayer(t *testing.T) {
	p := newPlace(t)
	p.write("layer/old", "old\n", 0o644)

	setup := p.image()
	setup.Overlay = nil
	setup.Image.Upper = p.dir + "/changes"
	p.prints(tool(setup, "write /new new", "rm /old", "write made 1"), "")
	p.has(setup.Merged()+"/made", "1\n")

	task := p.image()
	task.Image.Layers = append(task.Image.Layers, setup.Image.Upper)
	task.Image.Scratch += "2"
	p.prints(tool(task, "cat /new", "ls /ol?", "cat made"), "new\n[]\n1\n")
}

func TestRootDoesNotRunInAnImage(t *testing.T) {
	suite.Requires(t, suite.Mounts)

	p := newPlace(t)
	s := tool(p.image())
	s.User = nil

	var e *process.Error
	if _, err := process.Run(t.Context(), s); !errors.As(err, &e) || e.Fault != tasks.FaultStart {
		t.Errorf("Run = %v", err)
	}
	if u := sandbox.ProbeImage(p.dir, nil); u == nil || u.Reason != "tasks run as root here" {
		t.Errorf("ProbeImage = %v", u)
	}
}

func TestGroupInAnImageHasItsGrace(t *testing.T) {
	p := newPlace(t)
	s := p.withNets(tool(p.image(), "child catch,say ready,signal,sleep 50ms,say saved", "sleep 5m"))
	s.GraceForGroup = true
	if ex, out := p.run(s, nil); ex.Signal != "SIGTERM" || out != "ready\nterminated\nsaved\n" {
		t.Errorf("printed %q: %+v", out, ex)
	}
}

func TestDaemonInAnImageIsKilledAndNamed(t *testing.T) {
	suite.Long(t)
	p := newPlace(t)
	s := p.withNets(tool(p.image(), "daemon sleep 5m"))
	if ex, _ := p.run(s, nil); ex.Status != 0 || ex.Signal != "" || !slices.Equal(ex.Left, []string{"tool"}) {
		t.Errorf("%+v", ex)
	}
}

// runAsAgent runs a task with a daemon in an image, without a supervisor or nets.
func runAsAgent(dir string) {
	b := &sandbox.Box{Dir: dir + "/lower", Image: &sandbox.Image{Layers: []string{os.Getenv("LAYER")}, Scratch: dir + "/scratch"}}
	s := tool(b, "daemon say ready,sleep 1h", "sleep 1h")
	s.Resident = true // the task gets the agent's stdout itself
	s.Stdout = os.Stdout
	process.Run(context.Background(), s)
}

func TestImageEndsWithItsAgent(t *testing.T) {
	p := newPlace(t)
	p.image()

	agent := &exec.Cmd{Path: layer + "/bin/tool", Args: []string{"tool", "agent " + p.dir}, Env: []string{"LAYER=" + layer}}
	pipe, err := agent.StdoutPipe()
	must(t, err)
	must(t, agent.Start())
	defer agent.Wait()

	out := bufio.NewReader(pipe)
	line, _ := out.ReadString('\n')
	must(t, agent.Process.Kill())
	if line != "ready\n" {
		t.Fatalf("the task printed %q", line)
	}

	// The pipe ends when no process of the task is left.
	_, err = io.ReadAll(out)
	must(t, err)
}
