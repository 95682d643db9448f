//go:build integration

package scenarios

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/test/harness/suite"
)

// invitable starts agents that can change from an open to a secured pool.
func invitable(t *testing.T, n int, opts ...any) *agenttest.Cluster {
	dir := t.TempDir()
	c := agenttest.New(t, n, slices.Insert(opts, 0, any(agenttest.Option(func(i int, cfg *agent.Config) {
		own := filepath.Join(dir, cfg.Name)
		cfg.Temporary, cfg.KeepSettings, cfg.StateDir, cfg.NewSecretFile = false, true, filepath.Join(own, "state"), filepath.Join(own, "secret")
		if _, err := os.Stat(cfg.NewSecretFile); err == nil {
			cfg.SecretFile = cfg.NewSecretFile
		}
	})))...)
	c.WaitMembers(t)
	return c
}

// clientUntilEnd returns a client of an agent, which is closed at the end of the test.
func clientUntilEnd(t *testing.T, a *agent.Agent) *client.Client {
	c := client.ForHandler(a.APIHandler())
	t.Cleanup(func() { c.Close() })
	return c
}

func newInvitation(t *testing.T, a *agent.Agent, uses int) *invite.Code {
	t.Helper()
	i, err := clientUntilEnd(t, a).Invite(t.Context(), api.InviteRequest{Seconds: 600, Uses: uses})
	if err != nil {
		t.Fatal(err)
	}
	code, err := invite.Parse(i.Code)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func joinInvited(t *testing.T, a *agent.Agent, code *invite.Code) error {
	_, err := clientUntilEnd(t, a).JoinInvited(t.Context(), code.Text(), false)
	return err
}

// Each of three hosts runs a task of another one while the first invites the second. Both change when all tasks
// have ended, and the third one is left out.
func TestOpenPoolBecomesSecuredAfterItsTasks(t *testing.T) {
	t.Parallel()
	g := &agentlab.Gate{Let: make(chan struct{})}
	c := invitable(t, 3, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }))
	var runs []*master.Run
	for i, to := range []string{"n2", "n3", "n1"} {
		r, err := c.Agent(i+1).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On(to)))
		if err != nil {
			t.Fatal(err)
		}
		runs = append(runs, r)
	}
	agentlab.Await(t, "the start of all tasks", func() bool {
		g.Mu.Lock()
		defer g.Mu.Unlock()
		return g.Begun == len(runs)
	})

	ids := []string{c.Agent(1).Self().ID, c.Agent(2).Self().ID}
	if err := joinInvited(t, c.Agent(2), newInvitation(t, c.Agent(1), 1)); err != nil {
		t.Fatal(err)
	}

	// n2 may or may not know yet that n1 takes no more tasks.
	onFirst := agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.Where(`name == "n1"`))
	onFirst.Options.Unmatched = true
	later, err := c.Agent(2).Submit(t.Context(), onFirst)
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range []int{1, 2} {
		select {
		case <-c.Agent(i).Done():
			t.Fatalf("n%d has left the open pool before its tasks have ended", i)
		default:
		}
	}
	close(g.Let)
	for i, r := range runs {
		if rs, err := r.Wait(t.Context()); err != nil || rs[0].State != tasks.StateDone || rs[0].Attempt != 1 {
			t.Errorf("the task of n%d ended as %+v, %v; want done in attempt 1", i+1, rs, err)
		}
	}
	for _, i := range []int{1, 2} {
		<-c.Agent(i).Done()
		if !c.Agent(i).StartsAgain() {
			t.Errorf("n%d does not start again", i)
		}
		c.Agent(i).Close()
		c.Restart(t, i)
	}
	for i := range 2 {
		a := c.Agent(i + 1)
		if err := a.AwaitMembers(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		if info := a.Info(); info.Posture != "secured" || info.ID != ids[i] {
			t.Errorf("n%d is %s and %s, want secured and %s as before", i+1, info.Posture, info.ID, ids[i])
		}
	}
	r, err := c.Agent(2).Run(later.ID())
	if err != nil {
		t.Fatal(err)
	}
	if rs, err := r.Wait(t.Context()); err != nil || rs[0].State != tasks.StateDone {
		t.Errorf("the task that was queued meanwhile ended as %+v, %v", rs, err)
	}
	left := ""
	for _, m := range c.Agent(1).APIMembers() {
		if m.Status == "left" {
			left += m.Name + ": " + m.Reason
		}
	}
	if !strings.HasPrefix(left, "n3: ") || !strings.Contains(left, "scagent invite") {
		t.Errorf("n1 lists as left: %q; want n3, with the command that invites it", left)
	}
}

