package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ForwardCommand is "scagent forward".
var ForwardCommand = cmdutil.WithAgentOfJob(forwardFlags, runForward)

// failurePause is how long forward waits before it repeats the same connection error. A browser
// opens many connections, and retries them.
const failurePause = 10 * time.Second

// forwardOptions are the parsed arguments of forward.
type forwardOptions struct {
	cmdutil.Common
	local   int // the local port; 0 means any free port
	remote  int
	private bool
}

// forwardedPort is the output of forward -json.
type forwardedPort struct {
	Address string   `json:"address"`
	Task    tasks.ID `json:"task"`
	Worker  string   `json:"worker"`
	Port    int      `json:"port"`
}

func forwardFlags(o *forwardOptions, f *cmdflag.Set) {
	f.Bool(&o.private, "private", "accept connections only from programs that run as your user; requires Linux")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if o.private && !hasPrivatePorts {
			return errors.New("-private only works on Linux; hint: protect the task's server with a token or password instead")
		}
		if len(operands) != 2 {
			return errors.New("expected a task ID and a port; hint: for example: scagent forward ID 8888")
		}
		if err := CheckIDs(operands[:1]); err != nil {
			return err
		}
		return o.parsePorts(operands[1])
	}
}

// parsePorts reads [LOCAL:]PORT.
func (o *forwardOptions) parsePorts(s string) error {
	first, second, hasLocal := strings.Cut(s, ":")
	if !hasLocal {
		second = first
	}

	local, localErr := strconv.ParseUint(first, 10, 16)
	remote, remoteErr := strconv.ParseUint(second, 10, 16)
	if localErr != nil || remoteErr != nil || remote == 0 {
		return fmt.Errorf("invalid port %.40q: expected PORT or LOCAL:PORT, from 1 to 65535 and without a host name", s)
	}

	o.local = int(local)
	o.remote = int(remote)
	return nil
}

// runForward forwards local connections to a port of a task, until the task ends or a signal is
// received.
func runForward(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *forwardOptions, operands []string) (int, error) {
	ctx, stop := e.Interruptible(ctx)
	defer stop()

	err := forward(ctx, e, cl, o, operands[0])
	if ctx.Err() != nil { // Ctrl-C is the normal way to stop
		return cmdutil.ExitOK, nil
	}
	return cmdutil.ExitOK, err
}

func forward(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *forwardOptions, operand string) error {
	id, err := FindID(ctx, e, cl, operand)
	if err != nil {
		return err
	}

	session, err := cl.Forward(ctx, id, o.remote)
	if err != nil {
		return err
	}
	defer session.Close()

	listener, err := listenForTask(ctx, e, cl, o, session.Worker)
	if err != nil {
		return err
	}
	defer listener.Close()

	if o.private {
		if err := checkPrivate(listener); err != nil {
			return err
		}
	}

	port := forwardedPort{Address: listener.Addr().String(), Task: session.Task, Worker: session.Worker, Port: o.remote}
	if err := e.Print(o.JSON, port, port.Address+"\n"); err != nil {
		return err
	}
	e.Status("forwarding to port %d on %s until the task ends (press Ctrl-C to stop)", o.remote, printable.Text(session.Worker))
	if !o.private {
		e.Messages().Advise(cmdmsg.Warning, "%s", openPortText())
	}

	f := &forwarder{env: e, session: session, listener: listener, private: o.private}
	if err := f.run(); err != nil {
		return err
	}

	if ctx.Err() == nil {
		e.Status("the task is no longer running on %s; hint: see why with: scagent status %s", printable.Text(session.Worker), session.Task)
	}
	return nil
}

// forwarder accepts connections on a local listener, and forwards them to the task.
type forwarder struct {
	env      *cmdutil.Env
	session  *client.Forwarding
	listener net.Listener
	private  bool
	wg       sync.WaitGroup

	mu       sync.Mutex
	message  string // the last connection error that was printed
	reported time.Time
}

// run returns when the session or the listener has ended, and all connections are closed.
func (f *forwarder) run() error {
	defer f.wg.Wait()
	defer f.listener.Close()

	ended := make(chan error, 1)
	broken := make(chan error, 1)
	f.wg.Go(func() { ended <- f.session.Wait() })
	f.wg.Go(func() { broken <- f.accept() })

	select {
	case err := <-ended:
		return err
	case err := <-broken:
		f.session.Close()
		return err
	}
}

func (f *forwarder) accept() error {
	for {
		conn, err := f.listener.Accept()
		if err != nil {
			return err
		}
		f.wg.Go(func() { f.carry(conn) })
	}
}

func (f *forwarder) carry(conn net.Conn) {
	if f.private {
		if err := checkOwnUser(conn); err != nil {
			reset(conn)
			f.report(err)
			return
		}
	}

	if err := f.session.Carry(conn); err != nil {
		f.report(err)
	}
}

// report prints why a connection has failed.
func (f *forwarder) report(err error) {
	f.mu.Lock()
	due := err.Error() != f.message || time.Since(f.reported) >= failurePause
	if due {
		f.message = err.Error()
		f.reported = time.Now()
	}
	f.mu.Unlock()

	if due {
		f.env.Warn("%s", printable.Text(err.Error()))
	}
}
