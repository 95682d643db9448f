package agentcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"iter"
	"log"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// AgentCommand is "scagent agent".
var AgentCommand = cmdutil.WithOwnParser(Flags, runAgent)

const (
	// interruptTimeout is how long a stopping agent waits for interrupted tasks to end, in addition
	// to their -grace. It is short because docker stop kills the agent after 10 s, and the default
	// -drain-timeout already takes 7 s. interruptTimeoutManaged applies instead under a service
	// manager that the agent can notify, since such a manager can be asked to wait longer. The
	// request covers the tasks' -grace too (see notifyStopping).
	interruptTimeout        = 1500 * time.Millisecond
	interruptTimeoutManaged = 8 * time.Second
	// aloneAfter is how long an agent waits for another member before it logs a warning with
	// advice.
	aloneAfter = 10 * time.Second
)

// runAgent runs an agent in the foreground.
func runAgent(e *cmdutil.Env, args []string) (int, error) {
	args, isChild := cutChildFlag(args)
	args = lists.Map(args, strings.Clone) // for reloads, since HideCode changes the originals
	o, err := ParseAgent(args, e.Getenv)
	if err != nil {
		return 0, cmdutil.UsageError{Err: err}
	}
	code := HideCode(o.code)

	keyboard := openKeyboard(e)
	if keyboard != nil {
		defer keyboard.Close()
	}

	signals, stop := e.Signals(true)
	defer stop()
	if isChild {
		// If the parent has died, writing to the log raises SIGPIPE, which must not kill the agent
		// while it shuts down.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

		signals, stop = terminateAtEOF(e.Stdin, signals)
		defer stop()
	}

	if facts.InSlurm() {
		stopWatching := process.WatchContinue() // Slurm announces the end of an allocation with SIGCONT
		defer stopWatching()
	}

	output := newLossy(e.Stderr) // a stalled reader must not block the agent
	defer output.close()
	e.Stderr = output
	logger, filter := newAgentLogger(output, o)
	if e.ErrTerminal && o.speaksSentences() {
		logger = newNarrator(e.Messages())
	}

	agent.TuneHeap()
	stopReleasing := cmdutil.Background(context.Background(), releaseMemoryAtRest)
	defer stopReleasing()

	p := &agentProcess{
		env:         e,
		logger:      logger,
		filter:      filter,
		options:     o,
		isChild:     isChild,
		code:        code,
		keyboard:    keyboard,
		terminal:    e.HangsUp != nil && e.HangsUp(),
		readOptions: func() (*Options, error) { return ParseAgent(args, e.Getenv) },
		manager: newServiceManager(e.Getenv, func(err error) {
			logs.From(logger).Warn("agent: cannot notify the service manager", "err", err)
		}),
	}

	for again := true; again; {
		if again, err = p.run(signals); err != nil {
			return e.Fail(err), nil // printed here, because output is closed on return
		}
	}
	return cmdutil.ExitOK, nil
}

// runningAgent is the part of agent.Agent that an agentProcess uses.
type runningAgent interface {
	Diagnose(ctx context.Context, addrs []string) (api.Diagnosis, error)
	Info() api.Info
	Self() membership.Member
	APIMembers() []api.Member
	WatchMembers(context.Context) iter.Seq[membership.Change]
	SetGivenData(json.RawMessage) error
	SetJoin([]string) error
	SetSlots(int) error
	SetHooks([]hook.Hook, time.Duration) error
	SetRetain(age time.Duration, tasks int, bytes int64) error
	BeginStop()
	LongestGrace() time.Duration
	Drain(context.Context) error
	Interrupt(context.Context) error
	TasksHere(context.Context) ([]api.HostTask, error)
	Leave(context.Context) error
	Done() <-chan struct{} // closed when the agent has left the pool, as after scagent leave or -idle-exit
	StartsAgain() bool     // whether to restart the agent after Close
	Close() error
}

// agentProcess manages a running agent on behalf of "scagent agent". It handles signals,
// configuration reloads, notifications to the service manager, and the shutdown.
type agentProcess struct {
	env         *cmdutil.Env
	agent       runningAgent
	logger      *log.Logger
	filter      *logutils.LevelFilter
	options     *Options
	readOptions func() (*Options, error)

	isChild  bool            // the agent was started with childFlag
	terminal bool            // the process has a terminal, so SIGHUP means that it was closed
	manager  *serviceManager // nil if the agent doesn't run as a service

	// These are for pairing.
	code       string        // the value of -code, until it has been used
	keyboard   io.ReadCloser // nil unless the agent was started in a terminal's foreground
	isPairing  atomic.Bool   // the agent is waiting for a code to be typed or accepted
	hasOffered atomic.Bool   // the agent has printed a code, so being alone is no surprise
}

