package agentcmd

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

const (
	// joinPatience is how long an agent waits for an answer to its first attempt to join before
	// it reports that it is ready. An unresolved name gives no answer.
	joinPatience = 10 * time.Second
	// joinPoll is the interval at which it looks for the answer.
	joinPoll = 100 * time.Millisecond
	// closeTimeout is the time for Close that the service manager is asked to allow.
	closeTimeout = 10 * time.Second
)

// serviceManager is the service manager that started the agent and receives its state, see sd_notify(3).
// A nil *serviceManager receives nothing.
type serviceManager struct {
	// send sends lines such as READY=1.
	send func(lines string)
	// watchdog is the time without a sign of life after which the manager restarts the agent.
	// 0: it never does.
	watchdog time.Duration
	// check returns an error if the agent does not work.
	check func(ctx context.Context, i *api.Info) error
}

// newServiceManager returns the manager that the environment names, or nil. It passes errors of sending
// to warn.
func newServiceManager(getenv func(string) string, warn func(error)) *serviceManager {
	socket := getenv("NOTIFY_SOCKET")
	if socket == "" {
		return nil
	}
	s := &serviceManager{check: answers, send: func(lines string) {
		c, err := net.Dial("unixgram", socket) // a path that begins with @ is an abstract socket
		if err == nil {
			_, err = c.Write([]byte(lines))
			c.Close()
		}
		if err != nil {
			warn(err)
		}
	}}

	if pid := getenv("WATCHDOG_PID"); pid == "" || pid == strconv.Itoa(os.Getpid()) {
		usec, _ := strconv.ParseInt(getenv("WATCHDOG_USEC"), 10, 64) // 0 without the variable
		s.watchdog = time.Duration(max(usec, 0)) * time.Microsecond
	}
	return s
}

func (s *serviceManager) notify(lines ...string) {
	if s != nil {
		s.send(strings.Join(lines, "\n"))
	}
}

// answers returns an error if the API of the agent does not answer a request.
func answers(ctx context.Context, i *api.Info) error {
	if i.Socket == "" {
		return nil
	}
	c, err := client.New("unix://" + i.Socket)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Info(ctx)
	return err
}

// notifyUp reports to the manager that the agent is ready, and then at intervals that it works,
// until ctx ends. If the agent was given an address to join, it is ready after the first attempt.
func (p *agentProcess) notifyUp(ctx context.Context, joins bool) {
	if joins {
		p.awaitJoin(ctx)
	}
	if ctx.Err() != nil {
		return
	}

	info := p.agent.Info()
	p.manager.notify("READY=1", fmt.Sprintf("STATUS=Up at %s as %s; %s", info.Addr, strings.Join(info.Roles, ", "), message.Summary(info.Trust)))
	if p.manager.watchdog == 0 {
		return
	}

	every := p.manager.watchdog / 3
	for tick := time.Tick(every); wake.Wait(ctx, tick); {
		try, cancel := context.WithTimeout(ctx, every)
		info := p.agent.Info()
		err := p.manager.check(try, &info)
		cancel()

		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			p.log().Warn("agent: the API does not answer, so the watchdog is not reset", "err", err)
		default:
			p.manager.notify("WATCHDOG=1")
		}
	}
}

// awaitJoin returns when an address to join has answered or failed to.
func (p *agentProcess) awaitJoin(ctx context.Context) {
	wake.Until(ctx, joinPoll, joinPatience, func() bool {
		c := p.agent.Info().Counters
		return c["gossip_joins"]+c["gossip_join_errors"] > 0
	})
}

// startNotifying runs notifyUp in the background if the agent is a service. The caller must call stop.
func (p *agentProcess) startNotifying() (stop func()) {
	if p.manager == nil {
		return func() {}
	}
	joins := len(p.options.Join) > 0 // read here, because a reload changes the options
	return cmdutil.Background(context.Background(), func(ctx context.Context) { p.notifyUp(ctx, joins) })
}

// notifyStopping reports to the manager that the agent ends, and how long that may last.
func (p *agentProcess) notifyStopping() {
	lines := []string{"STOPPING=1", "STATUS=Stopping"}
	if n := p.agent.Info().Busy; n > 0 {
		lines[1] = fmt.Sprintf("STATUS=Stopping; waiting up to %s for %d running %s", p.options.drainTimeout, n, tasks.Plural(n, "task", "tasks"))
	}
	if p.agent.StartsAgain() { // the service continues
		lines = []string{"STATUS=Restarting"}
	}

	need := p.stopTime() + p.agent.LongestGrace()
	p.manager.notify(append(lines, fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", need.Microseconds()))...)
}
