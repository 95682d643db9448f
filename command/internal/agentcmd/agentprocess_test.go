package agentcmd

import (
	"context"
	"encoding/json"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// fakeAgent is a runningAgent that records its calls and their times.
type fakeAgent struct {
	grace   time.Duration // Interrupt takes as long
	start   time.Time
	busy    time.Duration // how long its tasks continue to run
	done    chan struct{}
	mu      sync.Mutex
	members []api.Member
	calls   []string
	fail    error // of SetGivenData
	info    api.Info
	copied  bool

	stopping bool
}

func newFakeAgent() *fakeAgent {
	return &fakeAgent{start: time.Now(), done: make(chan struct{}), members: []api.Member{{Name: "n1", Self: true, Status: "alive"}},
		info: api.Info{Name: "n1", Addr: "10.0.0.1:44201", Roles: []string{"worker", "master"}, Trust: "anyone may run anything as nobody", Socket: "/run/1.sock"}}
}

func (a *fakeAgent) call(what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls = append(a.calls, what+"@"+time.Since(a.start).Round(time.Second).String())
}

func (a *fakeAgent) Info() api.Info {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.info
}

func (a *fakeAgent) Diagnose(context.Context, []string) (api.Diagnosis, error) {
	return api.Diagnosis{}, nil
}

func (a *fakeAgent) StartsAgain() bool { return a.copied }

func (a *fakeAgent) APIMembers() []api.Member { return a.members }

func (a *fakeAgent) Self() membership.Member { return membership.Member{Self: true} }

func (a *fakeAgent) WatchMembers(context.Context) iter.Seq[membership.Change] {
	return slices.Values([]membership.Change(nil))
}

func (a *fakeAgent) Done() <-chan struct{} { return a.done }

func (a *fakeAgent) BeginStop() { a.stopping = true }

func (a *fakeAgent) LongestGrace() time.Duration { return a.grace }

func (a *fakeAgent) Interrupt(ctx context.Context) error {
	a.call("interrupt")
	wake.Wait(ctx, time.After(a.grace))
	return nil
}

func (a *fakeAgent) TasksHere(context.Context) ([]api.HostTask, error) {
	if a.busy == 0 {
		return nil, nil
	}
	return make([]api.HostTask, 1), nil
}

func (a *fakeAgent) Leave(context.Context) error {
	a.call("leave")
	return nil
}

func (a *fakeAgent) Close() error {
	a.call("close")
	return nil
}

func (a *fakeAgent) SetGivenData(d json.RawMessage) error {
	a.call("data " + string(d))
	return a.fail
}

func (a *fakeAgent) Drain(ctx context.Context) error {
	if !a.stopping {
		a.call("no stop, but")
	}
	a.call("drain")
	select {
	case <-time.After(a.busy):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// serveIn runs an agentProcess in a bubble while script runs beside it. It returns the calls of the agent and
// the messages on standard error.
func serveIn(t *testing.T, a *fakeAgent, reload func() (*Options, error), script func(signals chan<- os.Signal)) (calls, said string) {
	t.Helper()
	c := cmdtest.NewConsole("")
	c.SignalQueue = make(chan os.Signal, 4)
	logger, filter := NewLogger(&c.Err, "INFO")
	logger.SetFlags(0)
	o, err := ParseAgent([]string{"-data", "a=1"}, cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}
	k := &agentProcess{env: &c.Env, agent: a, logger: logger, filter: filter, options: o, readOptions: reload}
	go script(c.SignalQueue)
	if err := k.serve(c.SignalQueue, func(context.Context) {}); err != nil {
		t.Errorf("keep = %v", err)
	}
	return strings.Join(a.calls, ", "), c.Err.String()
}

const upLine = "scagent: agent \"n1\" is up at 10.0.0.1:44201 as worker, master\nscagent: anyone may run anything as nobody\nscagent: local API at unix:///run/1.sock\n"

func TestStoppingAgentWaitsForGraceOfTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeAgent()
		a.busy, a.grace = time.Hour, 30*time.Second
		calls, _ := serveIn(t, a, nil, func(signals chan<- os.Signal) { signals <- syscall.SIGTERM })
		if want := "interrupt@7s, leave@37s"; !strings.Contains(calls, want) {
			t.Errorf("the calls are %s, want %s", calls, want)
		}
	})
}

func TestAgentLeavesOnSignal(t *testing.T) {
	for _, c := range []struct {
		name   string
		busy   time.Duration
		second time.Duration // after the first signal; 0: none
		want   string
	}{
		{"idle", 0, 0, "drain@1s, leave@1s, close@1s"},
		{"a task ends in time", 5 * time.Second, 0, "drain@1s, leave@6s, close@6s"},
		{"a task does not", time.Hour, 0, "drain@1s, interrupt@8s, leave@8s, close@8s"},
		{"a second signal", time.Hour, 2 * time.Second, "drain@1s, leave@3s, close@3s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newFakeAgent()
				a.busy = c.busy
				calls, said := serveIn(t, a, nil, func(signals chan<- os.Signal) {
					time.Sleep(time.Second)
					signals <- syscall.SIGTERM
					if c.second > 0 {
						time.Sleep(c.second)
						signals <- os.Interrupt
					}
				})
				if calls != c.want || !strings.HasPrefix(said, upLine) {
					t.Errorf("calls %s, want %s\nsaid %s", calls, c.want, said)
				}
			})
		})
	}
}

