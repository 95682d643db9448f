package demo

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/admin"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/membership/tracker"
	"github.com/scagent/scagent/tasks"
)

// timeout bounds the whole demo. Slow and emulated hosts need more than a minute.
const timeout = 3 * time.Minute

// Runner runs a command line of scagent, and returns its exit status.
type Runner func(e *cmdutil.Env, args []string) int

// Command returns the action of demo, which runs its steps with runLine.
func Command(runLine Runner) cmdutil.Action {
	return cmdutil.WithOptions(defineFlags, func(e *cmdutil.Env, o *options, _ []string) (int, error) {
		return runDemo(e, o, runLine)
	})
}

// options are the options of demo.
type options struct {
	keep     bool
	logLevel string
}

func defineFlags(o *options, f *cmdflag.Set) {
	o.logLevel = "WARN"
	f.Bool(&o.keep, "keep", "keep the pool running until you press Ctrl-C, and print how to use it")
	f.Choice(&o.logLevel, "log-level", "`TRACE|DEBUG|INFO|WARN|ERR`: log messages of this level and above to standard error")
}

// runDemo runs a small cluster inside this process.
func runDemo(e *cmdutil.Env, o *options, runLine Runner) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	dir, err := os.MkdirTemp("", "scagent-demo-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)

	d := &demo{env: e, runLine: runLine, dir: dir, cluster: "demo-" + rand.Text()[:16]}
	d.logger, _ = agentcmd.NewLogger(e.Stderr, o.logLevel)
	defer d.close()

	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	d.run(bounded)

	switch {
	case d.failed:
		return cmdutil.ExitFailed, nil
	case !o.keep:
		return cmdutil.ExitOK, nil
	}
	return cmdutil.ExitOK, keep(ctx, e, d.addr())
}

// countWords is the function that the workers of the demo offer. It counts the words of a text.
var countWords = tasks.NewFunc("demo.words", func(_ context.Context, text string) (int, error) {
	if text == "" {
		return 0, errors.New("there is no text")
	}
	return len(strings.Fields(text)), nil
})

// keep serves the web page for the agent at an address, until ctx ends.
func keep(ctx context.Context, e *cmdutil.Env, addr string) error {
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
  %s SCAGENT_ADDR=%s
  scagent members
  scagent submit -all -- hostname
  scagent ui
`, address, unixOrWindows(runtime.GOOS, "export", "set"), addr)
	<-ctx.Done()
	return nil
}

// run starts the cluster, runs a task of each kind, and prints the results.
func (d *demo) run(ctx context.Context) {
	d.step("start a tracker, three workers and a master on 127.0.0.1", func() error { return d.startAll(ctx) })
	d.step("make a few files", func() error { return writeTexts(d.dir, inputFiles) })

	if !d.failed {
		for _, s := range steps {
			d.step(s.what, func() error { return d.command(ctx, s.line, s.status, s.want) })
		}
		d.runGitStep(ctx)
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

// runGitStep runs the step with a git repository, or says that git is missing.
func (d *demo) runGitStep(ctx context.Context) {
	s := gitStep(runtime.GOOS)
	if _, err := exec.LookPath("git"); err != nil {
		d.summary = append(d.summary, []string{s.what, "", "skipped: git is not installed"})
		return
	}

	d.step(s.what, func() error {
		if err := makeRepository(ctx, d.dir); err != nil {
			return err
		}
		return d.command(ctx, s.line, s.status, s.want)
	})
}

// loseLeader shows that a detached job survives the leader of the keepers. Keepers need a secret, so it starts a
// second cluster. Its log is dropped, because warnings about the lost host are expected.
func (d *demo) loseLeader(ctx context.Context) error {
	s := &demo{
		env:        d.env,
		runLine:    d.runLine,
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

	nothing := unixOrWindows(runtime.GOOS, "-- true", "-shell rem")
	pause := unixOrWindows(runtime.GOOS, "-- sleep 0.2", "-shell 'ping -n 2 127.0.0.1 >nul'")

	if err := s.command(ctx, "submit -expect 3 -all "+nothing, cmdutil.ExitOK, ``); err != nil {
		return err
	}
	if err := s.command(ctx, "keep w1 w2 w3", cmdutil.ExitOK, `(?s).*w1 +leader.*`); err != nil {
		return err
	}
	if err := s.command(ctx, "map -detach -on w3 -array 1-8 "+pause, cmdutil.ExitOK, `\w+`); err != nil {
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

	e.Stdin = strings.NewReader("")
	if result, err := os.ReadFile(filepath.Join(d.dir, "out.txt")); err == nil {
		e.Stdin = bytes.NewReader(result)
	}

	if strings.Contains(line, "-project") {
		leave, err := enterProject(d.dir)
		if err != nil {
			return err
		}
		defer leave()
		line = strings.Replace(line, "-project", "-project -q", 1) // the cluster has no secret, but listens only on this host
	}

	args := lists.Map(shellwords.Split(line), func(word string) string { return strings.ReplaceAll(word, "DIR", d.dir) })
	got := d.runLine(&e, slices.Insert(args, 1, "-addr", d.addr()))
	d.printed = strings.TrimSuffix(strings.ReplaceAll(out.String(), "\r\n", "\n"), "\n")

	lines := strings.Split(d.printed, "\n")
	slices.Sort(lines)
	if text := strings.Join(lines, "\n"); got != status || !regexp.MustCompile("^"+want+"$").MatchString(text) {
		return fmt.Errorf("exit status %d and %q; want %d and %q", got, text, status, want)
	}
	return nil
}
