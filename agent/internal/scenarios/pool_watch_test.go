//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/membership"
)

// watchMembers returns the changes that an agent reports, as "name kind data". The channel closes with the watch.
func watchMembers(ctx context.Context, a *agent.Agent) <-chan string {
	lines := make(chan string, 100)
	go func() {
		defer close(lines)
		for c := range a.WatchMembers(ctx) {
			if c.Kind == membership.MemberChanged && len(c.Member.Document.Data) == 0 {
				continue // a suspicion, or the arrival of a document
			}
			lines <- fmt.Sprintf("%s %s %s", c.Member.Name, c.Kind, []byte(c.Member.Document.Data))
		}
	}()
	return lines
}

// wantChanges checks the changes of the next 30 s.
func wantChanges(t *testing.T, lines <-chan string, want ...string) {
	t.Helper()
	time.Sleep(30 * time.Second)

	var got []string
	for len(lines) > 0 {
		got = append(got, <-lines)
	}
	if !slices.Equal(got, want) {
		t.Errorf("changes = %q, want %q", got, want)
	}
}

func TestWatchMembersReportsEachChangeInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 3)
		c.WaitMembers(t)

		// Members still lists n3.
		c.Agent(3).Stop(t.Context())
		time.Sleep(5 * time.Second)
		lines := watchMembers(t.Context(), c.Agent(1))
		wantChanges(t, lines, "n1 joined ", "n2 joined ")

		c.Add(t)
		wantChanges(t, lines, "n4 joined ")

		if err := c.Agent(2).SetData([]byte("7")); err != nil {
			t.Fatal(err)
		}
		wantChanges(t, lines, "n2 changed 7")

		c.Agent(2).Stop(t.Context())
		wantChanges(t, lines, "n2 left 7")

		c.Kill(4)
		wantChanges(t, lines, "n4 failed ")
	})
}

func TestWatchMembersWaitsForStartAndEndsWithContextOrAgent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		var cancelled, closed <-chan string
		c := agenttest.New(t, 1, func(_ int, a *agent.Agent) {
			cancelled = watchMembers(ctx, a)
			closed = watchMembers(t.Context(), a)
			synctest.Wait()
		})
		wantChanges(t, cancelled, "n1 joined ")
		wantChanges(t, closed, "n1 joined ")

		cancel()
		if line, open := <-cancelled; open {
			t.Errorf("after its context, the watch yields %q", line)
		}

		c.Agent(1).Close()
		if line, open := <-closed; open {
			t.Errorf("after Close, the watch yields %q", line)
		}
		if line, open := <-watchMembers(t.Context(), c.Agent(1)); open {
			t.Errorf("the watch of a closed agent yields %q", line)
		}
	})
}
