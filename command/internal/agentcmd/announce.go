package agentcmd

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// formatUp returns the messages that an agent prints once it has started. bind is the value of
// -bind. Scripts wait for the text " is up at ", and read the address that starts with "unix://".
func formatUp(i *api.Info, bind string) string {
	var b strings.Builder
	say := func(level cmdmsg.Level, format string, a ...any) {
		b.WriteString(cmdmsg.Format(level, printable.Text(fmt.Sprintf(format, a...)), false))
	}

	say(cmdmsg.Status, "agent %q is up at %s as %s", i.Name, i.Addr, strings.Join(i.Roles, ", "))
	if _, chosen, _ := port.ParseBind(bind); !chosen && !strings.HasSuffix(i.Addr, fmt.Sprintf(":%d", port.DefaultNumber)) {
		say(cmdmsg.Note, "port %d is already in use, so other hosts need the full address: -join %s", port.DefaultNumber, i.Addr)
	}

	say(cmdmsg.Status, "%s", i.Trust)
	if i.SocketGroup != "" {
		say(cmdmsg.Status, "members of the group %q can submit tasks", i.SocketGroup)
	}
	if i.HTTP != "" {
		say(cmdmsg.Status, "HTTP at %s with the token in %s", i.HTTP, i.TokenFile)
	}

	if i.Socket != "" {
		say(cmdmsg.Status, "local API at unix://%s", i.Socket)
	} else {
		say(cmdmsg.Status, "no local socket")
	}
	return b.String()
}

// announceStop tells a user who has pressed Ctrl-C what the agent is waiting for.
func (p *agentProcess) announceStop() {
	running, _ := p.agent.TasksHere(context.Background()) // only needed for the message
	n := len(running)
	if n == 0 || p.options.drainTimeout == 0 {
		p.env.Status("stopping")
		return
	}

	p.env.Status("stopping: waiting up to %s for %d running %s (press Ctrl-C again to stop immediately)",
		render.Duration(p.options.drainTimeout), n, tasks.Plural(n, "task", "tasks"))
}

// announceMembers prints a line whenever a host joins or leaves, until stop is called.
func (p *agentProcess) announceMembers() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())

	var wg sync.WaitGroup
	wg.Go(func() {
		a := newAnnouncer(p.env.Messages())
		for change := range p.agent.WatchMembers(ctx) {
			a.announce(&change)
		}
	})

	return func() {
		cancel()
		wg.Wait()
	}
}

// maxAnnouncements is how many changes are announced in a row, so that joining a large pool doesn't flood the terminal.
const maxAnnouncements = 10

// announcer prints a message when a member joins, leaves or fails, up to a rate limit.
type announcer struct {
	out        cmdmsg.Printer
	limit      *rate.Limiter
	isSkipping bool
}

func newAnnouncer(out cmdmsg.Printer) *announcer {
	return &announcer{out: out, limit: rate.NewLimiter(rate.Every(time.Second), maxAnnouncements)}
}

var changeTexts = map[membership.ChangeKind]string{
	membership.MemberJoined: "joined the pool",
	membership.MemberLeft:   "left the pool",
	membership.MemberFailed: "stopped answering",
}

func (a *announcer) announce(c *membership.Change) {
	m := &c.Member
	isCommand := m.Traits.Has(membership.Transient) && !m.Has(membership.RoleWorker)
	isOtherHost := !m.Self && !isCommand && !m.Traits.Has(membership.Replicated)
	if changeTexts[c.Kind] == "" || !isOtherHost {
		return
	}

	switch {
	case a.limit.Allow():
		a.isSkipping = false
		a.out.Status("%s (%s) %s", printable.Text(m.Name), m.AddrPort.Addr(), changeTexts[c.Kind])
	case !a.isSkipping:
		a.isSkipping = true
		a.out.Status("more hosts are joining or leaving; hint: list them with: scagent members")
	}
}
