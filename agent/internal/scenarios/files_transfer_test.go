//go:build integration

package scenarios

import (
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// With the delay of transferPool, a connection carries a file of fileBytes in about 5 s.
const fileBytes = 13 << 20

func fileData() []byte {
	b := make([]byte, fileBytes)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// meter counts the bytes that a host sends on the connections that it has accepted.
type meter struct {
	port.Network
	sent *atomic.Int64
}

func (m meter) Listen(ctx context.Context, addr string) (net.Listener, net.PacketConn, error) {
	l, p, err := m.Network.Listen(ctx, addr)
	return meterListener{l, m.sent}, p, err
}

type meterListener struct {
	net.Listener
	sent *atomic.Int64
}

func (l meterListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return meterConn{c, l.sent}, err
}

type meterConn struct {
	net.Conn
	sent *atomic.Int64
}

func (c meterConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.sent.Add(int64(n))
	return n, err
}

// transfers is a pool whose first agent is the master.
type transfers struct {
	*agenttest.Cluster
	sent  [6]atomic.Int64 // by agent
	made  atomic.Int32    // calls of the function "make"
	check tasks.Func[[]byte, bool]
	make  tasks.Func[int, []byte]
}

func transferPool(t *testing.T, workers int) *transfers {
	p := &transfers{}
	p.check = tasks.NewFunc("check", func(_ context.Context, b []byte) (bool, error) {
		return sha256.Sum256(b) == sha256.Sum256(fileData()), nil
	})
	p.make = tasks.NewFunc("make", func(context.Context, int) ([]byte, error) { p.made.Add(1); return fileData(), nil })
	p.Cluster = agenttest.New(t, 1+workers, agenttest.KeepState(t), func(i int, cfg *agent.Config) {
		if cfg.Network = (meter{cfg.Network, &p.sent[i]}); i == 1 {
			cfg.Roles = []membership.Role{membership.RoleMaster}
		}
	}, func(_ int, a *agent.Agent) {
		a.Handle(p.check)
		a.Handle(p.make)
	})
	p.WaitMembers(t)
	p.Delay(100 * time.Millisecond)
	return p
}

// submit submits a durable call.
func (p *transfers) submit(t *testing.T, name string, arg any, target tasks.Target) tasks.ID {
	t.Helper()
	packed, err := tasks.Pack(arg)
	if err != nil {
		t.Fatal(err)
	}
	run, err := p.Agent(1).Submit(t.Context(), tasks.Submission{Task: tasks.Task{Kind: tasks.Function, Name: name, Added: tasks.Added{Packed: packed}}, Target: target, Options: tasks.DefaultOptions()})
	if err != nil {
		t.Fatal(err)
	}
	return run.ID()
}

// done waits for a run, and returns how many of its tasks have returned a value like want.
func (p *transfers) done(t *testing.T, id tasks.ID, want string) (n int) {
	t.Helper()
	run, err := p.Agent(1).Run(id)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	run.Wait(ctx) // a task for a dead worker may not end
	for _, r := range run.Tasks() {
		if v, _ := r.JSONValue(); r.State == tasks.StateDone && (want == "" || string(v) == want) {
			n++
		}
	}
	return n
}

// awaitSent waits until an agent has sent more than a chunk.
func (p *transfers) awaitSent(t *testing.T, i int) {
	t.Helper()
	for end := time.Now().Add(time.Minute); p.sent[i].Load() < 9<<20; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("n%d has sent only %d bytes", i, p.sent[i].Load())
		}
	}
}

func (p *transfers) wantSent(t *testing.T, i int, files float64) {
	t.Helper()
	if got := float64(p.sent[i].Load()) / fileBytes; got > files {
		t.Errorf("n%d has sent %.2f times the file, want at most %v", i, got, files)
	}
}

func TestWorkersPassAnInputOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := transferPool(t, 3)
		id := p.submit(t, "check", fileData(), tasks.Target{All: true})
		f, err := p.Agent(1).Follow(id)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		f.Notify()
		var notices []string
		for e, err := f.Next(t.Context()); err == nil; e, err = f.Next(t.Context()) {
			if e.Text != "" {
				notices = append(notices, e.Text)
			}
		}
		if want := regexp.MustCompile(`sending an input: [0-2] of 3 hosts done, [12]\.\d MB/s, \ds left`); !slices.ContainsFunc(notices, want.MatchString) {
			t.Errorf("the notices are %q, want one like %s", notices, want)
		}
		if n := p.done(t, id, "true"); n != 3 {
			t.Errorf("%d workers got the input, want 3", n)
		}
		for i := 1; i <= 4; i++ {
			p.wantSent(t, i, 1.25) // the workers also test other sources
		}
	})
}

func TestInputReachesTheOthersWhenAWorkerDies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := transferPool(t, 3)
		id := p.submit(t, "check", fileData(), tasks.Target{All: true})
		p.awaitSent(t, 1)
		first := 2 // of the chain: it has sent most
		for i := 3; i <= 4; i++ {
			if p.sent[i].Load() > p.sent[first].Load() {
				first = i
			}
		}
		p.Kill(first)
		if n := p.done(t, id, "true"); n != 2 {
			t.Errorf("%d workers got the input, want 2", n)
		}
		p.wantSent(t, 1, 1.5)
	})
}

func TestTaskRunsElsewhereWhenItsWorkerDiesDuringTheResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := transferPool(t, 2)
		id := p.submit(t, "make", 0, tasks.Target{})
		time.Sleep(3 * time.Second)
		sender := 2
		if p.sent[3].Load() > p.sent[2].Load() {
			sender = 3
		}
		p.awaitSent(t, sender)
		p.Kill(sender)
		time.Sleep(10 * time.Second)
		if n := p.made.Load(); n != 2 {
			t.Errorf("%d attempts 10 s after the kill, want 2", n)
		}
		if n := p.done(t, id, ""); n != 1 {
			t.Errorf("%d tasks are done, want 1", n)
		}
	})
}

func TestTransfersContinueAfterARestart(t *testing.T) {
	t.Parallel()
	const master, worker = 1, 2
	for _, c := range []struct {
		name              string
		sender, restarted int
	}{
		{"input/master", master, master},
		{"input/worker", master, worker},
		{"result/master", worker, master},
		{"result/worker", worker, worker},
	} {
		t.Run(c.name, func(t *testing.T) {
			suite.ThoroughUnless(t, c.restarted != c.sender)
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := transferPool(t, 1)
				name, arg, want := "check", any(fileData()), "true"
				if c.sender == worker {
					name, arg, want = "make", 0, ""
				}
				id := p.submit(t, name, arg, tasks.Target{})
				p.awaitSent(t, c.sender)
				p.Kill(c.restarted)
				time.Sleep(10 * time.Second)
				p.Restart(t, c.restarted)
				if n := p.done(t, id, want); n != 1 || p.made.Load() > 1 {
					t.Errorf("%d tasks are done, after %d attempts to make the result; want 1", n, p.made.Load())
				}
				p.wantSent(t, c.sender, 1.2)
			})
		})
	}
}