// The end of an agent would interrupt a task that started after the last look at its tasks.
func TestIdleHostAcceptsNoTasksBeforeItEnds(t *testing.T) {
	t.Parallel()
	c := invitable(t, 2)
	if err := joinInvited(t, c.Agent(2), newInvitation(t, c.Agent(1), 1)); err != nil {
		t.Fatal(err)
	}
	<-c.Agent(2).Done()
	if !c.Agent(2).Info().Draining {
		t.Error("the host ends and still accepts tasks")
	}
}

// The second host interrupts its tasks at the second command. The result of a task cannot be delivered to a node
// that has left the open pool.
func TestInvitingNodeDoesNotWaitForNodesThatLeft(t *testing.T) {
	t.Parallel()
	g := &agentlab.Gate{Let: make(chan struct{})}
	c := invitable(t, 2, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }))
	if _, err := c.Agent(2).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On("n1"))); err != nil {
		t.Fatal(err)
	}
	code := newInvitation(t, c.Agent(1), 1)
	if err := joinInvited(t, c.Agent(2), code); err != nil {
		t.Fatal(err)
	}
	for c.Agent(2).Info().Securing == "" {
		time.Sleep(time.Millisecond)
	}
	if _, err := client.ForHandler(c.Agent(2).APIHandler()).JoinInvited(t.Context(), code.Text(), true); err != nil {
		t.Fatal(err)
	}
	<-c.Agent(2).Done()
	c.Agent(2).Close()
	close(g.Let)
	<-c.Agent(1).Done()
}

func TestJoinNoticesMachineWithAnotherKey(t *testing.T) {
	t.Parallel()
	c := invitable(t, 3)
	code := newInvitation(t, c.Agent(1), 1)
	newInvitation(t, c.Agent(3), 1) // so that it answers TLS
	code.Addrs = []string{c.Agent(3).Self().AddrPort.String()}
	if err := joinInvited(t, c.Agent(2), code); err == nil || !strings.Contains(err.Error(), "doesn't have the inviting host's key") {
		t.Errorf("join through another machine: %v", err)
	}
	if posture := c.Agent(2).Info().Posture; posture != "open" {
		t.Errorf("n2 is %s after that, want open", posture)
	}
}

func TestGuessesDoNotEndInvitation(t *testing.T) {
	t.Parallel()
	c := invitable(t, 3)
	code := newInvitation(t, c.Agent(1), 1)
	from := c.Net.Host(c.Host(3))
	guesses, dir := make(chan error), t.TempDir()
	go func() {
		defer close(guesses)
		for i := range suite.Size(150, 1000) {
			guess := *code
			guess.Key = [16]byte{byte(i), byte(i >> 8)}
			dial := func(ctx context.Context, addr string) (net.Conn, error) { return from.Dial(ctx, addr) }
			_, err := guess.Join("guesser", filepath.Join(dir, "secret"), dial)
			guesses <- err
		}
	}()
	for i := range 100 {
		if err := <-guesses; err == nil {
			t.Errorf("guess %d was right", i)
		}
	}
	if err := joinInvited(t, c.Agent(2), code); err != nil {
		t.Errorf("the invited host beside the guesses: %v", err)
	}
	for err := range guesses {
		if err == nil {
			t.Error("a guess was right")
		}
	}
}

func TestInvitationForNoTimeOrNoHostIsRejected(t *testing.T) {
	t.Parallel()
	c := client.ForHandler(invitable(t, 1).Agent(1).APIHandler())
	for _, r := range []api.InviteRequest{{Seconds: 600}, {Uses: 1}} {
		if _, err := c.Invite(t.Context(), r); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("Invite(%+v) = %v, want ErrBadOptions", r, err)
		}
	}
}

func TestInvitationsFailBeforeStart(t *testing.T) {
	a, err := agent.New(agent.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	cl := client.ForHandler(a.APIHandler())
	defer cl.Close()

	errs := map[string]error{}
	_, errs["Invite"] = a.Invite(api.InviteRequest{Seconds: 60, Uses: 1})
	_, errs["JoinInvited"] = a.JoinInvited("code", false)
	_, errs["Invitations"] = cl.Invitations(t.Context())
	_, errs["WithdrawInvitation"] = cl.WithdrawInvitation(t.Context(), "id")

	for call, err := range errs {
		var refusal *api.Error
		if !errors.As(err, &refusal) || refusal.Code != api.CodeStarting {
			t.Errorf("%s before Start = %v, want %v", call, err, agent.ErrNotStarted)
		}
	}
}
