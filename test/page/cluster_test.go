package page

import (
	"bytes"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// cluster is a pool of agents on 127.0.0.1, each in its own process.
type cluster struct {
	t       *testing.T
	dir     string
	program string
	join    string // address of the first agent
	asked   string // name of the agent that commands use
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
	c := &cluster{t: t, dir: dir, program: filepath.Join(dir, "scagent"), join: freePort(t), asked: "m", http: freePort(t), agents: map[string]*exec.Cmd{}, args: map[string][]string{}}
	build := exec.Command("go", "build", "-C", "../..", "-o", c.program, ".")
	if built := os.Getenv("SCAGENT_PROGRAM"); built != "" {
		build = exec.Command("cp", built, c.program)
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	// The mark makes root's tasks run as nobody, as with a default secret.
	c.run("secret", "new")
	if err := os.WriteFile(c.secretFile()+".unasked", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for name := range c.agents {
			c.kill(name)
		}
	})
	return c
}

// secretFile returns the path of the pool's secret, which replaces the user's.
func (c *cluster) secretFile() string { return filepath.Join(c.dir, "secret") }

// env returns the environment of agents and commands.
func (c *cluster) env() []string {
	return slices.Concat(os.Environ(), homeIn(c.dir), []string{"SCAGENT_SECRET_FILE=" + c.secretFile()})
}

func (c *cluster) startAgents() {
	c.t.Helper()
	c.start("m", "-role", "master", "-bind", c.join, "-http", c.http)
	for _, name := range []string{"w1", "w2"} {
		c.start(name, "-role", "worker", "-slots", "2", "-bind", "127.0.0.1:0", "-join", c.join)
	}
	c.run("submit", "-on", "w1,w2", "-dry-run", "true") // until both have joined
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

// confine runs a program for which /run and /tmp are below the directory $0. An agent of root has its socket in /run,
// and every worker has links in /tmp.
const confine = `mkdir -p "$0/root/run" "$0/root/tmp" "$0/root$0"; chmod 1777 "$0/root/tmp"
mount --bind "$0" "$0/root$0"; mount --bind "$0/root/run" /run; mount --rbind "$0/root/tmp" /tmp; exec "$@"`

var mayMount = sync.OnceValue(func() bool { return exec.Command("unshare", "-m", "true").Run() == nil })

// start starts an agent. Without args it restarts an earlier one.
func (c *cluster) start(name string, args ...string) {
	c.t.Helper()
	if args == nil {
		args = c.args[name]
	}
	c.args[name] = args
	line := append([]string{c.program, "agent", "-name", name, "-cluster", filepath.Base(c.dir), "-no-multicast", "-log-level", "ERR", "-state-dir", filepath.Join(c.dir, name)}, args...)
	if mayMount() {
		line = append([]string{"unshare", "-m", "sh", "-ec", confine, c.dir}, line...)
	}
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = c.env()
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

// at returns the same cluster, with commands for another agent than m.
func (c *cluster) at(name, http string) *cluster {
	other := *c
	other.asked = name
	other.http = http
	return &other
}

// command returns a scagent command for the asked agent.
func (c *cluster) command(args ...string) *exec.Cmd {
	cmd := exec.Command(c.program, args...)
	cmd.Dir = c.dir
	cmd.Env = append(c.env(), "SCAGENT_ADDR=http://"+c.http, "SCAGENT_TOKEN_FILE="+filepath.Join(c.dir, c.asked, "api-token"))
	return cmd
}

// fail runs a scagent command that must not succeed.
func (c *cluster) fail(args ...string) {
	c.t.Helper()
	if out, err := c.command(args...).CombinedOutput(); err == nil {
		c.t.Fatalf("scagent %q has succeeded: %s", args, out)
	}
}

// run repeats a scagent command until it succeeds, and returns its output.
func (c *cluster) run(args ...string) string {
	c.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		cmd := c.command(args...)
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

// open opens the page in a Chromium that is signed in.
func (c *cluster) open() *tab {
	c.t.Helper()
	p := newTab(c.t, Open)
	p.must(p.b.Go(c.run("ui", "-no-open")))
	return p
}
