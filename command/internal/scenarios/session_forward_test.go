//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/test/harness/suite"
)

// Two machines of the network in memory stand for the loopbacks of the worker and of the user's host.
const (
	workerLoopback = "10.99.0.1"
	userLoopback   = "10.99.0.2"
)

// loopbackHost is a worker whose servers listen on one address of the loopback.
type loopbackHost struct {
	trainingHost
	listening string
}

func (h loopbackHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to := netip.MustParseAddrPort(addr)
	switch {
	case to.Addr().String() == h.listening:
		addr = fmt.Sprint(workerLoopback, ":", to.Port())
	case to.Addr().IsLoopback():
		return nil, syscall.ECONNREFUSED
	}
	return h.trainingHost.Dial(ctx, addr)
}

// portLab is a pool with a task that runs on n2.
type portLab struct {
	*savingPool
	id           string
	task         *trainer
	worker, user *memnet.Host
	log          cmdtest.Buffer // of n2
}

func inPortLab(t *testing.T, listening string, rules policy.Policy, test func(*testing.T, *portLab)) {
	l := &portLab{}
	configure := func(i int, cfg *agent.Config) {
		if i == 2 {
			rules.RunAs = cfg.Policy.RunAs
			cfg.Policy = rules
			cfg.Network = loopbackHost{cfg.Network.(trainingHost), listening}
			cfg.Logger = log.New(&l.log, "", 0)
		}
	}

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		l.savingPool = p
		l.worker = p.Net.Host(workerLoopback)
		l.user = p.Net.Host(userLoopback)
		defer l.worker.Kill()
		defer l.user.Kill()

		l.id = p.run(0, "submit -q -detach -on n2 serve")
		l.task = p.next("")
		time.Sleep(time.Second)
		test(t, l)
	}, configure)
}

// serve handles the connections to port 8888 of the worker.
func (l *portLab) serve(handle func(net.Conn)) {
	listener, _, err := l.worker.Listen(l.t.Context(), workerLoopback+":8888")
	l.must(err)

	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
}

// echoAtEnd answers only after the end of the request, which needs a half-close.
func echoAtEnd(conn net.Conn) {
	request, _ := io.ReadAll(conn)
	conn.Write(request)
}

// forwardCall is a running scagent forward.
type forwardCall struct {
	*cmdtest.Console
	lab    *portLab
	status chan int
}

// forward starts the command at an agent.
func (l *portLab) forward(node int, ports string) *forwardCall {
	c := &forwardCall{cmdtest.NewConsole(""), l, make(chan int, 1)}
	c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(l.Agent(node).APIHandler()), nil }
	c.Listen = func(_, addr string) (net.Listener, error) {
		listener, _, err := l.user.Listen(l.t.Context(), userLoopback+strings.TrimPrefix(addr, "127.0.0.1"))
		return listener, err
	}

	go func() { c.status <- command.Run(&c.Env, []string{"forward", l.id, ports}) }()
	l.t.Cleanup(func() { c.SignalQueue <- os.Interrupt })
	time.Sleep(time.Second)
	return c
}

func (c *forwardCall) dial() net.Conn {
	c.lab.t.Helper()
	conn, err := c.lab.user.Dial(c.lab.t.Context(), strings.TrimSpace(c.Out.String()))
	if err != nil {
		c.lab.t.Fatalf("%v; forward has printed %q", err, c.Err.String())
	}

	conn.SetDeadline(time.Now().Add(time.Minute))
	return conn
}

func (c *forwardCall) wantEnd(status int, message string) {
	c.lab.t.Helper()
	select {
	case got := <-c.status:
		if got != status || !strings.Contains(c.Err.String(), message) {
			c.lab.t.Errorf("forward = %d, %q; want %d, %q", got, c.Err.String(), status, message)
		}
	case <-time.After(5 * time.Minute):
		c.lab.t.Errorf("forward still runs, and has printed %q", c.Err.String())
	}
}

func wantEcho(t *testing.T, conn net.Conn, request []byte) {
	t.Helper()
	defer conn.Close()

	conn.Write(request)
	conn.(interface{ CloseWrite() error }).CloseWrite()
	if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, request) {
		t.Errorf("the answer has %d bytes, %v; want the %d of the request", len(got), err, len(request))
	}
}

func (l *portLab) wantLogged(event, field string) {
	l.t.Helper()
	_, rest, _ := strings.Cut(l.log.String(), event)
	line, _, _ := strings.Cut(rest, "\n")
	if !strings.Contains(line, field) || !strings.Contains(line, `@n1"`) {
		l.t.Errorf("the worker's log has no %q with %s and the owner:\n%s", event, field, l.log.String())
	}
}

func TestForwardCarriesManyConnectionsAtOnce(t *testing.T) {
	for _, loopback := range []string{"127.0.0.1", "::1"} {
		t.Run(loopback, func(t *testing.T) {
			inPortLab(t, loopback, policy.Policy{}, func(t *testing.T, l *portLab) {
				l.serve(echoAtEnd)
				c := l.forward(submitter, "8888")
				if got, want := c.Out.String(), userLoopback+":8888\n"; got != want {
					t.Errorf("forward prints %q, want %q", got, want)
				}

				var conns []net.Conn
				for range 100 {
					conns = append(conns, c.dial())
				}

				var wg sync.WaitGroup
				for i, conn := range conns {
					wg.Go(func() { wantEcho(t, conn, bytes.Repeat([]byte{byte(i)}, 1<<20/(i+1))) })
				}
				wg.Wait()
				l.wantLogged("forward allowed", "port=8888")
			})
		})
	}
}

