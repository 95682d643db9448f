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
	"github.com/scagent/scagent/tasks/errno"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/policy"
)

// dialTimeout bounds a connection to the loopback, which waits if the server's backlog is full.
const dialTimeout = 30 * time.Second

// Entrance applies a worker's policy to exec and forward, and logs each use.
type Entrance struct {
	Policy  *policy.Policy
	Network port.Network
	Logger  *slog.Logger
}

// Visitor says who wants to enter which task.
type Visitor struct {
	Task  tasks.ID
	Owner string // USER@HOST, as the calling node claims
	Node  string // the calling node
}

// AdmitExec returns a *policy.Refusal unless a command may run inside a task. No args stand for a shell.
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

// AdmitForward returns a *policy.Refusal unless connections may go to a port of the loopback.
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

	e.Logger.Info(event, "task", v.Task, logs.Quoted("node", v.Node), logs.Quoted("owner", tasks.Line(v.Owner)), target)
}

// Dial connects to a port of this host's loopback. A server that listens on "localhost" may have either address.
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