func TestCtrlCSaysWhatAgentWaitsFor(t *testing.T) {
	for _, c := range []struct {
		terminal bool
		busy     time.Duration
		want     string
	}{
		{true, time.Hour, "scagent: stopping: waiting up to 7s for 1 running task (press Ctrl-C again to stop immediately)\n"},
		{true, 0, "scagent: stopping\n"},
		{false, time.Hour, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := newFakeAgent()
			a.busy = c.busy
			o, err := ParseAgent(nil, cmdtest.Getenv())
			if err != nil {
				t.Fatal(err)
			}

			console := cmdtest.NewConsole("")
			console.ErrTerminal = c.terminal
			logger, filter := NewLogger(&console.Err, "INFO")
			p := &agentProcess{env: &console.Env, agent: a, logger: logger, filter: filter, options: o}

			go p.serve(console.SignalQueue, func(context.Context) {})
			console.SignalQueue <- os.Interrupt
			synctest.Wait()
			if got := strings.TrimPrefix(console.Err.String(), upLine); got != c.want {
				t.Errorf("with %+v, the agent says %q", c, got)
			}
			time.Sleep(time.Minute)
		})
	}
}

// When a terminal is closed, both the kernel and the shell in it may send SIGHUP.
func TestAgentEndsWhenTerminalCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeAgent()
		a.busy = 5 * time.Second
		c := cmdtest.NewConsole("")
		logger, filter := NewLogger(&c.Err, "INFO")
		o, err := ParseAgent(nil, cmdtest.Getenv())
		if err != nil {
			t.Fatal(err)
		}
		k := &agentProcess{env: &c.Env, agent: a, logger: logger, filter: filter, options: o, terminal: true}
		go func() {
			for range 3 {
				time.Sleep(time.Second)
				c.SignalQueue <- syscall.SIGHUP
			}
		}()
		if err := k.serve(c.SignalQueue, func(context.Context) {}); err != nil {
			t.Error(err)
		}
		if got, want := strings.Join(a.calls, ", "), "drain@1s, leave@6s, close@6s"; got != want {
			t.Errorf("calls %s, want %s", got, want)
		}
	})
}

func TestAgentEndsAfterLeaveRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeAgent()
		calls, said := serveIn(t, a, nil, func(chan<- os.Signal) { close(a.done) })
		if calls != "drain@0s, leave@0s, close@0s" {
			t.Errorf("calls %s, want it to wait for its tasks", calls)
		}
		if !strings.Contains(said, "has left the pool") {
			t.Errorf("the agent says %q, want the reason why it stops", said)
		}
	})
}

func TestWarningWhenAlone(t *testing.T) {
	for _, alone := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			a := newFakeAgent()
			a.members = append(a.members, api.Member{Status: "left"}, api.Member{Status: "failed"})
			if !alone {
				a.members = append(a.members, api.Member{Status: "alive"})
			}
			_, said := serveIn(t, a, nil, func(signals chan<- os.Signal) {
				time.Sleep(time.Minute)
				signals <- os.Interrupt
			})
			if n := strings.Count(said, "no other member found in 10s"); (n == 1) != alone || n > 1 {
				t.Errorf("alone %v: warned %d times in a minute: %s", alone, n, said)
			}
		})
	}
}

func TestStartupLineNamesOtherPort(t *testing.T) {
	i := api.Info{Name: "n1", Addr: "10.0.0.1:35261"}
	if got := formatUp(&i, ""); !strings.Contains(got, "port 44201 is already in use") {
		t.Errorf("%s; want that the default port was taken", got)
	}
	if got := formatUp(&i, "[::]:35261"); strings.Contains(got, "in use") {
		t.Errorf("%s; want nothing about a port that was chosen", got)
	}
}

func TestStartupLineNamesAPI(t *testing.T) {
	up := api.Info{Name: "n1", Addr: "10.0.0.1:44201", Roles: []string{"worker"}, Trust: "who may"}
	for _, c := range []struct {
		change func(*api.Info)
		want   string
	}{
		{func(*api.Info) {}, "no local socket"},
		{func(i *api.Info) { i.Socket = "/s" }, "local API at unix:///s"},
		{func(i *api.Info) { i.Socket, i.SocketGroup = "/s", "ops" }, "members of the group \"ops\" can submit tasks\nscagent: local API at unix:///s"},
		{func(i *api.Info) { i.Socket, i.HTTP, i.TokenFile = "/s", "http://127.0.0.1:1", "/t" }, "HTTP at http://127.0.0.1:1 with the token in /t\nscagent: local API at unix:///s"},
	} {
		i := up
		c.change(&i)
		if got, want := formatUp(&i, ""), "scagent: agent \"n1\" is up at 10.0.0.1:44201 as worker\nscagent: who may\nscagent: "+c.want+"\n"; got != want {
			t.Errorf("formatUp = %s, want %s", got, want)
		}
	}
}
