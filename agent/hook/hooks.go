package hook

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// DefaultTimeout is the default of Config.Timeout.
const DefaultTimeout = 30 * time.Second

// Source is a subscription to the agent's events. Only one goroutine uses it.
type Source interface {
	// Next waits for the next event. If events were lost, it returns an api.EventMissed in their
	// place. After an error, there are no more events. Events that are already queued should be
	// returned even if the context has ended, so that Hooks.Close can log them.
	Next(context.Context) (api.Event, error)
	Close()
}

// originOf returns the origin of the last event of a Source. Only a feed.Subscription knows it, so
// the events of other sources are not recorded.
func originOf(events Source) feed.Origin {
	if s, ok := events.(*feed.Subscription[api.Event]); ok {
		return s.Origin()
	}
	return feed.Origin{}
}

// Config configures Hooks. Start from DefaultConfig.
type Config struct {
	Hooks []Hook // the first one that matches answers a request
	// Subscribe returns a subscription to the events whose names match the pattern, and possibly to
	// others. The subscription serves as the hook's queue, so it must be bounded, and drop the
	// oldest events first.
	Subscribe func(message.Pattern) Source

	// PositionsFile is the file that records which events each hook has started to handle, so that
	// a restart doesn't repeat them. By default, nothing is recorded. Node is the agent's id, which
	// is part of each record so that a copy of the file has no effect on another node.
	PositionsFile string
	Node          string

	// Timeout is how long a command may run. Default: 30s.
	Timeout time.Duration
	// Grace is the time between asking a command to end and killing it. Default: 2s.
	Grace time.Duration
	// MaxRunning is how many commands run at once for events, and also how many for requests.
	// Default: 8.
	MaxRunning int

	// Environ is the agent's own environment. EnvNow returns more variables at the start of each run, such as
	// the name of the agent. Default: none.
	Environ []string
	EnvNow  func() []string
	// Dir is the directory in which the commands run. Default: the agent's.
	Dir string
	// Mark is the prefix of the environment entry that identifies each run. Get it from the
	// function Mark.
	Mark string
	Nets *process.Nets // tracks the commands' processes (see process.Spec); may be nil

	Logger *log.Logger
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// DefaultConfig returns the default settings. It leaves Hooks, Subscribe, Mark and Logger unset.
func DefaultConfig() Config {
	return Config{
		Timeout:    DefaultTimeout,
		Grace:      2 * time.Second,
		MaxRunning: 8,
		EnvNow:     func() []string { return nil },
	}
}

// Stats are counts since the start.
type Stats struct {
	Runs     uint64 // started commands
	Failed   uint64 // runs that failed; cancelled runs are not included
	TimedOut uint64 // failed runs that were stopped after Config.Timeout
	Missed   uint64 // events that were lost because a hook was too slow
	Busy     uint64 // requests that were rejected because of Config.MaxRunning
	Dropped  uint64 // bytes of output that were not logged because they exceeded the limit for one run
}

// ErrClosed is returned for a request while the agent stops.
var ErrClosed = errors.New("the agent is shutting down")

// Hooks run the hooks of one agent.
type Hooks struct {
	cfg              Config        // constant
	runners          []*runner     // constant
	environ          []string      // constant
	positions        *positions    // constant
	events, requests chan struct{} // semaphores for the running commands, of size Config.MaxRunning

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // the goroutine of each hook, and all calls of Answer
	mu     sync.Mutex     // held for cancel and wg.Add, so that no wg.Add follows cancel

	runs, failed, timedOut, missed, busy, dropped atomic.Uint64
}

// New validates the configuration and returns the hooks, which don't run until Start is called.
func New(cfg Config) (*Hooks, error) {
	for _, hook := range cfg.Hooks {
		if err := hook.Check(); err != nil {
			return nil, fmt.Errorf("hook: %s: %w", hook.name(), err)
		}
	}
	if cfg.Timeout <= 0 {
		return nil, fmt.Errorf("hook: invalid Timeout %v: expected a duration above 0", cfg.Timeout)
	}

	h := &Hooks{
		cfg:       cfg,
		environ:   inherited(cfg.Environ),
		positions: newPositions(cfg.PositionsFile, cfg.log()),
		events:    make(chan struct{}, cfg.MaxRunning),
		requests:  make(chan struct{}, cfg.MaxRunning),
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())

	seen := map[Hook]int{}
	for _, hook := range cfg.Hooks {
		seen[hook]++
		h.runners = append(h.runners, &runner{
			h:        h,
			Hook:     hook,
			id:       fmt.Sprintf("%s %d %q", cfg.Node, seen[hook], hook.String()),
			name:     hook.name(),
			lines:    rate.NewLimiter(lineRate, lineBurst),
			warnings: rate.NewLimiter(warningRate, warningBurst),
			warned:   map[reason]bool{},
		})
	}
	return h, nil
}

// Start subscribes to events, and runs the hooks for them. It must be called only once.
func (h *Hooks) Start() {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.ctx.Err() != nil {
		return
	}

	// The file is loaded here rather than in New, because the hooks that are being replaced keep
	// writing to it until they are closed.
	h.positions.load()

	for _, r := range h.runners {
		events := h.cfg.Subscribe(r.Pattern)
		h.wg.Go(func() { r.follow(events) })
	}
}

// Close stops the running commands, as after a timeout, and waits for them. It logs the events
// that were still waiting. It may be called twice.
func (h *Hooks) Close() {
	h.mu.Lock()
	h.cancel()
	h.mu.Unlock()
	h.wg.Wait()
}

// Stats returns the counters.
func (h *Hooks) Stats() Stats {
	return Stats{
		Runs:     h.runs.Load(),
		Failed:   h.failed.Load(),
		TimedOut: h.timedOut.Load(),
		Missed:   h.missed.Load(),
		Busy:     h.busy.Load(),
		Dropped:  h.dropped.Load(),
	}
}

// answerer returns the hook that answers requests with the given name, or nil if no hook matches.
func (h *Hooks) answerer(name string) *runner {
	for _, r := range h.runners {
		if r.Pattern.Match(name) {
			return r
		}
	}
	return nil
}

// Hook is a command that runs when an event happens.
type Hook struct {
	Pattern message.Pattern // selects events by name
	Command string          // run by the shell
}

// Parse parses a hook in the form NAME=COMMAND, where NAME is a [message.Pattern].
func Parse(s string) (Hook, error) {
	name, command, ok := strings.Cut(s, "=")
	if !ok {
		return Hook{}, errors.New("expected NAME=COMMAND, such as workerAvailable=./script")
	}
	h := Hook{message.Pattern(name), command}
	return h, h.Check()
}

// Check returns an error if h's pattern or command is invalid.
func (h Hook) Check() error {
	if _, err := message.ParsePattern(string(h.Pattern)); err != nil {
		return err
	}

	switch {
	case strings.TrimSpace(h.Command) == "":
		return errors.New("the command is missing: expected NAME=COMMAND, such as workerAvailable=./script")
	case strings.Contains(h.Command, "\x00"):
		return errors.New("the command can't contain a NUL byte")
	}
	return nil
}

// String returns the text that Parse reads.
func (h Hook) String() string { return string(h.Pattern) + "=" + h.Command }

// nameRunes is how much of a hook appears in each line of the log.
const nameRunes = 60

// name returns a shortened, quoted form of h for the log.
func (h Hook) name() string { return strconv.Quote(phrase.Shorten(h.String(), nameRunes)) }

// Group manages an agent's current hooks, and lets them be replaced. The zero Group has no hooks.
type Group struct {
	current atomic.Pointer[Hooks]
	mu      sync.Mutex // serializes Set
	// supervisor kills the commands if the agent dies. Tasks have a separate supervisor, because
	// they may run as another user, and only workers run tasks.
	supervisor *supervisor.Supervisor
}

// Hooks returns the current hooks, or nil if there are none or Set hasn't been called yet.
func (g *Group) Hooks() *Hooks { return g.current.Load() }

// Set replaces the hooks, and stops any commands that the old hooks are running. It overrides
// cfg.Mark and cfg.Nets. It must not be called concurrently with Close.
func (g *Group) Set(cfg Config, sc supervisor.Config) (err error) {
	g.mu.Lock()
	defer g.mu.Unlock()

	var next *Hooks
	if len(cfg.Hooks) > 0 {
		if g.supervisor == nil {
			if g.supervisor, err = supervisor.Open(sc); err != nil {
				return fmt.Errorf("hooks: %w", err)
			}
		}

		cfg.Mark = Mark(g.supervisor.Dir())
		cfg.Nets = g.supervisor.Nets()
		if next, err = New(cfg); err != nil {
			return err
		}
	}

	if old := g.current.Swap(next); old != nil {
		old.Close()
	}
	if next != nil {
		next.Start()
	}
	return nil
}

// Close ends the hooks, and all processes that they have started.
func (g *Group) Close() error {
	if h := g.Hooks(); h != nil {
		h.Close()
	}
	if g.supervisor == nil {
		return nil
	}
	return g.supervisor.Close()
}