// run runs an agent until a signal stops it or it leaves the pool. again is true if the agent has
// to be started again, because it has a new identity or a worker token.
func (p *agentProcess) run(signals <-chan os.Signal) (again bool, err error) {
	cfg, err := agentConfig(p.options, p.logger)
	if err != nil {
		return false, err
	}
	cfg.ResolveImage = image.Resolve
	cfg.StopsWithin = p.stopTime()
	if p.isChild {
		configureChild(&cfg)
	}
	if err := useSecret(&cfg, p.options.secretSource(p.env.Getenv)); err != nil {
		return false, err
	}

	for _, warning := range p.options.warnings() {
		p.log().Warn("agent: " + warning)
	}

	a, err := agent.New(cfg)
	if err != nil {
		return false, err
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	endSignals := cmdutil.OnEach(signals, func(s os.Signal) {
		if !p.isReload(s) {
			cancel()
		}
	})
	if !cfg.Temporary {
		home.OSEnv().AwaitLeaving(ctx, cfg.StateDir, func(pid int) {
			p.log().Info("agent: waiting for the previous agent to stop", "pid", pid)
		})
	}
	err = a.Start(ctx)
	endSignals()

	switch {
	case ctx.Err() != nil: // stopped by a signal
		if err == nil {
			a.Close()
		}
		return false, nil
	case errors.Is(err, agent.ErrCopied):
		return true, nil
	case err != nil:
		return false, withPortOwner(withSecretRemedy(err, cfg.SecretFile), p.options.Bind, runningAgents)
	}

	debug.FreeOSMemory() // or the memory used to read the journal lingers for minutes
	p.agent = a
	pairing := &pairing{agentProcess: p, agent: a, options: p.options, secretFile: cfg.SecretFile}
	if err := p.serve(signals, pairing.run); err != nil {
		return false, err
	}
	return a.StartsAgain(), a.Err()
}

// isReload reports whether s asks for a reload of the configuration. Any other signal stops the
// agent.
func (p *agentProcess) isReload(s os.Signal) bool { return s == syscall.SIGHUP && !p.terminal }

// serve announces that the agent is up, and handles signals until the agent has to stop. It then
// shuts the agent down. pair runs in the background meanwhile.
func (p *agentProcess) serve(signals <-chan os.Signal, pair func(context.Context)) error {
	info := p.agent.Info()
	io.WriteString(p.env.Stderr, formatUp(&info, p.options.Bind)) // one write, so that no log line gets in between

	if p.isChild {
		json.NewEncoder(p.env.Stdout).Encode(info) // if this fails, the parent has closed our stdin too
	}
	stopNotifying := p.startNotifying()
	isWatched := p.env.ErrTerminal && p.options.logFormat == "text"
	if isWatched {
		defer p.announceMembers()()
	}

	// Closing the agent ends a request to another host, so wait for pair only after that.
	pairing, stopPairing := context.WithCancel(context.Background())
	var paired sync.WaitGroup
	paired.Go(func() { pair(pairing) })
	defer paired.Wait()

	alone := time.After(aloneAfter)
	for stop := false; !stop; {
		select {
		case <-alone:
			go p.warnIfAlone()
		case <-p.agent.Done(): // it has left the pool, but tasks may still run
			stop = true
			if !p.agent.StartsAgain() {
				p.log().Info("agent: this host has left the pool, so its agent is stopping")
				defer endSupervisor(signals)
			}
		case s := <-signals:
			if s == os.Interrupt && isWatched {
				p.announceStop()
			}

			stop = !p.isReload(s)
			if !stop {
				p.manager.notify("RELOADING=1", fmt.Sprintf("MONOTONIC_USEC=%d", monotonic().Microseconds()))
				p.reloadConfig()
				p.manager.notify("READY=1")
			}
		}
	}

	stopPairing()
	stopNotifying()
	return p.shutDown(signals)
}

// stopTime returns how long shutDown may take, not counting the grace of tasks.
func (p *agentProcess) stopTime() time.Duration {
	return p.options.drainTimeout + interruptTimeoutManaged + leaveTimeout + closeTimeout
}

// shutDown waits for running tasks, leaves the pool, and closes the agent. Another signal cuts the
// wait short, and the agent is then closed at once.
func (p *agentProcess) shutDown(signals <-chan os.Signal) error {
	p.notifyStopping()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer cmdutil.OnEach(signals, func(s os.Signal) {
		if s != syscall.SIGHUP { // a closed terminal may send several
			cancel()
		}
	})()

	within := func(d time.Duration, do func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(ctx, d)
		defer cancel()
		return do(ctx)
	}

	p.agent.BeginStop()
	if err := within(p.options.drainTimeout, p.agent.Drain); err != nil && ctx.Err() == nil {
		cause := strings.TrimSuffix(strings.TrimPrefix(err.Error(), "drain: "), ": "+context.DeadlineExceeded.Error())
		p.log().Warn("agent: -drain-timeout has passed, interrupting the remaining tasks so that they restart elsewhere",
			"timeout", p.options.drainTimeout, logs.Quoted("cause", cause))

		patience := interruptTimeout
		if p.manager != nil {
			patience = interruptTimeoutManaged
		}
		within(patience+p.agent.LongestGrace(), p.agent.Interrupt) // Close kills tasks that do not end
	}

	within(leaveTimeout, p.agent.Leave) // members that miss the message notice by themselves
	return p.agent.Close()
}

// warnIfAlone logs a warning with the most likely reason if the agent has found no other member.
// The diagnosis can take several seconds, but stops when the agent is closed.
func (p *agentProcess) warnIfAlone() {
	if countOthers(p.agent.APIMembers()) > 0 || p.isPairing.Load() {
		return
	}

	found, err := p.agent.Diagnose(context.Background(), nil)
	if err != nil || countOthers(p.agent.APIMembers()) > 0 {
		return
	}

	why := "; hint: if another agent is running, find out why with: scagent doctor"
	for i := range found.Findings {
		if f := &found.Findings[i]; doctor.OfNetwork(f.Cause) {
			if f.Cause == api.CauseAlone && p.hasOffered.Load() {
				return
			}
			why = printable.Text(": " + f.Text + render.Prefixed("; hint: ", Remedy(f)))
			break
		}
	}
	p.log().Warn(fmt.Sprintf("agent: no other member found in %s%s", aloneAfter, why))
}

func (p *agentProcess) log() *slog.Logger { return logs.From(p.logger) }

// countOthers counts the other members that have neither left nor failed.
func countOthers(ms []api.Member) int {
	n := 0
	for _, m := range ms {
		if !m.Self && m.Status != "left" && m.Status != "failed" {
			n++
		}
	}
	return n
}

// tunable is a part of the configuration that can change while the agent runs.
type tunable struct {
	keys  []string
	apply func(p *agentProcess, o *Options) error
}

// tunables lists everything that a reload can change. The entries whose apply can fail come first,
// so that a failure leaves little to undo.
var tunables = []tunable{
	{[]string{"join"}, func(p *agentProcess, o *Options) error { return p.agent.SetJoin(o.Join) }},
	{[]string{"data"}, func(p *agentProcess, o *Options) error { return p.agent.SetGivenData(o.Data) }},
	{[]string{"slots"}, func(p *agentProcess, o *Options) error { return p.agent.SetSlots(o.Slots) }},
	{[]string{"on-event", "hook-timeout"}, func(p *agentProcess, o *Options) error { return p.agent.SetHooks(o.Hooks, o.HookTimeout) }},
	{[]string{"retain", "retain-tasks", "retain-bytes"}, func(p *agentProcess, o *Options) error {
		return p.agent.SetRetain(o.Retain, o.RetainTasks, o.RetainBytes)
	}},
	{[]string{"log-level"}, func(p *agentProcess, o *Options) error {
		p.filter.SetMinLevel(logutils.LogLevel(o.logLevel))
		return nil
	}},
	{[]string{"drain-timeout"}, func(*agentProcess, *Options) error { return nil }}, // shutDown reads it from p.options
}

// values returns the values of all flags as text.
func (o *Options) values() map[string]string {
	values := map[string]string{}
	o.flags.Std.VisitAll(func(f *flag.Flag) { values[f.Name] = f.Value.String() })
	return values
}

// reloadConfig reads the configuration again and applies what can change while the agent runs. An
// invalid configuration changes nothing.
func (p *agentProcess) reloadConfig() {
	var changed, waiting []string
	o, err := p.readOptions()
	if err == nil {
		err = o.checkHost(p.logger, p.env.Getenv)
	}
	if err == nil {
		changed, waiting, err = p.applyChanges(o)
	}

	if err != nil {
		p.log().Error("agent: can't reload the configuration, keeping the old one", "err", err)
		return
	}

	p.log().Info("agent: configuration reloaded", "changed", cmp.Or(strings.Join(changed, ","), "nothing"))
	if len(waiting) > 0 {
		p.log().Warn("agent: some configuration changes only take effect after a restart", "keys", strings.Join(waiting, ","))
	}
}

// applyChanges applies the differences between o and the options that the agent is using. It
// returns the keys that it changed, and the keys that only take effect after a restart.
func (p *agentProcess) applyChanges(o *Options) (changed, waiting []string, err error) {
	was := p.options.values()
	now := o.values()
	maps.Copy(was, p.options.inForce)
	differs := func(key string) bool { return was[key] != now[key] }

	var applied []tunable
	for _, t := range tunables {
		if !slices.ContainsFunc(t.keys, differs) {
			continue
		}
		if err := t.apply(p, o); err != nil {
			for _, done := range applied {
				done.apply(p, p.options) // roll back to the old values, which were valid
			}
			return nil, nil, err
		}

		applied = append(applied, t)
		for _, key := range t.keys {
			if differs(key) {
				changed = append(changed, key)
				was[key] = now[key]
			}
		}
	}

	for _, key := range slices.Sorted(maps.Keys(now)) {
		if key != "config" && differs(key) {
			waiting = append(waiting, key)
		}
	}
	if !reflect.DeepEqual(p.options.Policy, o.Policy) && !slices.ContainsFunc([]string{"policy", "allow", "run-as"}, differs) {
		waiting = append(waiting, "policy") // the contents of the policy file have changed
	}

	o.inForce = was
	o.Policy = p.options.Policy
	p.options = o
	return changed, waiting, nil
}

// Remedy returns the advice for a doctor finding, followed by the command to run, if any.
func Remedy(f *api.Finding) string { return render.JoinNonEmpty(": ", f.Remedy, f.Command) }
