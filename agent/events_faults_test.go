//go:build integration

package agent_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// Like TestEventsReachMembersAfterPartition, but with so few events that they fit into a head.
func TestEventsArriveAfterPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &agentlab.EventLog{}
		c := agenttest.New(t, 3, agentlab.Listen(h, "tick"))
		c.WaitMembers(t)
		send := func(n int) {
			if err := c.Agent(1).Send(t.Context(), tasks.All(), "tick", n); err != nil {
				t.Fatal(err)
			}
		}
		send(0)
		time.Sleep(time.Minute)
		c.Cut(3, 1)
		c.Cut(3, 2)
		time.Sleep(time.Minute)
		for i := range 3 {
			send(1 + i)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		c.Heal(3, 1)
		c.Heal(3, 2)
		time.Sleep(2 * time.Minute)
		if got := agentlab.EventNumbers(t, h.Of(3)); !slices.Equal(got, agentlab.UpTo(4)) {
			t.Errorf("n3 has %v, want %v", got, agentlab.UpTo(4))
		}
	})
}

// One node sends steadily from its start, with a latency of 20 ms to the others.
func TestEventsArriveOnceWithLatency(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &agentlab.EventLog{}
		c := agenttest.New(t, 3, agentlab.Listen(h, "tick"))
		c.Delay(20 * time.Millisecond)
		c.WaitMembers(t)
		for i := range 300 {
			if err := c.Agent(1).Send(t.Context(), tasks.All(), "tick", i); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		for n := 1; n <= 3; n++ {
			if got := agentlab.EventNumbers(t, h.Of(n)); !slices.Equal(got, agentlab.UpTo(300)) {
				t.Errorf("n%d has %d events, want 300 in order", n, len(got))
			}
		}
	})
}

// An excepted member does not get the event, even while its metadata changes.
func TestExceptedMemberGetsNoEvents(t *testing.T) {
	c := agenttest.Loopback(t, 1)
	a := c.Agent(1)
	to := tasks.All()
	to.Except = []string{"n1"}
	stop := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				a.SetData(json.RawMessage(fmt.Sprint(i)))
			}
		}
	})
	defer wg.Wait()
	defer close(stop)
	for end := time.Now().Add(time.Duration(suite.Size(1, 10)) * time.Second); time.Now().Before(end); {
		if ids, _ := a.EventPeers(to, "x"); len(ids) > 0 {
			t.Fatalf("an event to all except n1 goes to %q, which is n1", ids)
		}
	}
}

// Events ends with its ctx, even if the caller has never ranged over it.
func TestEventsEndWithContext(t *testing.T) {
	c := agenttest.Loopback(t, 1)
	a := c.Agent(1)
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := a.Events(ctx, "taskReceived"); err != nil {
		t.Fatal(err)
	}
	cancel()
	for end := time.Now().Add(10 * time.Second); a.Wants("taskReceived"); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the feed still keeps events for an ended subscriber")
		}
	}
}

// A program closes its agent when it receives an event.
func TestOnFunctionMayCloseAgent(t *testing.T) {
	c := agenttest.Loopback(t, 1)
	a := c.Agent(1)
	closed := make(chan struct{})
	a.On("stop", func(agent.Event) { a.Close(); close(closed) })
	a.Send(t.Context(), tasks.All(), "stop", nil)
	select {
	case <-closed:
	case <-time.After(20 * time.Second):
		t.Fatal("Close waits for the function that called it")
	}
}

// postLetter sends a direct event as any host can, with the headers that a browser would add.
func postLetter(addr string, number uint64, request byte, name string) (*http.Response, error) {
	b := []byte{1, request, 1, 'x', 1, 'y'}
	b = binary.AppendUvarint(b, number)
	b = append(b, 0)
	b = binary.AppendUvarint(b, 1000)
	b = append(b, 0, 0, 1, byte(len(name)))
	b = append(append(b, name...), 0, 0)
	req, err := http.NewRequest("POST", "http://"+addr+bus.Path+"event", bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "text/plain")
	req.Header.Set("Origin", "http://evil.example")
	req.Header.Set("Sec-Fetch-Site", "cross-site")
	res, err := http.DefaultClient.Do(req)
	if err == nil {
		io.Copy(io.Discard, res.Body)
		res.Body.Close()
	}
	return res, err
}

func TestWebPageCannotSendEvents(t *testing.T) {
	c := agenttest.Loopback(t, 1)
	res, err := postLetter(c.Agent(1).Self().AddrPort.String(), 1, 0, "build.done")
	if err != nil || res.StatusCode == http.StatusOK {
		t.Errorf("a page of another site sends an event: %v, %v", res, err)
	}
}

// For -race: a request arrives while the agent opens its hooks. The network is in memory,
// because on a real host another program could take the port between two starts.
func TestRequestBeforeHooksAreOpen(t *testing.T) {
	t.Parallel()
	h, err := hook.Parse("q=true")
	if err != nil {
		t.Fatal(err)
	}
	c := agenttest.New(t, 2, agenttest.Option(func(i int, cfg *agent.Config) {
		if i == 2 {
			cfg.Hooks = []hook.Hook{h}
		}
	}))
	ctx, stop := context.WithCancel(t.Context())
	var answered atomic.Int32 // by the hooks of one start
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			replies, err := c.Agent(1).Request(ctx, tasks.Where(`name == "n2"`), "q", nil) // may include the previous start
			if err != nil {                                                                // n2 is not in the pool at the moment
				time.Sleep(time.Millisecond)
				continue
			}
			for r := range replies {
				if r.Err == nil {
					answered.Add(1)
				}
			}
		}
	})
	defer wg.Wait()
	defer stop()
	for range 10 {
		agentlab.Await(t, "an answer", func() bool { return answered.Load() > 0 })
		c.Kill(2)
		answered.Store(0)
		c.Restart(t, 2)
	}
}
