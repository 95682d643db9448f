package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/exec/errno"
)

// listenForTask opens the local port of forward.
func listenForTask(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *forwardOptions, worker string) (net.Listener, error) {
	members, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}

	// If we listened on the task's own port, the task couldn't use it, and we would forward each
	// connection to ourselves.
	local := o.local
	if local == o.remote && runsOnThisHost(members, worker) {
		e.Note("using a free local port, because the task runs on this host and needs port %d itself", o.remote)
		local = 0
	}

	listen := net.Listen
	if e.Listen != nil {
		listen = e.Listen
	}

	listener, err := listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(local)))
	remedy := fmt.Sprintf("choose another local port with LOCAL:%d, or any free port with 0:%[1]d", o.remote)

	switch {
	case errno.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("local port %d is already in use; hint: %s", local, remedy)
	case errors.Is(err, os.ErrPermission):
		return nil, fmt.Errorf("you don't have permission to listen on port %d; hint: %s", local, remedy)
	}
	return listener, err
}

// runsOnThisHost reports whether worker is on the same host as the agent that listed members.
func runsOnThisHost(members []api.Member, worker string) bool {
	i := slices.IndexFunc(members, func(m api.Member) bool { return m.Self })
	if i < 0 {
		return false
	}

	return slices.ContainsFunc(members, func(m api.Member) bool { return m.Name == worker && sharesHost(members[i], m) })
}

func sharesHost(self, m api.Member) bool {
	if m.Self || net.ParseIP(m.Addr).IsLoopback() {
		return true
	}

	// Hosts behind different routers can have the same address. Agents of one host cannot have the same port.
	return m.Addr == self.Addr && m.Port != self.Port
}
