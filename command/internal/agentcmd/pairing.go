package agentcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

const (
	// InviteTime is how long an invitation is valid by default. It is also how long an agent tries a
	// short code, since anyone who knows an old code could impersonate its inviter.
	InviteTime = 10 * time.Minute

	// joinedPatience is how long a host that has got the secret waits to meet the inviting host.
	joinedPatience = 15 * time.Second
	pairingPoll    = 50 * time.Millisecond
)

// codePauses is the backoff between attempts to find the host that has issued a code.
var codePauses = backoff.Pauses{First: time.Second, Max: 15 * time.Second}

// pairingAgent is the part of agent.Agent that pairs this host with others.
type pairingAgent interface {
	Invite(api.InviteRequest) (api.Invitation, error)
	JoinInvited(code string, now bool) (pool string, err error)
	JoinError() error
	Info() api.Info
	APIMembers() []api.Member
}

// pairing connects a host whose secret is still its own to other hosts, once its agent is up.
type pairing struct {
	*agentProcess
	agent      pairingAgent
	options    *Options // as at the start
	secretFile string   // empty in an open pool
}

// run redeems -code, asks for a code if a tracker wants one, or offers a code for the next host.
func (p *pairing) run(ctx context.Context) {
	isNew := p.secretFile != "" && secret.IsReplaceable(p.secretFile)

	switch {
	case p.code != "" && isNew:
		p.joinPatiently(ctx)
	case p.code != "":
		p.ignoreCode()
		p.watchSeeds(ctx)
	case len(p.options.Join) > 0:
		p.watchSeeds(ctx)
	case isNew && p.keyboard != nil && !inContainer(): // a container's terminal is usually also its log
		p.offerCode()
	}
}

// watchSeeds waits until a -join address answers. If that host has another secret, it asks the user
// for a code, or else logs what to do.
func (p *pairing) watchSeeds(ctx context.Context) {
	began := time.Now()
	err := p.agent.JoinError()
	for pause := pairingPoll; !errors.Is(err, membership.ErrOtherSecret); pause = min(2*pause, time.Second) {
		hasJoined := err == nil && time.Since(began) > aloneAfter
		if hasJoined || !wake.Wait(ctx, time.After(pause)) {
			return
		}
		err = p.agent.JoinError()
	}

	if p.keyboard != nil && secret.IsReplaceable(p.secretFile) {
		p.askForCode(ctx)
	} else {
		p.log().Warn("agent: " + printable.Text(err.Error()))
	}
}

// ignoreCode says why -code has no effect. That is expected if this host has joined with it before.
func (p *pairing) ignoreCode() {
	typed, _ := invite.ParseTyped(p.code) // Options.Check has accepted it
	guest := invite.Guest{File: p.secretFile}

	if guest.HasUsed(typed) {
		p.log().Info("agent: ignoring -code, because this host has already joined with it")
		return
	}
	p.log().Warn("agent: ignoring -code, because " + invite.AlreadyShared(p.secretFile).Error())
}

// joinPatiently redeems -code. It tries again while the inviting host isn't found, since that host
// may still be starting.
func (p *pairing) joinPatiently(ctx context.Context) {
	p.isPairing.Store(true)
	defer p.isPairing.Store(false)

	deadline := time.Now().Round(0).Add(InviteTime) // by the wall clock, which also runs while a laptop sleeps
	var pause time.Duration
	for secret.IsReplaceable(p.secretFile) { // otherwise the user has paired this host meanwhile
		err := p.join(ctx, p.code)
		if err == nil || ctx.Err() != nil {
			return
		}

		mayPass := errors.As(err, new(*invite.RetryError))
		if mayPass && pause == 0 {
			p.log().Warn("agent: can't join with -code yet (still trying): " + printable.Text(err.Error()))
		}

		pause = codePauses.Next(pause)
		if mayPass && !wake.Wait(ctx, time.After(pause)) {
			return
		}

		isTooLate := !invite.IsCode(p.code) && time.Now().After(deadline)
		if isTooLate || !mayPass {
			p.code = ""
			p.log().Error("agent: can't join with -code, so this host is in a pool of its own: " + printable.Text(err.Error()))
			return
		}
	}
}

// join redeems a code, and reports the success.
func (p *pairing) join(ctx context.Context, code string) error {
	pool, err := p.agent.JoinInvited(code, false)
	if err != nil {
		return err
	}
	p.code = "" // a worker token restarts the agent

	// The agent ends before it has met the pool if it has got a worker token.
	state := func() (api.Info, []api.Member) { return p.agent.Info(), p.agent.APIMembers() }
	text := awaitJoined(ctx, pool, state)
	if ctx.Err() != nil {
		text = fmt.Sprintf("joining %s's pool", printable.Text(pool))
	}

	if p.options.logFormat == "text" {
		p.env.Status("%s", text)
	} else {
		p.log().Info("agent: " + text)
	}
	return nil
}

