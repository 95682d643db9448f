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
	"syscall"
	"time"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/once"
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
	// interruptTimeout bounds the end of interrupted tasks when the agent stops, beyond their -grace. A service
	// manager that the agent can notify waits longer than others: docker stop kills after 10 s, of which the
	// default of -drain-timeout takes 7. The agent does not ask a manager for the time of -grace, so the manager caps it.
	interruptTimeout        = 1500 * time.Millisecond
	interruptTimeoutManaged = 8 * time.Second
	// aloneAfter is the time without another member after which an agent logs what to try.
	aloneAfter = 10 * time.Second
)

// runAgent runs an agent in the foreground.
func runAgent(e *cmdutil.Env, args []string) (int, error) {
	args, isChild := cutChildFlag(args)
	o, err := ParseAgent(args, e.Getenv)
	if err != nil {
		return 0, cmdutil.UsageError{Err: err}
	}

	signals, stop := e.Signals(true)
	defer stop()
	if isChild {
		// A line of the log must not kill the agent while it stops after the death of its parent.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

		signals, stop = terminateAtEOF(e.Stdin, signals)
		defer stop()
	}

	if facts.InSlurm() {
		stopWatching := process.WatchContinue() // Slurm announces the end of an allocation with SIGCONT
		defer stopWatching()
	}

	output := newLossy(e.Stderr) // the agent must not wait for a reader of its log
	defer output.close()
	e.Stderr = output
	logger, filter := newAgentLogger(output, o)

	agent.TuneHeap()
	stopReleasing := cmdutil.Background(context.Background(), releaseMemoryAtRest)
	defer stopReleasing()

	p := &agentProcess{
		env:         e,
		logger:      logger,
		filter:      filter,
		options:     o,
		isChild:     isChild,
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
	server.Doctor
	Info() api.Info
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
	Done() <-chan struct{} // closed when a client asked the agent to leave
	StartsAgain() bool     // after Close
	Close() error
}

// agentProcess handles signals, reloads, the service manager and the end of a running agent.
type agentProcess struct {
	env         *cmdutil.Env
	agent       runningAgent
	logger      *log.Logger
	filter      *logutils.LevelFilter
	options     *Options
	readOptions func() (*Options, error)

	isChild  bool            // see childFlag
	terminal bool            // the process has a terminal, so SIGHUP means that it was closed
	manager  *serviceManager // nil: the agent is not a service
}

// run runs an agent until a signal or a client stops it. again reports that the agent must
// start again, with another identity or a new secret.
func (p *agentProcess) run(signals <-chan os.Signal) (again bool, err error) {
	cfg, err := agentConfig(p.options, p.logger, p.env.Getenv) // it finds a new secret
	if err != nil {
		return false, err
	}
	cfg.ResolveImage = image.Resolve
	cfg.StopsWithin = p.stopTime()
	if p.isChild {
		configureChild(&cfg)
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

	debug.FreeOSMemory() // else the memory for reading the journal stays allocated for minutes
	p.agent = a
	if err := p.serve(signals); err != nil {
		return false, err
	}
	return a.StartsAgain(), a.Err()
}

// isReload reports whether a signal asks to read the configuration again. All others stop the agent.
func (p *agentProcess) isReload(s os.Signal) bool { return s == syscall.SIGHUP && !p.terminal }

// serve returns when the agent is closed.
func (p *agentProcess) serve(signals <-chan os.Signal) error {
	info := p.agent.Info()
	io.WriteString(p.env.Stderr, formatUp(&info, p.options.Bind)) // in one piece, so that no log line comes between
	once.MarkOpenPool(p.env, &info)

	if p.isChild {
		json.NewEncoder(p.env.Stdout).Encode(info) // a parent that cannot read it has closed the input too
	}
	stopNotifying := p.startNotifying()
	isWatched := p.env.ErrTerminal && p.options.logFormat == "text"
	if isWatched {
		defer p.announceMembers()()
	}

	alone := time.After(aloneAfter)
	for stop := false; !stop; {
		select {
		case <-alone:
			go p.warnIfAlone()
		case <-p.agent.Done(): // it has left the pool, but tasks may still run
			stop = true
			if !p.agent.StartsAgain() {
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

	stopNotifying()
	return p.shutDown(signals)
}

// stopTime returns how long shutDown may take, not counting the grace of tasks.
func (p *agentProcess) stopTime() time.Duration {
	return p.options.drainTimeout + interruptTimeoutManaged + leaveTimeout + closeTimeout
}

// shutDown waits for running tasks, leaves the pool, and closes the agent. A signal ends the waiting, and
// shutDown closes the agent at once.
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

// warnIfAlone logs the most likely reason why there is no other member. The search for the reason can
// take seconds. It ends when the agent is closed.
func (p *agentProcess) warnIfAlone() {
	if countOthers(p.agent.APIMembers()) > 0 {
		return
	}

	found, err := p.agent.Diagnose(context.Background(), nil)
	if err != nil || countOthers(p.agent.APIMembers()) > 0 {
		return
	}

	why := "; hint: if another agent is running, find out why with: scagent doctor"
	for i := range found.Findings {
		if f := &found.Findings[i]; doctor.OfNetwork(f.Cause) {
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

// tunables begins with the parts whose apply can fail, so that a failure leaves little to undo.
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

// applyChanges applies the differences between o and the options in force. It returns the keys that
// changed, and those that need a restart.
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
				done.apply(p, p.options) // the old values, which were valid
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
		waiting = append(waiting, "policy") // the contents of its file changed
	}

	o.inForce = was
	o.Policy = p.options.Policy
	p.options = o
	return changed, waiting, nil
}

// Remedy returns the remedy for a finding, with its command.
func Remedy(f *api.Finding) string { return render.JoinNonEmpty(": ", f.Remedy, f.Command) }
