package page

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// cluster is a pool of agents on 127.0.0.1, each in its own process.
type cluster struct {
	t       *testing.T
	dir     string
	program string
	join    string // address of the first agent
	http    string // address of its API
	agents  map[string]*exec.Cmd
	args    map[string][]string
}

// startCluster builds scagent and starts the master m and the workers w1 and w2.
func startCluster(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t)
	c.startAgents()
	return c
}

// newCluster builds scagent, and starts no agent.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "scagent-page-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	os.Chmod(dir, 0o755) // tasks of root's agents run as nobody
	c := &cluster{t: t, dir: dir, program: os.Getenv("SCAGENT_PROGRAM"), join: freePort(t), http: freePort(t), agents: map[string]*exec.Cmd{}, args: map[string][]string{}}
	if c.program == "" {
		c.program = filepath.Join(c.dir, "scagent")
		build := exec.Command("go", "build", "-o", c.program, ".")
		build.Dir = "../.."
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	t.Cleanup(func() {
		for name := range c.agents {
			c.kill(name)
		}
	})
	return c
}

func (c *cluster) startAgents() {
	c.t.Helper()
	c.start("m", "-role", "master", "-bind", c.join, "-http", c.http)
	for _, name := range []string{"w1", "w2"} {
		c.start(name, "-role", "worker", "-slots", "2", "-bind", "127.0.0.1:0", "-join", c.join)
	}
}

func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// start starts an agent. Without args it restarts an earlier one.
func (c *cluster) start(name string, args ...string) {
	c.t.Helper()
	if args == nil {
		args = c.args[name]
	}
	c.args[name] = args
	cmd := exec.Command(c.program, append([]string{"agent", "-name", name, "-cluster", filepath.Base(c.dir), "-no-multicast", "-log-level", "ERR",
		"-state-dir", filepath.Join(c.dir, name)}, args...)...)
	cmd.Stderr = c.t.Output()
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.agents[name] = cmd
}

// kill kills the process of an agent.
func (c *cluster) kill(name string) {
	cmd := c.agents[name]
	delete(c.agents, name)
	cmd.Process.Kill()
	cmd.Wait()
}

// run repeats a scagent command until it succeeds, and returns its output.
func (c *cluster) run(args ...string) string {
	c.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		cmd := exec.Command(c.program, args...)
		cmd.Env = append(os.Environ(), "SCAGENT_ADDR=http://"+c.http, "SCAGENT_TOKEN_FILE="+filepath.Join(c.dir, "m", "api-token"))
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err == nil {
			return strings.TrimSpace(string(out))
		}
		if time.Now().After(end) {
			c.t.Fatalf("scagent %q: %v: %s", args, err, stderr.String())
		}
	}
}

// worker returns the name of the worker that runs the newest task.
func (c *cluster) worker() string {
	c.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		var list []struct{ State, Worker string }
		if err := json.Unmarshal([]byte(c.run("tasks", "-json")), &list); err != nil {
			c.t.Fatal(err)
		}
		for _, t := range list {
			if t.State == "running" {
				return t.Worker
			}
		}
		if time.Now().After(end) {
			c.t.Fatalf("no task runs: %+v", list)
		}
	}
}

// open opens the page in a browser that is signed in.
func (c *cluster) open() *tab {
	c.t.Helper()
	b, err := Open(c.t.Context())
	if err != nil {
		c.t.Skip(err)
	}
	c.t.Cleanup(b.Close)
	t := &tab{c.t, b}
	t.must(b.Look(1200, 800, "light"))
	t.must(b.Go(c.run("ui", "-no-open")))
	return t
}

// tab is a Browser whose errors end the test.
type tab struct {
	t *testing.T
	b *Browser
}

func (p *tab) must(err error) {
	p.t.Helper()
	if err != nil {
		text, _ := p.b.Eval("document.body.innerText")
		p.t.Fatalf("%v\nthe page shows:\n%s", err, text)
	}
}

func (p *tab) click(selector string)       { p.t.Helper(); p.must(p.b.Click(selector)) }
func (p *tab) write(selector, text string) { p.t.Helper(); p.must(p.b.Type(selector, text)) }

// sees waits until an element contains a text.
func (p *tab) sees(selector, text string) {
	p.t.Helper()
	p.must(p.b.Wait(fmt.Sprintf("[...document.querySelectorAll(%q)].some((e) => e.checkVisibility() && e.textContent.includes(%q))", selector, text)))
}