// askForCode asks the user for a code until one works.
func (p *pairing) askForCode(ctx context.Context) {
	p.isPairing.Store(true)
	defer p.isPairing.Store(false)

	lines := make(chan string)
	go func() { // ends when the keyboard is closed
		defer close(lines)
		for input := bufio.NewScanner(p.keyboard); input.Scan() && wake.Put(ctx, lines, input.Text()); {
		}
	}()

	hosts := printable.Text(strings.Join(p.options.Join, " or "))
	p.env.Status(`this host isn't in the pool of %s yet; hint: get a code there with: scagent invite`, hosts)

	for {
		io.WriteString(p.env.Stderr, "Enter the code: ")
		line, ok := p.awaitLine(ctx, lines)
		if !ok {
			io.WriteString(p.env.Stderr, "\n")
			return
		}

		err := p.join(ctx, CodeIn(line))
		if err == nil || ctx.Err() != nil {
			return
		}
		p.env.Fail(err)
	}
}

// awaitLine returns the user's next line. ok is false at the end of the input, or if the host has
// been paired in another way.
func (p *pairing) awaitLine(ctx context.Context, lines <-chan string) (line string, ok bool) {
	for secret.IsReplaceable(p.secretFile) && ctx.Err() == nil {
		select {
		case line, ok = <-lines:
			return line, ok
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
	return "", false
}

// CodeIn returns the code in text, which may be a whole command that "scagent invite" has printed.
func CodeIn(text string) string {
	words := strings.Fields(text)
	if i := slices.Index(words, "-code"); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return strings.Trim(strings.TrimPrefix(strings.Join(words, " "), "scagent join "), "'")
}

// offerCode prints the command that adds the next host.
func (p *pairing) offerCode() {
	i, err := p.agent.Invite(api.InviteRequest{Seconds: int(InviteTime.Seconds()), Uses: 1})
	if err != nil || i.ShortCode == "" {
		p.env.Hint("to add a host, run: scagent invite")
		return
	}

	info := p.agent.Info()
	p.hasOffered.Store(true)
	command := AgentLine(i.ShortCode, &info, !p.options.Multicast)
	p.env.Status("to add a host, run this on it within 10 minutes: %s", command)
}

// AgentLine returns the command that starts an agent in the inviter's pool. It has the inviter's address
// if needsAddr is set, or for a tracker, whose guests are usually on other networks.
func AgentLine(shortCode string, inviter *api.Info, needsAddr bool) string {
	line := "scagent agent -code " + shortCode + ClusterFlag(inviter.Cluster)
	if needsAddr || slices.Contains(inviter.Roles, string(membership.RoleTracker)) {
		line += " -join " + tasks.QuoteWord(inviter.Addr)
	}
	return line
}

// ClusterFlag returns " -cluster NAME", or "" for the default cluster.
func ClusterFlag(cluster string) string {
	return render.If(cluster != "default", " -cluster "+printable.Text(tasks.QuoteWord(cluster)))
}

// AwaitJoined waits until an agent that has just got the secret meets the inviting host, which has
// the name pool. It returns the message for the user.
func AwaitJoined(ctx context.Context, c *client.Client, pool string) string {
	return awaitJoined(ctx, pool, func() (api.Info, []api.Member) {
		info, _ := c.Info(ctx) // both are empty while the agent doesn't answer
		members, _ := c.Members(ctx)
		return info, members
	})
}

func awaitJoined(ctx context.Context, pool string, state func() (api.Info, []api.Member)) string {
	var info api.Info
	var members []api.Member
	hasMet := wake.Until(ctx, pairingPoll, joinedPatience, func() bool {
		info, members = state()
		members = slices.DeleteFunc(members, func(m api.Member) bool { return m.Status != "alive" || m.OfKeepers() })
		return len(members) > 1 && slices.ContainsFunc(members, func(m api.Member) bool { return m.Name == pool })
	})

	text := fmt.Sprintf("joined %s's pool", printable.Text(pool))
	if hasMet {
		text += fmt.Sprintf(" (%d members)", len(members))
	}

	lacksImages := info.Policy.Images == policy.RequireImages && info.NoImages != ""
	if slices.ContainsFunc(info.Kinds, tasks.Kind.RunsPrograms) && !lacksImages {
		text += render.Prefixed(", whose hosts can now run tasks here as user ", printable.Text(strings.TrimPrefix(info.Policy.RunAs, "uid ")))
	}

	if !hasMet {
		text += "; note: that host hasn't appeared among the members yet; hint: if it doesn't, find out why with: scagent doctor"
	}
	return text
}

// inContainer reports whether this process runs in a container of Docker, Podman or Kubernetes.
func inContainer() bool {
	return slices.ContainsFunc([]string{"/.dockerenv", "/run/.containerenv", "/run/secrets/kubernetes.io"}, func(path string) bool {
		_, err := os.Lstat(path)
		return err == nil
	})
}

// openKeyboard returns the terminal if the agent runs in its foreground and writes to it, or nil.
func openKeyboard(e *cmdutil.Env) io.ReadCloser {
	if !e.ErrTerminal || e.Keyboard == nil {
		return nil
	}
	return e.Keyboard()
}
