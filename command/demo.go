package command

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/admin"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/tracker"
	"github.com/scagent/scagent/tasks"
)

// demoTimeout bounds the whole demo.
const demoTimeout = time.Minute

// demoOptions are the options of demo.
type demoOptions struct {
	keep     bool
	logLevel string
}

func demoFlags(o *demoOptions, f *cmdflag.Set) {
	o.logLevel = "WARN"
	f.Bool(&o.keep, "keep", "keep the cluster running until ^C, and print how to use it")
	f.Choice(&o.logLevel, "log-level", "log `TRACE|DEBUG|INFO|WARN|ERR` and above to standard error")
}

// demo is a cluster inside this process, on real sockets of 127.0.0.1: a tracker, three workers
// and a master. It has a random cluster name and uses no multicast, so it never joins a real pool.
type demo struct {
	env     *cmdutil.Env
	dir     string // for files, and for the socket of the master's API
	cluster string
	logger  *log.Logger
	agents  []*agent.Agent // the tracker, the workers, the master
	summary render.Table   // a line for each step
	failed  bool           // a step has failed

	secretFile string // empty: the pool is open
	printed    string // by the last command
}

// runDemo runs a small cluster inside this process.
func runDemo(e *cmdutil.Env, o *demoOptions, _ []string) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	dir, err := os.MkdirTemp("", "scagent-demo-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)

	d := &demo{env: e, dir: dir, cluster: "demo-" + rand.Text()[:16]}
	d.logger, _ = agentcmd.NewLogger(e.Stderr, o.logLevel)
	defer d.close()

	bounded, cancel := context.WithTimeout(ctx, demoTimeout)
	defer cancel()
	d.run(bounded)

	switch {
	case d.failed:
		return cmdutil.ExitFailed, nil
	case !o.keep:
		return cmdutil.ExitOK, nil
	}
	return cmdutil.ExitOK, keepDemo(ctx, e, d.addr())
}

// close ends all agents.
func (d *demo) close() {
	for _, a := range slices.Backward(d.agents) {
		a.Close()
	}
}

// start starts an agent that joins the others.
func (d *demo) start(ctx context.Context, name string, role membership.Role, data string) (*agent.Agent, error) {
	cfg := agent.DefaultConfig()
	cfg.Name = name
	cfg.Roles = []membership.Role{role}
	cfg.Data = json.RawMessage(data)
	cfg.Cluster = d.cluster
	cfg.Logger = d.logger
	cfg.Temporary = true
	cfg.Multicast = false
	cfg.Bind = "127.0.0.1:0"
	cfg.Slots = 2
	cfg.TellsTrust = true
	cfg.SecretFile = d.secretFile
	cfg.Join = lists.Map(d.agents, func(a *agent.Agent) string { return a.Self().AddrPort.String() })

	a, err := agent.New(cfg)
	if err == nil && role == membership.RoleWorker {
		err = a.Handle(countWords)
	}
	if err == nil {
		err = a.Start(ctx)
	}
	if err != nil {
		return nil, err
	}

	d.agents = append(d.agents, a)
	return a, nil
}

