package agentcmd

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks/exec/errno"
)

// withPortOwner replaces an "address in use" error with one that says which agent on this host is
// using the port in bind. It returns err unchanged if it is another error, or if no agent is using
// the port.
func withPortOwner(err error, bind string, running func() []api.Info) error {
	addr, isChosen, _ := port.ParseBind(bind)
	if !isChosen || !errno.Is(err, syscall.EADDRINUSE) {
		return err
	}

	for _, other := range running() {
		if strings.HasSuffix(other.Addr, fmt.Sprintf(":%d", addr.Port())) {
			return fmt.Errorf("your agent %q is already using port %d; hint: choose another port with -bind; "+
				"hint: or stop that agent with: scagent leave -addr unix://%s", other.Name, addr.Port(), other.Socket)
		}
	}
	return err
}

// runningAgents describes the agents on this host that answer within a second.
func runningAgents() (agents []api.Info) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	for _, a := range home.Running() {
		cl, err := client.New("unix://" + a.Socket)
		if err != nil {
			continue
		}

		if info, err := cl.Info(ctx); err == nil {
			agents = append(agents, info)
		}
		cl.Close()
	}
	return agents
}
