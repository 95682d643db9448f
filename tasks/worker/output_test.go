package worker

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// reluctant is a master that, while deaf is set, receives no output until may is closed.
type reluctant struct {
	*heard
	deaf atomic.Bool
	may  chan struct{}
}

func (m *reluctant) Output(l *wire.Link, k wire.Key, s wire.Stream, b []byte) {
	if m.deaf.Load() {
		<-m.may
	}
	m.heard.Output(l, k, s, b)
}

// fill fills the link to the named master, so that more output has to wait.
func (r *rig) fill(master string) {
	r.t.Helper()
	synctest.Wait()
	l := r.hub.Get(master)
	go func() {
		for range 100 {
			l.SendOutput(key(master, 99), wire.Stdout, make([]byte, 32<<10))
		}
	}()
	synctest.Wait()
}

// reluctantly makes the named master a reluctant one.
func (r *rig) reluctantly(master string) *reluctant {
	r.t.Helper()
	m := &reluctant{heard: &heard{output: map[wire.Key]string{}}, may: make(chan struct{})}
	r.heard[master] = m.heard
	r.mhubs[master] = r.newHub(master, "10.0.1.1", wire.Config{Master: m})
	return m
}

// A result that was sent now would overtake output that waits for room on the link.
func TestBlockedOutputDoesNotCountAsSent(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		m := r.reluctantly("a")
		r.link("a")
		m.deaf.Store(true)
		r.fill("a")
		o := newOutput(key("a", 1), r.hub.Get("a"), false)
		o.put(wire.Stdout, make([]byte, maxPiece))
		go o.send()
		synctest.Wait()
		if o.sent() {
			t.Error("sent = true for output that is not in the queue of the link")
		}
		close(m.may)
		synctest.Wait()
		if !o.sent() {
			t.Error("sent = false for output that is in the queue of the link")
		}
	})
}

// A timeout at the moment when an attempt ends must change nothing.
func TestTimeoutAfterEndKeepsOutput(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(time.Second) // of the bubble
			a.Stdout.Write([]byte("x"))
			return tasks.Outcome{}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		k := key("a", 1)
		offer(l, "a", 1)
		synctest.Wait()
		l.Close(nil)
		time.Sleep(2 * time.Second)
		r.w.mu.Lock()
		a := r.w.attempts[k]
		r.w.mu.Unlock()
		a.timeUp(time.Second) // like a timer that had to wait for the lock
		time.Sleep(2 * stallLimit)
		l, _ = r.link("a")
		l.SendReattach([]wire.Held{{Key: k}})
		expect(t, h, "state 1 finished, result 1")
		if got := h.output[k]; got != "x" {
			t.Errorf("the master has output %q, want x", got)
		}
	})
}

// A stopped attempt may write until it ends, as long as the master reads.
func TestStoppedAttemptDeliversOutput(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			a.Stdout.Write([]byte("1"))
			<-ctx.Done()
			time.Sleep(stallLimit + time.Second) // of the bubble
			a.Stdout.Write([]byte("2"))
			time.Sleep(2 * stallLimit) // of the bubble
			a.Stdout.Write([]byte("3"))
			return tasks.Outcome{Code: tasks.Cancelled}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1)
		synctest.Wait()
		l.SendCancel(key("a", 1), tasks.StopInterrupt)
		time.Sleep(4 * stallLimit) // of the bubble
		expect(t, h, "started 1, result 1 cancelled")
		if got := h.output[key("a", 1)]; got != "123" {
			t.Errorf("the master has output %q, want 123", got)
		}
	})
}

// A stopped attempt must not wait for a master that reads no output.
func TestStoppedAttemptEndsDespiteBlockedReader(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			a.Stdout.Write(make([]byte, wire.Window/2))
			<-ctx.Done()
			a.Stdout.Write(make([]byte, wire.Window))
			return tasks.Outcome{Code: tasks.Cancelled}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a") // this master never acknowledges output
		offer(l, "a", 1)
		synctest.Wait()
		l.SendCancel(key("a", 1), tasks.StopCancel)
		time.Sleep(stallLimit - time.Second) // of the bubble
		expect(t, h, "started 1")
		time.Sleep(2 * time.Second) // of the bubble
		expect(t, h, "result 1 cancelled")
	})
}
