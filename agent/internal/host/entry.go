package host

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// dialTimeout limits the time to connect to a loopback port, which can block if the server's
// backlog is full.
const dialTimeout = 30 * time.Second

// Entrance checks exec and forward requests against the worker's policy, and logs each one.
type Entrance struct {
	Policy  *policy.Policy
	Network port.Network
	Logger  *slog.Logger
}

// Visitor identifies who sent an exec or forward request, and for which task.
type Visitor struct {
	Task  tasks.ID
	Owner string // USER@HOST, as the calling node claims
	Node  string // the calling node
}

// AdmitExec checks whether a command may run inside a task, and returns a *policy.Refusal if not.
// Empty args mean a shell.
func (e *Entrance) AdmitExec(v Visitor, args []string) error {
	line := "(shell)"
	if len(args) > 0 {
		command := tasks.Task{Kind: tasks.Command, Argv: args}
		line = command.Line()
	}

	refusal := e.Policy.CheckExec()
	e.log("exec", v, logs.Quoted("command", line), refusal)
	return refusal
}

// AdmitForward checks whether connections may be forwarded to a loopback port, and returns a
// *policy.Refusal if not.
func (e *Entrance) AdmitForward(v Visitor, port int) error {
	refusal := e.Policy.CheckForward()
	e.log("forward", v, slog.Int("port", port), refusal)
	return refusal
}

func (e *Entrance) log(use string, v Visitor, target slog.Attr, refusal error) {
	event := "worker: " + use + " allowed"
	if refusal != nil {
		event = "worker: " + use + " refused"
	}

	e.Logger.Info(event, "task", v.Task, logs.Quoted("node", v.Node), logs.Quoted("owner", phrase.Line(v.Owner)), target)
}

// Dial connects to a loopback port on this host. It tries both 127.0.0.1 and ::1, because a server
// that listens on "localhost" may use either.
func (e *Entrance) Dial(ctx context.Context, port int) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	conn, err := e.Network.Dial(ctx, net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if !errno.Is(err, syscall.ECONNREFUSED) {
		return conn, err
	}

	conn, err = e.Network.Dial(ctx, net.JoinHostPort("::1", strconv.Itoa(port)))
	if err != nil { // also on a host without IPv6
		return nil, fmt.Errorf("nothing is listening on localhost:%d on the worker; hint: check the port, or wait for the task to open it", port)
	}
	return conn, nil
}