func TestForwardEndsWithTaskDespiteStalledReader(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		l.serve(func(conn net.Conn) { conn.Write(make([]byte, 8<<20)) })
		c := l.forward(submitter, "0:8888")
		c.dial()

		if n, err := io.Copy(io.Discard, c.dial()); n != 8<<20 {
			t.Errorf("a second connection has got %d bytes, %v; want 8 MiB", n, err)
		}

		l.task.exit <- 3
		c.wantEnd(0, "the task is no longer running on n2")
		cmdtest.WantMessage(t, c.Err.String(), "may be incomplete")
	})
}

func TestForwardDeliversLastAnswerOfTask(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		l.serve(func(conn net.Conn) {
			echoAtEnd(conn)
			l.task.exit <- 0
		})

		c := l.forward(submitter, "8888")
		wantEcho(t, c.dial(), make([]byte, 1<<20))
		c.wantEnd(0, "no longer running")
	})
}

func TestForwardDeliversToSlowReaderAfterTask(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		l.serve(func(conn net.Conn) { conn.Write(make([]byte, 8<<20)) })
		c := l.forward(submitter, "8888")
		conn := c.dial()
		conn.SetDeadline(time.Time{})
		time.Sleep(time.Second)
		l.task.exit <- 0

		for i := range 32 {
			time.Sleep(10 * time.Second)
			if _, err := io.CopyN(io.Discard, conn, 256<<10); err != nil {
				t.Fatalf("part %d: %v", i, err)
			}
		}

		c.wantEnd(0, "no longer running")
		if said := c.Err.String(); strings.Contains(said, "may be incomplete") {
			t.Errorf("forward warns of a complete connection: %s", said)
		}
	})
}

func TestForwardCutsOffProgramThatOutlivesTask(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		l.serve(echoAtEnd)
		c := l.forward(submitter, "8888")
		c.dial()
		time.Sleep(time.Second)

		l.task.exit <- 0
		time.Sleep(10 * time.Second)
		cmdtest.WantMessage(t, c.Err.String(), "may be incomplete")
		c.wantEnd(0, "no longer running")
	})
}

func TestInterruptedForwardClosesConnectionsAndLeavesTask(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		closed := make(chan bool, 1)
		l.serve(func(conn net.Conn) {
			io.Copy(io.Discard, conn)
			closed <- true
		})

		c := l.forward(submitter, "8888")
		c.dial()
		time.Sleep(suite.Amount(10*time.Minute, time.Hour))
		if len(closed) > 0 {
			t.Fatal("an idle connection was closed")
		}

		c.SignalQueue <- os.Interrupt
		c.wantEnd(0, "")
		time.Sleep(time.Second)
		if len(closed) == 0 {
			t.Error("the connection on the worker is still open")
		}

		l.task.exit <- 7
		l.run(7, "wait %s", l.id)
	})
}

func TestForwardFailsWhenWorkerFallsSilent(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		c := l.forward(submitter, "8888")
		l.Cut(submitter, 2)
		l.Cut(3, 2)
		c.wantEnd(1, "")
	})
}

func TestForwardReportsClosedPortOnceAndContinues(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		c := l.forward(submitter, "8888")
		for range 3 {
			io.ReadAll(c.dial())
		}

		time.Sleep(time.Second)
		if got := c.Err.String(); strings.Count(got, "nothing is listening on localhost:8888") != 1 {
			t.Errorf("forward has printed %q, want one line about the closed port", got)
		}

		l.serve(echoAtEnd)
		wantEcho(t, c.dial(), []byte("now"))
	})
}

func TestForwardExplainsTakenLocalPort(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		l.forward(submitter, "9000:8888")
		l.forward(submitter, "9000:8888").wantEnd(1, "local port 9000 is already in use")
	})
}

func TestForwardLeavesPortToTaskOnSameHost(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		c := l.forward(2, "8888")
		if got := c.Out.String(); strings.HasSuffix(got, ":8888\n") {
			t.Errorf("forward listens on %q, which the task needs", got)
		}

		l.serve(echoAtEnd)
		wantEcho(t, c.dial(), []byte("here"))
	})
}

func TestWorkerRefusesAndLogsForbiddenExecAndForward(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{SlotRequired: true}, func(t *testing.T, l *portLab) {
		l.forward(submitter, "8888").wantEnd(1, `"forward": "allow"`)
		l.wantLogged("forward refused", "port=8888")

		if got := l.run(125, "exec %s -- cat notes", l.id); !strings.Contains(got, `"exec": "allow"`) {
			t.Errorf("exec prints %q, want the key of the policy", got)
		}
		l.wantLogged("exec refused", `command="cat notes"`)
	})
}

func TestForwardRejectsBadPorts(t *testing.T) {
	for _, ports := range []string{"", "0", "http", "65536", "80:", ":80", "80:0", "70000:80", "db:5432", "80:db:80"} {
		want := fmt.Sprintf("scagent: error: invalid port %q: expected PORT or LOCAL:PORT, from 1 to 65535 and without a host name\nscagent: hint: for usage, see: scagent forward -h\n", ports)
		cmdtest.NewConsole("").Want(t, []string{"forward", "7k2m5x4q", ports}, 2, "", want)
	}
}

func TestForwardSaysThatEveryUserCanConnect(t *testing.T) {
	inPortLab(t, "127.0.0.1", policy.Policy{}, func(t *testing.T, l *portLab) {
		if said := l.forward(submitter, "8888").Err.String(); strings.Count(said, "any user on this host") != 1 {
			t.Errorf("forward says %q, want one line about other users", said)
		}
	})
}
