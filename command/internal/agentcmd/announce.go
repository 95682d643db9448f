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
	"github.com/scagent/scagent/tasks/syntax/phrase"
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
		render.Duration(p.options.drainTimeout), n, phrase.Plural(n, "task", "tasks"))
}

// announceMembers prints a line whenever a host joins or leaves, until stop is called.
func (p *agentProcess) announceMembers() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())

	var wg sync.WaitGroup
	wg.Go(func() {
		a := newAnnouncer(p.env.Messages(), p.agent.Self().Boot)
		for change := range p.agent.WatchMembers(ctx) {
			a.announce(&change)
		}
	})

	return func() {
		cancel()
		wg.Wait()
	}
}

// maxAnnouncements is how many messages of one kind are printed in a row, so that a large pool or a
// long list doesn't flood the terminal.
const maxAnnouncements = 10

// throttle prints messages up to a rate limit, and then says once that it omits some.
type throttle struct {
	out        cmdmsg.Printer
	limit      *rate.Limiter
	more       string
	isSkipping bool
}

func newThrottle(out cmdmsg.Printer, more string) *throttle {
	return &throttle{out: out, limit: rate.NewLimiter(rate.Every(time.Second), maxAnnouncements), more: more}
}

func (t *throttle) say(text string) {
	t.isSkipping = t.isSkipping && t.limit.Tokens() < maxAnnouncements // until the flood has ended

	switch {
	case t.limit.Allow():
		t.out.Status("%s", text)
	case !t.isSkipping:
		t.isSkipping = true
		t.out.Status("%s", t.more)
	}
}

// announcer prints a message when a member joins, leaves or fails.
type announcer struct {
	*throttle
	boot string // of this agent
}

func newAnnouncer(out cmdmsg.Printer, boot string) *announcer {
	return &announcer{newThrottle(out, "more hosts are joining or leaving; hint: list them with: scagent members"), boot}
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
	text := changeTexts[c.Kind]
	if text == "" || !isOtherHost {
		return
	}

	if startedEarlier := membership.OlderBoot(m.Boot, a.boot); startedEarlier && c.Kind == membership.MemberJoined {
		text = "is in the pool"
	}
	if addr := m.AddrPort.Addr(); !addr.IsLinkLocalUnicast() { // nobody knows a host by such an address
		text = fmt.Sprintf("(%s) %s", addr, text)
	}
	a.say(printable.Text(m.Name) + " " + text)
}
