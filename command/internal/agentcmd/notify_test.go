package agentcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/suite"
)

// fakeService records the messages to a service manager, and their times.
type fakeService struct {
	start time.Time
	mu    sync.Mutex
	told  []string
	err   error // why the agent does not work
}

func (f *fakeService) service(watchdog time.Duration) *serviceManager {
	return &serviceManager{
		watchdog: watchdog,
		send: func(lines string) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.told = append(f.told, fmt.Sprintf("%s: %s", time.Since(f.start), strings.ReplaceAll(lines, "\n", "|")))
		},
		check: func(context.Context, *api.Info) error {
			f.mu.Lock()
			defer f.mu.Unlock()
			return f.err
		},
	}
}

func (f *fakeService) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

// serveService runs an agentProcess under a service manager while script runs beside it. It returns the
// messages to the manager.
func serveService(t *testing.T, a *fakeAgent, watchdog time.Duration, args []string, script func(f *fakeService, signals chan<- os.Signal)) []string {
	t.Helper()
	c := cmdtest.NewConsole("")
	logger, filter := NewLogger(&c.Err, "INFO")
	o, err := ParseAgent(args, cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}
	f := &fakeService{start: time.Now()}
	k := &agentProcess{env: &c.Env, agent: a, logger: logger, filter: filter, options: o, manager: f.service(watchdog),
		readOptions: func() (*Options, error) { return ParseAgent(args, cmdtest.Getenv()) }}
	go script(f, c.SignalQueue)
	if err := k.serve(c.SignalQueue, func(context.Context) {}); err != nil {
		t.Errorf("keep = %v", err)
	}
	return f.told
}

const (
	readyLines = "READY=1|STATUS=Up at 10.0.0.1:44201 as worker, master; anyone may run anything as nobody"
	stopLines  = "STOPPING=1|STATUS=Stopping|EXTEND_TIMEOUT_USEC=27000000"
)

func wantTold(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("the manager was told\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestReadyAfterFirstJoinAttempt(t *testing.T) {
	for _, c := range []struct {
		name    string
		args    []string
		counter string
		ready   string
	}{
		{"nowhere to join", nil, "", "0s"},
		{"an address answers", []string{"-join", "10.0.0.5"}, "gossip_joins", "2s"},
		{"it does not", []string{"-join", "10.0.0.5"}, "gossip_join_errors", "2s"},
		{"a name is not resolved", []string{"-join", "there"}, "", "10s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newFakeAgent()
				told := serveService(t, a, 0, c.args, func(_ *fakeService, signals chan<- os.Signal) {
					time.Sleep(2*time.Second - time.Millisecond)
					a.mu.Lock()
					a.info.Counters = map[string]uint64{c.counter: 1}
					a.mu.Unlock()
					time.Sleep(time.Minute)
					signals <- syscall.SIGTERM
				})
				wantTold(t, told, c.ready+": "+readyLines, "1m1.999s: "+stopLines)
			})
		})
	}
}

func TestNotReadyWhenStoppedDuringJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := serveService(t, newFakeAgent(), time.Minute, []string{"-join", "10.0.0.5"}, func(_ *fakeService, signals chan<- os.Signal) {
			time.Sleep(time.Second)
			signals <- syscall.SIGTERM
		})
		wantTold(t, told, "1s: "+stopLines)
	})
}

func TestWatchdogStopsWhenAPIFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := serveService(t, newFakeAgent(), 30*time.Second, nil, func(f *fakeService, signals chan<- os.Signal) {
			time.Sleep(25 * time.Second)
			f.fail(errors.New("no answer"))
			time.Sleep(20 * time.Second)
			f.fail(nil)
			time.Sleep(10 * time.Second)
			signals <- syscall.SIGTERM
		})
		wantTold(t, told, "0s: "+readyLines, "10s: WATCHDOG=1", "20s: WATCHDOG=1", "50s: WATCHDOG=1", "55s: "+stopLines)
	})
}

func TestStoppingExtendsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeAgent()
		a.info.Busy = 3
		told := serveService(t, a, 0, []string{"-drain-timeout", "10m"}, func(_ *fakeService, signals chan<- os.Signal) { signals <- syscall.SIGTERM })
		wantTold(t, told[len(told)-1:], "0s: STOPPING=1|STATUS=Stopping; waiting up to 10m0s for 3 running tasks|EXTEND_TIMEOUT_USEC=620000000")
	})
}

// An agent whose state directory was copied starts again in the same process.
func TestServiceStaysUpWhenAgentRestartsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeAgent()
		a.copied = true
		told := serveService(t, a, 0, nil, func(*fakeService, chan<- os.Signal) {
			time.Sleep(time.Second)
			close(a.done)
		})
		wantTold(t, told, "0s: "+readyLines, "1s: STATUS=Restarting|EXTEND_TIMEOUT_USEC=27000000")
	})
}

func TestReloadNotifiesManager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := serveService(t, newFakeAgent(), 0, nil, func(_ *fakeService, signals chan<- os.Signal) {
			time.Sleep(time.Second)
			signals <- syscall.SIGHUP
			time.Sleep(time.Second)
			signals <- syscall.SIGTERM
		})
		if len(told) != 4 || !strings.HasPrefix(told[1], "1s: RELOADING=1|MONOTONIC_USEC=") || told[2] != "1s: READY=1" {
			t.Errorf("the manager was told %q; want a reload between the start and the end", told)
		}
	})
}

func TestNewServiceManagerFromEnvironment(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no datagrams over Unix sockets here")
	}
	path := filepath.Join(suite.DirForSockets(t), "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var warned error
	warn := func(err error) { warned = err }
	for _, c := range []struct {
		name     string
		env      []string
		watchdog time.Duration
	}{
		{"no watchdog", nil, 0},
		{"one", []string{"WATCHDOG_USEC=30000000"}, 30 * time.Second},
		{"one for this process", []string{"WATCHDOG_USEC=30000000", "WATCHDOG_PID=" + fmt.Sprint(os.Getpid())}, 30 * time.Second},
		{"one for another process", []string{"WATCHDOG_USEC=30000000", "WATCHDOG_PID=1"}, 0},
	} {
		s := newServiceManager(cmdtest.Getenv(append(c.env, "NOTIFY_SOCKET="+path)...), warn)
		if s == nil || s.watchdog != c.watchdog {
			t.Fatalf("%s: service %+v, want one with a watchdog of %s", c.name, s, c.watchdog)
		}
		s.notify("READY=1", "STATUS=up")
		b := make([]byte, 100)
		if n, err := l.Read(b); err != nil || string(b[:n]) != "READY=1\nSTATUS=up" {
			t.Errorf("%s: the manager got %q, %v", c.name, b[:n], err)
		}
	}
	if warned != nil {
		t.Errorf("warned of %v", warned)
	}
	newServiceManager(cmdtest.Getenv("NOTIFY_SOCKET="+path+"-none"), warn).notify("READY=1")
	if warned == nil {
		t.Error("there was no warning about a message without a receiver")
	}
	if s := newServiceManager(cmdtest.Getenv(), warn); s != nil {
		t.Errorf("without NOTIFY_SOCKET there is the service %+v", s)
	}
}

func TestWatchdogChecksAPI(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the path is one of Unix")
	}
	socket := filepath.Join(suite.DirForSockets(t), "s")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := answers(ctx, &api.Info{Socket: socket}); err == nil {
		t.Error("the API has no listener, but answers returns no error")
	}
}