// startAll starts all agents, and serves the API of the master.
func (d *demo) startAll(ctx context.Context) error {
	if _, err := d.start(ctx, "tracker", membership.RoleTracker, ""); err != nil {
		return err
	}

	for i, data := range []string{`{"zone":"north","disk":"ssd"}`, `{"zone":"south","disk":"ssd"}`, `{"zone":"south","disk":"nvme","gpu":"a100"}`} {
		if _, err := d.start(ctx, fmt.Sprintf("w%d", i+1), membership.RoleWorker, data); err != nil {
			return err
		}
	}

	master, err := d.start(ctx, "master", membership.RoleMaster, "")
	if err != nil {
		return err
	}

	socket := strings.TrimPrefix(d.addr(), "unix://")
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil { // other users may read d.dir
		return err
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	go api.NewServer(master.APIHandler()).Serve(l) // until this process ends
	return nil
}

// addr returns the address of the master's API.
func (d *demo) addr() string { return "unix://" + filepath.Join(d.dir, "api", "scagent.sock") }

// countWords is the function that the workers of the demo offer. It counts the words of a text.
var countWords = tasks.NewFunc("demo.words", func(_ context.Context, text string) (int, error) {
	if text == "" {
		return 0, errors.New("there is no text")
	}
	return len(strings.Fields(text)), nil
})

// keepDemo serves the web page for the agent at an address, until ctx ends.
func keepDemo(ctx context.Context, e *cmdutil.Env, addr string) error {
	cl, err := client.New(addr)
	if err != nil {
		return err
	}

	pageAddress, stop, err := admin.StartPage(ctx, netip.MustParseAddrPort("127.0.0.1:0"), cl)
	if err != nil {
		return err
	}
	defer stop()

	address, _ := pageAddress(nil)
	fmt.Fprintf(e.Stdout, `
The cluster stays up until ^C. In a browser of this host, within a minute:
  %s
Elsewhere:
  export SCAGENT_ADDR=%s
  scagent members
  scagent submit -all -- hostname
  scagent ui
`, address, addr)
	<-ctx.Done()
	return nil
}

// demoSteps are command lines that run on the cluster of the demo. In them, DIR is a directory with the files of
// demoFiles, which is not the work directory of any task.
var demoSteps = []struct {
	what, line string
	status     int
	want       string // a regular expression for the sorted lines of standard output
}{
	{"wait for the workers", `submit -dry-run -expect 3 -all -func demo.words '"x"'`, 0, `NAME .*\nw1 +yes .*\nw2 +yes .*\nw3 +yes .*`},
	{"list the members", `members`, 0, `(?s)NAME.*master.*tracker.*w1.*w2.*w3.*`},
	{"a command on any one worker", `submit -shell 'echo hello from $SCAGENT_NODE'`, 0, `hello from w[123]`},
	{"a command on all workers", `submit -all -shell 'echo this is $SCAGENT_NODE'`, 0, `w1: this is w1\nw2: this is w2\nw3: this is w3`},
	{"a command on some workers", `submit -where 'data.disk == "ssd" and facts.cpus >= 1' -- echo ssd here`, 0, `w1: ssd here\nw2: ssd here`},
	{"a command that fails", `submit -on w2 -shell 'echo out; echo err >&2; exit 7'`, 7, `out`},
	{"a command that is stopped when its time is up", `submit -timeout 300ms -shell 'echo started; exec sleep 60'`, cmdutil.ExitTimeout, `started`},
	{"a file in, and a result back", `submit -in DIR/in.txt -out out.txt -out-dir DIR -shell 'tr a-z A-Z < in.txt > out.txt'`, 0, ``},
	{"that result as standard input", `submit -stdin -- cat`, 0, `SPREAD THE WORK`},
	{"a setup that runs once, and a copy for each task", `map -j 1 -on w1 -setup 'echo prepared > notes' -shell 'echo {} >> notes; echo $(cat notes)' ::: a b`, 0, `prepared a\nprepared b`},
	{"a query that matches nothing says why", `submit -wait-workers 0s -where 'data.gpu == "h100"' -- true`, cmdutil.ExitOwn, ``},
	{"a Go function on one worker", `submit -func demo.words '"many hands make light work"'`, 0, `5`},
	{"a Go function on all workers", `submit -all -func demo.words '"one two three"'`, 0, `w1: 3\nw2: 3\nw3: 3`},
	{"a Go function that returns an error", `submit -func demo.words '""'`, 1, ``},
	{"a shell script", `submit -on w1 -file DIR/greet.sh you`, 0, `hello you, says a file on w1`},
	{"a JavaScript function", `submit -js 'function(a, b) { console.log("Hello %s!", a); return b }' '"distributed world"' '"hmm"'`, 0, `"hmm"\nHello distributed world!`},
	{"a tag of a git repository", `submit -on w3 -git file://DIR/repository -ref v1.1 -- sh hello.sh git`, 0, `hello git, this is 1.1`},
}

//go:embed demofiles.sh
var demoFiles string

// run starts the cluster, runs a task of each kind, and prints the results.
func (d *demo) run(ctx context.Context) {
	d.step("start a tracker, three workers and a master on 127.0.0.1", func() error { return d.startAll(ctx) })
	d.step("make a few files and a git repository", func() error {
		c := exec.CommandContext(ctx, "sh", "-c", demoFiles)
		c.Dir = d.dir
		c.Stderr = d.env.Stderr
		return c.Run()
	})

	if !d.failed {
		for _, s := range demoSteps {
			d.step(s.what, func() error { return d.command(ctx, s.line, s.status, s.want) })
		}
		d.step("the tracker's list, over plain HTTP", func() error {
			hosts, err := tracker.List(ctx, http.DefaultClient, "http://"+d.agents[0].Self().AddrPort.String())
			if err == nil && (len(hosts.Workers) != 3 || len(hosts.Masters) != 1) {
				err = fmt.Errorf("%d masters and %d workers, want 1 and 3", len(hosts.Masters), len(hosts.Workers))
			}
			return err
		})
		d.step("a detached job outlives the leader of three keepers", func() error { return d.loseLeader(ctx) })
	}

	fmt.Fprintf(d.env.Stdout, "\n%s", d.summary)
}

// loseLeader shows that a detached job survives the leader of the keepers. Keepers need a secret, so it starts a
// second cluster. Its log is dropped, because warnings about the lost host are expected.
func (d *demo) loseLeader(ctx context.Context) error {
	s := &demo{
		env:        d.env,
		dir:        filepath.Join(d.dir, "kept"),
		cluster:    d.cluster + "-kept",
		logger:     log.New(io.Discard, "", 0),
		secretFile: filepath.Join(d.dir, "secret"),
	}
	defer s.close()

	chain := secret.Chain{{Secret: secret.New()}}
	if err := chain.Save(s.secretFile); err != nil {
		return err
	}
	if err := s.startAll(ctx); err != nil {
		return err
	}

	if err := s.command(ctx, "submit -expect 3 -all -- true", cmdutil.ExitOK, ``); err != nil {
		return err
	}
	if err := s.command(ctx, "keep w1 w2 w3", cmdutil.ExitOK, `(?s).*w1 +leader.*`); err != nil {
		return err
	}
	if err := s.command(ctx, "map -detach -on w3 -array 1-8 -- sleep 0.2", cmdutil.ExitOK, `\w+`); err != nil {
		return err
	}

	fmt.Fprintln(d.env.Stdout, "the leader w1 is killed, and its state is removed")
	s.agents[1].Close()

	return s.command(ctx, "wait "+s.printed, cmdutil.ExitOK, ``)
}

// step runs a step of the demo and adds it to the summary.
func (d *demo) step(what string, do func() error) {
	fmt.Fprintf(d.env.Stdout, "\n▸ %s\n", what)
	start := time.Now()
	verdict := "right"
	err := do()
	took := time.Since(start).Round(100 * time.Microsecond)

	if err != nil {
		d.failed = true
		verdict = "WRONG: " + err.Error()
		fmt.Fprintln(d.env.Stdout, verdict)
	}
	d.summary = append(d.summary, []string{what, took.String(), verdict})
}

// command runs a command line on the cluster, and compares its exit status and its output.
func (d *demo) command(ctx context.Context, line string, status int, want string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	fmt.Fprintf(d.env.Stdout, "$ scagent %s\n", line)
	var out bytes.Buffer
	e := *d.env
	e.Stdout = io.MultiWriter(d.env.Stdout, &out)
	e.Terminal = false
	e.Signals = func(bool) (<-chan os.Signal, func()) { // ctx ends at ^C too
		c := make(chan os.Signal, 1)
		stop := context.AfterFunc(ctx, func() { c <- syscall.SIGTERM })
		return c, func() { stop() }
	}

	if result, err := os.Open(filepath.Join(d.dir, "out.txt")); err == nil {
		defer result.Close()
		e.Stdin = result
	}

	args := shellwords.Split(strings.ReplaceAll(line, "DIR", d.dir))
	got := Run(&e, slices.Insert(args, 1, "-addr", d.addr()))
	d.printed = strings.TrimSuffix(out.String(), "\n")

	lines := strings.Split(d.printed, "\n")
	slices.Sort(lines)
	if text := strings.Join(lines, "\n"); got != status || !regexp.MustCompile("^"+want+"$").MatchString(text) {
		return fmt.Errorf("exit status %d and %q; want %d and %q", got, text, status, want)
	}
	return nil
}
