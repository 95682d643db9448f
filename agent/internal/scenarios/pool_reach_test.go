//go:build integration

package scenarios

import (
	"crypto/rand"
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// A node whose firewall blocks incoming connections runs tasks, answers requests about tasks that were
// submitted to it, and gets events. After the first connection it is as fast as the others.
func TestNodeBehindFirewallIsReached(t *testing.T) {
	t.Parallel()
	for _, posture := range []string{"insecure", "secured"} {
		t.Run(posture, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opts := []any{agenttest.Setup(agentlab.WithAdd)}
				if posture == "secured" {
					option, _ := agentlab.SecretFiles(t, secret.New())
					opts = append(opts, option)
				}
				c := agenttest.New(t, 3, opts...)
				c.WaitMembers(t)
				c.Net.Firewall(c.Host(2))
				time.Sleep(5 * time.Second) // it has sent a packet to every member
				within := func(limit time.Duration, what string, f func() error) {
					t.Helper()
					start := time.Now()
					if err := f(); err != nil || time.Since(start) > limit {
						t.Errorf("%s: error %v after %v; want none within %v", what, err, time.Since(start), limit)
					}
				}
				call := func(from int, on string) func() error {
					return func() error {
						_, err := agentlab.Add.Call(t.Context(), c.Agent(from), tasks.On(on), agentlab.Pair{A: 1, B: 2})
						return err
					}
				}
				within(time.Second, "first task for the node", call(1, "n2"))
				c.Reset(1, 2)
				within(time.Second, "task after the connection broke", call(1, "n2"))
				within(100*time.Millisecond, "task from the node", call(2, "n3"))
				within(100*time.Millisecond, "event", func() error { return c.Agent(1).Send(t.Context(), tasks.On("n2"), "hello", nil) })

				// Members fetch a document that is too large for gossip from its node.
				big := json.RawMessage(strconv.Quote(rand.Text() + rand.Text() + strings.Repeat(rand.Text(), 40)))
				if err := c.Agent(2).SetData(big); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				for _, m := range c.Agent(1).Members() {
					if m.Name == "n2" && string(m.Document.Data) != string(big) {
						t.Errorf("n1 has %.20s… as the data of n2, want %.20s…", m.Document.Data, big)
					}
				}

				task, err := agentlab.Add.Task(agentlab.Pair{A: 1, B: 1})
				if err != nil {
					t.Fatal(err)
				}
				run, err := c.Agent(2).Submit(t.Context(), agentlab.Submission(task, tasks.On("n2")))
				if err != nil {
					t.Fatal(err)
				}
				within(time.Second, "status of a task that the node owns", func() error {
					_, err := agentlab.ClientOf(t, c, 3).Task(t.Context(), run.Tasks()[0].ID)
					return err
				})
			})
		})
	}
}
