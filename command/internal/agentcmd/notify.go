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
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// joinPatience is how long an agent waits for the outcome of its first attempt to join before
	// it reports that it is ready anyway. A name that doesn't resolve produces no outcome.
	joinPatience = 10 * time.Second
	// joinPoll is how often awaitJoin checks for that outcome.
	joinPoll = 100 * time.Millisecond
	// closeTimeout is the time for Close that the service manager is asked to allow.
	closeTimeout = 10 * time.Second
)

// serviceManager reports the agent's state to the service manager that started it, as described in
// sd_notify(3). A nil *serviceManager discards the notifications.
type serviceManager struct {
	// send sends lines such as READY=1.
	send func(lines string)
	// watchdog is how long the manager waits for a sign of life before it restarts the agent. Zero
	// means that there is no watchdog.
	watchdog time.Duration
	// check returns an error if the agent does not work.
	check func(ctx context.Context, i *api.Info) error
}

// newServiceManager returns the service manager that listens at $NOTIFY_SOCKET, or nil if that
// isn't set. If a notification can't be sent, warn is called with the error.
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

// notifyUp tells the service manager that the agent is ready. If there is a watchdog, it then keeps
// resetting it while the agent works, until ctx is done. If joins is set, the agent isn't ready
// until its first attempt to join is over.
func (p *agentProcess) notifyUp(ctx context.Context, joins bool) {
	if joins {
		p.awaitJoin(ctx)
	}
	if ctx.Err() != nil {
		return
	}

	info := p.agent.Info()
	p.manager.notify("READY=1", fmt.Sprintf("STATUS=Up at %s as %s; %s", info.Addr, strings.Join(info.Roles, ", "), cmdmsg.Summary(info.Trust)))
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

// awaitJoin waits until the first attempt to join has succeeded or failed, for at most
// joinPatience.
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

// notifyStopping tells the service manager that the agent is stopping, and how long that may take.
func (p *agentProcess) notifyStopping() {
	lines := []string{"STOPPING=1", "STATUS=Stopping"}
	if n := p.agent.Info().Busy; n > 0 {
		lines[1] = fmt.Sprintf("STATUS=Stopping; waiting up to %s for %d running %s", p.options.drainTimeout, n, phrase.Plural(n, "task", "tasks"))
	}
	if p.agent.StartsAgain() { // the service continues
		lines = []string{"STATUS=Restarting"}
	}

	need := p.stopTime() + p.agent.LongestGrace()
	p.manager.notify(append(lines, fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", need.Microseconds()))...)
}
